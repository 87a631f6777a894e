/** Reports an action that did not succeed, in its dialog or after that dialog has closed. */
import { signal } from "@preact/signals";
import type { HoldfastError } from "holdfast-client";
import { codeOf, logins, messageOf } from "../connection.js";
import { UserText } from "../parts.js";
import type { Action } from "./action.js";

export interface Failure {
  readonly action: Action;
  readonly error: unknown;
}

/** The client's message for a call that a failover has interrupted. */
const CLOSED = "this client is closed; create a new one";

/** The client's message would quote the last rejection, which may say that nothing was done. */
const UNCONFIRMED =
  "The cluster has not confirmed the change, which may have been made or may still take effect. Check before you retry.";

function headlineOf({ action, error }: Failure): string {
  if ((error as HoldfastError).outcome === "unknown") return "The outcome is unknown.";
  return action.isBatched
    ? "The action failed, but may have changed some items."
    : "The action failed.";
}

function reasonOf({ action, error }: Failure): string {
  if (codeOf(error) === "OUTCOME_UNKNOWN") return UNCONFIRMED;
  const message = messageOf(error).replace(CLOSED, "The web UI has switched to another node.");
  return action.isBatched ? `The last request failed: ${message}` : message;
}

export const FailureText = ({ failure }: { readonly failure: Failure }) => (
  <p class="bad failure" role="alert">
    {/* An error without a code comes from the action itself, and explains the outcome. */}
    {codeOf(failure.error) === "" ? (
      messageOf(failure.error)
    ) : (
      <>
        <strong>{headlineOf(failure)}</strong> {reasonOf(failure)}
      </>
    )}
  </p>
);

/** The failures that arrived after their dialogs had closed. They stay until they are dismissed. */
export const lateFailures = signal<readonly Failure[]>([]);

// The failures contain names that the next user must not see.
logins.subscribe(() => {
  lateFailures.value = [];
});

export const LateFailures = () => (
  <div class="late-failures">
    {lateFailures.value.map((failure, at) => (
      <section key={at} class="card">
        <div class="row">
          <h2>
            {failure.action.title}: <UserText text={failure.action.name} />
          </h2>
          <button
            type="button"
            onClick={() => {
              lateFailures.value = lateFailures.value.filter(one => one !== failure);
            }}
          >
            Dismiss
          </button>
        </div>
        <FailureText failure={failure} />
      </section>
    ))}
  </div>
);
