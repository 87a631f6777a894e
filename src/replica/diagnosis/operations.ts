/** The diagnosis operations. Reads use this node's own state, so they work without a leader. */

import type { OperationName, ResultOf } from "holdfast-protocol";
import { formatNodeId } from "../../base/ids.js";
import { lockFacts } from "../../state/index.js";
import { findRelatedKeys, leasesOfKeys } from "../features/locks/related-keys.js";
import { restoreView } from "../features/recovery/operations.js";
import { type Handler, type PendingCall, writing } from "../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../kernel/calls/operation.js";
import { seenBy } from "../kernel/calls/visibility.js";
import { type AnyCall, asLongRead, withSurvey } from "../kernel/calls/with-survey.js";
import { anyUser, seeing } from "../kernel/permissions/operation-permissions.js";
import { DECLARED_OPERATIONS } from "./declared.js";
import type { Diagnosed } from "./diagnosis.js";
import { explain } from "./explain.js";
import { byUrgency, type Finding } from "./findings/finding.js";
import { mutedAs } from "./findings/muting.js";
import { descriptionOf, presented, presentedPast } from "./findings/presentation.js";
import { deadlockFinding } from "./locks/deadlocks.js";
import { reserveOf } from "./members/member-findings.js";
import { tokenFindings } from "./members/token-finding.js";
import { findNames } from "./names.js";
import { isRestoreRecent } from "./state/restore-findings.js";
import { isAboutBudget, stateFindings } from "./state/state-findings.js";

const DEFAULT_SHOWN = 100;
const DEFAULT_MATCHES = 20;

/** Findings about deadlocks, tokens and budgets show several names, so each caller gets its own. */
function visibleFindings(call: AnyCall, diagnosed: Diagnosed): Finding[] {
  const { findings, cycles, cluster, consumers } = diagnosed;
  const sees = seenBy(call);
  const { machine, diagnosis } = call.core;
  const moment = diagnosis.moment();
  const others = findings
    .filter(one => one.code !== "deadlock" && !isAboutBudget(one) && sees(one))
    .flatMap(one =>
      one.code === "token-expires" ? tokenFindings(moment, cluster, machine.access, sees) : one,
    );
  const { clusterId } = cluster;
  const budgets = stateFindings({ moment, clusterId, state: machine.state, consumers }, sees);
  if (cycles.length + budgets.length === 0) return others;
  const deadlocks = cycles.map(cycle => deadlockFinding(machine.state, moment, cycle, sees));
  return [...deadlocks.filter(one => one !== null), ...budgets, ...others].sort(byUrgency);
}

function answerFromSurvey<Name extends OperationName>(
  call: PendingCall<Name>,
  read: (diagnosed: Diagnosed) => ResultOf<Name>,
): void {
  withSurvey(call, diagnosed => call.core.diagnosis.boundary.answer(call, () => read(diagnosed)));
}

export const list: Handler<"diagnosis.list"> = (call, { limit = DEFAULT_SHOWN }) =>
  answerFromSurvey(call, diagnosed => {
    const { core } = call;
    const { takenMs, isPartial } = diagnosed;
    const quietForMs = core.quietForMs();
    const visible = core.diagnosis.withLoginAdvice(visibleFindings(call, diagnosed));
    const seen = core.diagnosis.withMutes(visible);
    const cluster = core.diagnosis.cluster();
    const unreachable = cluster.members.filter(({ awayMs }) => awayMs > 0);
    return {
      findings: seen.slice(0, limit).map(one => presented(core.machine.state, one)),
      total: seen.length,
      cluster: reserveOf(cluster),
      ...(unreachable.length > 0
        ? { unreachable: unreachable.map(({ id }) => formatNodeId(id)) }
        : {}),
      checkedMs: Math.max(0, core.time.nowMs() - takenMs),
      ...(isPartial ? { isPartial } : {}),
      ...(quietForMs === 0 ? {} : { quietForMs }),
      ...(isRestoreRecent(core.machine.state, core.diagnosis.moment()) ? restoreView(core) : {}),
      ...core.lastKnown(),
    };
  });

