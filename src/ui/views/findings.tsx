/**
 * Problems that need attention, each with its cause, advice and a button for the suggested action.
 */
import type { WireResultOf } from "holdfast-protocol";
import { type Action, proposed } from "../actions/action.js";
import { askToYield, breakLock, type Grant, mayBreak } from "../actions/lock-actions.js";
import { mayConfigure, mayWork, requeue, resumeQueue } from "../actions/queue-actions.js";
import { Command, Link, UserText } from "../parts.js";
import { thing } from "../route.js";

type Finding = WireResultOf<"diagnosis.list">["findings"][number];

const grantOf = ({ name, key = "", waiters }: Finding): Grant => ({
  name,
  key,
  owner: "The holder",
  next: waiters?.[0],
});

/** Returns the suggested action, or null if there is none or the user lacks permission. */
function actionOf(finding: Finding): { readonly label: string; readonly action: Action } | null {
  const { action, name, itemId } = finding;
  if (action === "break" && mayBreak(name))
    return { label: "Break…", action: breakLock(grantOf(finding)) };
  if (action === "yield" && mayBreak(name))
    return { label: "Ask to yield…", action: askToYield(grantOf(finding)) };
  if (action === "resume" && mayConfigure(name))
    return { label: "Resume…", action: resumeQueue(name) };
  if (action === "requeue" && mayWork(name))
    return { label: "Retry…", action: requeue(name, itemId) };
  return null;
}

const KINDS = {
  cluster: "Cluster",
  member: "Member",
  lock: "Lock",
  election: "Election",
  queue: "Queue",
  job: "Job",
} as const;

const SEVERITIES = { critical: "Urgent", warning: "Needs attention", notice: "Notice" } as const;

const FindingRow = ({ finding, isOwnPage }: { readonly finding: Finding; isOwnPage: boolean }) => {
  const { severity, kind, name, cause, advice, command } = finding;
  // Omit these buttons in the lock view, which already shows them next to the holder.
  const isTwice = isOwnPage && (finding.action === "break" || finding.action === "yield");
  const offered = isTwice ? null : actionOf(finding);
  return (
    <li class={`finding ${severity}`}>
      <div class="grow">
        {!isOwnPage && (
          <div class="subject">
            <span class="soft">{KINDS[kind]}</span>{" "}
            {kind !== "cluster" && (
              <Link to={thing(kind, name)} class="name">
                <UserText text={name} />
              </Link>
            )}
          </div>
        )}
        <p>
          <span class="hidden">{SEVERITIES[severity]}: </span>
          <strong>
            <UserText text={cause} />
          </strong>{" "}
          <UserText text={advice} />
        </p>
        {offered === null && !isOwnPage && <Command text={command} />}
      </div>
      {offered !== null && (
        <button
          type="button"
          class={finding.action === "break" ? "danger" : ""}
          onClick={() => {
            proposed.value = offered.action;
          }}
        >
          {offered.label}
        </button>
      )}
    </li>
  );
};

interface Props {
  readonly findings: readonly Finding[];
  /** True if the findings are shown in the view of the resource that they concern. */
  readonly isOwnPage?: boolean;
}

export const Findings = ({ findings, isOwnPage = false }: Props) => (
  <ul class="findings">
    {findings.map(one => (
      <FindingRow
        key={`${one.code} ${one.kind} ${String(one.name)} ${one.itemId ?? ""} ${String(one.key ?? "")}`}
        finding={one}
        isOwnPage={isOwnPage}
      />
    ))}
  </ul>
);
