/**
 * The dialog with the command and output of a run. Output can be large and can contain secrets, so
 * it is read once when the dialog opens, and is dropped when the dialog closes.
 */
import { signal } from "@preact/signals";
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import { useEffect, useRef, useState } from "preact/hooks";
import { may } from "../access.js";
import { hf, logins, messageOf } from "../connection.js";
import { runText, type ZonedJob } from "../job-times.js";
import { Modal } from "../modal.js";
import { Owner, UserText } from "../parts.js";
import { outputText } from "../words.js";
import { COLORS } from "./run-states.js";

type Output = WireResultOf<"job.output">;
type Attempt = NonNullable<Output["run"]>["attempts"][number];

interface Wanted {
  readonly job: ZonedJob;
  readonly slot: number;
}

const wanted = signal<Wanted | null>(null);
const close = (): void => {
  wanted.value = null;
};
logins.subscribe(close);

/** Reading output changes nothing, so the button also works while the web UI is locked. */
export const OutputButton = ({ job, slot }: Wanted) =>
  may(["read"], job.name) ? (
    <button
      type="button"
      aria-label={`Output of ${runText(job, slot)}`}
      onClick={() => {
        wanted.value = { job, slot };
      }}
    >
      Output
    </button>
  ) : null;

const MISSING: Readonly<Record<NonNullable<Attempt["missing"]>, string>> = {
  running: "The output is stored when the attempt finishes.",
  private: "The job is private, so its command and output are not stored.",
  dropped:
    "The output is no longer stored. The cluster keeps it for the last three failed attempts and the latest success.",
  notStored: "No output was stored, so look in the log of that host.",
};

/** Starts at the end, where the error usually is. It takes the focus so that keys can scroll it. */
function Scrolled({ text }: { readonly text: string }) {
  const element = useRef<HTMLPreElement>(null);
  useEffect(() => element.current?.scrollTo(0, element.current.scrollHeight), []);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: not all browsers focus scrolling regions.
    <pre ref={element} class="output" tabIndex={0}>
      {outputText(text)}
    </pre>
  );
}

function AttemptOutput({ attempt }: { readonly attempt: Attempt }) {
  const { state, owner, heldMs, note, command, output = "", truncated, missing } = attempt;
  return (
    <section class="attempt">
      <p>
        <Owner owner={owner} />: <span class={COLORS[state]}>{state}</span>
        {heldMs !== undefined && state !== "running" && ` after ${formatDuration(heldMs)}`}
      </p>
      {note !== undefined && (
        <p class="soft">
          <UserText text={note} />
        </p>
      )}
      {command !== undefined && (
        <>
          <h2>Command</h2>
          <pre class="output">{outputText(command)}</pre>
        </>
      )}
      {missing === undefined && <h2>{truncated === true ? "End of the output" : "Output"}</h2>}
      {output === "" ? (
        <p class="soft">{missing === undefined ? "The run printed nothing." : MISSING[missing]}</p>
      ) : (
        <Scrolled text={output} />
      )}
    </section>
  );
}

function Attempts({ job, slot }: Wanted) {
  const [loaded, setLoaded] = useState<Output | string>("Loading …");
  useEffect(() => {
    hf()
      .call("job.output", { job: job.name, slot })
      .then(setLoaded, error => setLoaded(messageOf(error)));
  }, []);
  if (typeof loaded === "string") return <p role="status">{loaded}</p>;
  const attempts = loaded.run?.attempts ?? [];
  if (attempts.length === 0) return <p>No attempt of this run is recorded.</p>;
  return (
    <>
      {attempts.toReversed().map(attempt => (
        <AttemptOutput key={attempt.token} attempt={attempt} />
      ))}
    </>
  );
}

export function OutputDialog() {
  const shown = wanted.value;
  if (shown === null) return null;
  const { job, slot } = shown;
  return (
    <Modal title="Command and output" name={job.name} class="wide" close={close}>
      <button type="button" class="close" onClick={close}>
        Close
      </button>
      <p>Attempts of {runText(job, slot)}, latest first:</p>
      <Attempts job={job} slot={slot} />
    </Modal>
  );
}