export const explainName: Handler<"diagnosis.explain"> = (call, { name }) =>
  withSurvey(call, diagnosed => {
    const { core } = call;
    // The leader's replies for many calls may arrive together. Queue the search as a long read
    // again, so that those searches do not all run in one event-loop iteration.
    core.lastKeepAlives.of(
      core.diagnosis.boundary.run(() => leasesOf(call, name)) ?? [],
      lastKeepAlives =>
        asLongRead(call, () =>
          core.diagnosis.boundary.answer(call, () => ({
            ...explain(core, { name, diagnosed, lastKeepAlives, sees: seenBy(call) }),
            ...core.lastKnown(),
          })),
        ),
      // The verdict depends on the report, and no page waits for it.
      0,
    );
  });

function leasesOf(call: AnyCall, name: string): string[] {
  const { state } = call.core.machine;
  const { holder } = lockFacts(state, name);
  const ofKeys = leasesOfKeys(findRelatedKeys(state, name, seenBy(call)));
  return holder === undefined ? ofKeys : [holder.lease, ...ofKeys];
}

export const find: Handler<"diagnosis.find"> = (call, { text, limit = DEFAULT_MATCHES }) =>
  answerFromSurvey(call, diagnosed => {
    const { state } = call.core.machine;
    const sees = seenBy(call);
    const found = findNames(state, diagnosed, text, limit + 1, sees);
    const matches = found.slice(0, limit).map(one => ({ ...one, ...descriptionOf(state, one) }));
    const name = (sees.namespace ?? "") + text;
    const hasRelatedKeys =
      sees({ kind: "lock", name }) && findRelatedKeys(state, name, sees) !== undefined;
    return { matches, ...(hasRelatedKeys ? { hasRelatedKeys } : {}), more: found.length > limit };
  });

export const history: Handler<"diagnosis.history"> = (call, { name, limit = DEFAULT_SHOWN }) =>
  // The survey closes the findings that have passed since the last sample.
  answerFromSurvey(call, () => {
    const { diagnosis, machine, time } = call.core;
    const sees = seenBy(call);
    const seen = diagnosis.history.data
      .list(time.wallMs())
      .filter(past => (name === undefined || past.name === name) && sees(past));
    const recordedMs = diagnosis.history.data.recordedMs(time.wallMs());
    const findings = seen.slice(0, limit).map(past => presentedPast(machine.state, past));
    return { findings, total: seen.length, recordedMs };
  });

const expect = writing<"diagnosis.expect">(
  ({ kind, permanent, ...rest }) => ({
    kind: "diagnosis.expect",
    subject: kind,
    ...rest,
    ...(permanent === true ? { permanent } : {}),
  }),
  result => (result.kind === "expected" ? {} : null),
);

const mute = writing<"diagnosis.mute">(
  ({ kind, code = "", by = "", ...rest }) => ({
    kind: "diagnosis.mute",
    subject: mutedAs(kind),
    code,
    by,
    ...rest,
  }),
  result => (result.kind === "muted" ? {} : null),
);

const unmute = writing<"diagnosis.unmute">(
  ({ kind, name, code = "" }) => ({ kind: "diagnosis.unmute", subject: mutedAs(kind), name, code }),
  result => (result.kind === "unmuted" ? { unmuted: result.count } : null),
);

export type { Finding };

export const DIAGNOSIS_OPERATIONS: Operations<"diagnosis"> = {
  "diagnosis.list": needing(anyUser, list),
  "diagnosis.explain": needing(seeing, explainName),
  "diagnosis.find": needing(anyUser, find),
  "diagnosis.history": needing(anyUser, history),
  "diagnosis.expect": inLog(expect),
  "diagnosis.mute": inLog(mute),
  "diagnosis.unmute": inLog(unmute),
  ...DECLARED_OPERATIONS,
};
