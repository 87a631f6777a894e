/**
 * Problems that need attention, each with its cause, advice and a button for the suggested action.
 */

import { COMMAND_FAMILIES, findingPage } from "holdfast-protocol";
import type { Offer } from "../actions/action.js";
import { type Finding, isOfCluster, mayMute, mute, unmute } from "../actions/diagnosis-actions.js";
import { ActionButton } from "../actions/dialog.js";
import { askToYield, breakLock, type Grant, mayBreak } from "../actions/lock-actions.js";
import { mayConfigure, mayWork, requeue, resumeQueue } from "../actions/queue-actions.js";
import { nodeRoot } from "../connection.js";
import { withJobTimes } from "../job-times.js";
import { isInNamespace } from "../namespace.js";
import { Command, Description, Link, Named, Rest, UserText } from "../parts.js";
import { listOf, thing } from "../route.js";
import { FailureOutput, runActionOf, TimeList } from "./job-finding.js";

const grantOf = (finding: Finding): Grant => ({
  force: finding.force,
  cannotBeNotified: finding.cannotBeNotified,
  name: finding.name,
  key: finding.key ?? "",
  owner: "The holder",
  next: finding.waiters?.[0] ?? ((finding.waitingCount ?? 0) > 0 ? "the next waiter" : undefined),
});

/** Returns the suggested action, or null if there is none or the user lacks permission. */
function actionOf(finding: Finding): Offer | null {
  const { action, name, itemId } = finding;
  if (action === "break" && mayBreak(name))
    return { label: "Break…", action: breakLock(grantOf(finding)) };
  if (action === "yield" && mayBreak(name))
    return { label: "Ask to yield…", action: askToYield(grantOf(finding)) };
  if (action === "resume" && mayConfigure(name))
    return { label: "Resume…", action: resumeQueue(name) };
  if (action === "requeue" && mayWork(name))
    return { label: itemId ? "Retry…" : "Retry all dead items…", action: requeue(name, itemId) };
  return runActionOf(finding);
}

export const KINDS = {
  cluster: "Cluster",
  member: "Member",
  lock: "Lock",
  election: "Election",
  queue: "Queue",
  job: "Job",
  partitions: "Partitions",
} as const;

export const SEVERITIES = {
  critical: "Urgent",
  warning: "Needs attention",
  notice: "Notice",
} as const;

const LockName = ({ name }: { readonly name: Finding["name"] | undefined }) =>
  name === undefined ? <span class="soft">a hidden lock</span> : <Named kind="lock" name={name} />;

const Details = ({ finding: { cycle, muted } }: { readonly finding: Finding }) => (
  <>
    {cycle !== undefined && (
      <ol class="cycle" aria-label="The cycle of waits">
        {cycle.map(({ owner, holds, waitsFor }, at) => (
          <li key={at}>
            <p class="client">
              <UserText text={owner} /> holds <LockName name={holds} />
            </p>
            <p class="waits soft">
              and waits for <LockName name={waitsFor} />
            </p>
          </li>
        ))}
      </ol>
    )}
    {muted !== undefined && (
      <p class="soft">
        Muted by <UserText text={muted.by ?? "an operator"} /> for another{" "}
        <Rest ms={muted.endsInMs} />: <UserText text={muted.why} />
      </p>
    )}
  </>
);

const Pending = ({ finding: { pending } }: { readonly finding: Finding }) =>
  pending === undefined || pending.endsInMs <= 0 ? null : (
    <p class="warn">
      A {pending.action} requested by <UserText text={pending.by ?? "an operator"} /> is pending,
      with <Rest ms={pending.endsInMs} /> left.
    </p>
  );

export const Subject = ({
  kind,
  name,
  description,
}: Pick<Finding, "kind" | "name" | "description">) => (
  <>
    <span class="soft">{KINDS[kind]}</span>{" "}
    {kind !== "cluster" && (
      <Link to={thing(kind, name)} class="name">
        <UserText text={name} />
      </Link>
    )}{" "}
    <Description text={description} />
  </>
);

/** Opens a new tab, so that the finding stays in view while the user reads about it. */
export const Explanation = ({ kind, code }: Pick<Finding, "kind" | "code">) => (
  <p class="soft">
    <a
      class="underlined"
      href={`${nodeRoot.value}${findingPage({ kind, code })}`}
      target="_blank"
      rel="noreferrer"
    >
      Read about {code} in the manual
    </a>
  </p>
);

/** Advice such as "set each sequence, then end the hold" is not limited to one namespace. */
const WholeCluster = () => (
  <p>
    This finding concerns all namespaces. Before you act on it, open the{" "}
    <a class="underlined" href={`${nodeRoot.value}ui`}>
      whole cluster
    </a>
    .
  </p>
);

/** Whether the web UI shows the same information as the command. */
function isShownInUi(command: string): boolean {
  const [, family = "", subcommand = ""] = command.split(" ");
  return COMMAND_FAMILIES.get(family)?.shownInUi?.includes(subcommand) === true;
}

export const FindingBody = ({
  finding,
  isOwnPage,
}: {
  readonly finding: Finding;
  isOwnPage: boolean;
}) => {
  const { severity, kind, cause, summary = cause, details, advice, command } = finding;
  const offered = actionOf(finding);
  const job = { name: finding.name, tz: finding.tz };
  const isCommandShown = offered === null && command !== undefined && !isShownInUi(command);
  // A button replaces the advice, unless the advice says what to check before pressing it.
  const isAdviceShown =
    offered === null || finding.action === "break" || finding.code === "run-missed";
  return (
    <div class={`finding ${severity}`}>
      <div class="grow">
        {(!isOwnPage || kind === "cluster") && (
          <div class="subject">
            <Subject {...finding} />
          </div>
        )}
        <p>
          <span class="hidden">{SEVERITIES[severity]}: </span>
          <strong>
            <UserText text={withJobTimes(job, summary)} />
          </strong>
        </p>
        {details !== undefined && (
          <p>
            <UserText text={withJobTimes(job, details, finding.times ?? [])} />
          </p>
        )}
        {isOwnPage && <TimeList finding={finding} />}
        {isAdviceShown && (
          <p class="soft">
            <UserText text={advice} />
          </p>
        )}
        {isInNamespace && isOfCluster(kind) && <WholeCluster />}
        {finding.code === "sequences-held" && (
          <p>
            <Link to={listOf("sequences")} class="underlined">
              Show the sequences
            </Link>
          </p>
        )}
        <Details finding={finding} />
        <Pending finding={finding} />
        {isCommandShown && <Command text={command} />}
        <Explanation {...finding} />
      </div>
      <div class="buttons">
        <FailureOutput finding={finding} />
        {offered !== null && <ActionButton {...offered} />}
        {mayMute(finding) &&
          (finding.muted === undefined ? (
            <ActionButton label="Mute…" action={mute(finding)} />
          ) : (
            <ActionButton label="Unmute…" action={unmute(finding)} />
          ))}
      </div>
    </div>
  );
};

interface Props {
  readonly findings: readonly Finding[];
  /** True if the findings are shown in the view of the resource that they concern. */
  readonly isOwnPage?: boolean;
}

export const keyOf = ({ code, kind, name, itemId = 0, key = "" }: Finding): string =>
  `${code} ${kind} ${String(name)} ${itemId} ${String(key)}`;

export const Findings = ({ findings, isOwnPage = false }: Props) => (
  <ul class="findings">
    {findings.map(one => (
      <li key={keyOf(one)}>
        <FindingBody finding={one} isOwnPage={isOwnPage} />
      </li>
    ))}
  </ul>
);
