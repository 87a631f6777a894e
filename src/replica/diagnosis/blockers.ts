/**
 * Follows the waits of holders. The holder of a lock may be waiting for a second lock, whose holder
 * may be waiting for a third. `holdfast why` reports the first step, and the web UI shows all.
 */
import type { ResultOf } from "holdfast-protocol";
import { holdingsOf, lockFacts, type ReadonlyState } from "../../state/index.js";
import type { Sees } from "./findings/finding.js";
import { hasStandbys } from "./locks/deadlocks.js";
import { isJudgedAsSet } from "./partitions/set-findings.js";

export type Blocker = NonNullable<ResultOf<"diagnosis.explain">["blockers"]>[number];

const MAX_STEPS = 5;
/** The number of requests that are examined for each holder. */
const MAX_REQUESTS = 100;

/** The chain stops at a lock that it has already passed, or that the caller may not see. */
export function findBlockers(
  state: ReadonlyState,
  nowMs: number,
  first: string,
  sees: Sees,
): Blocker[] {
  const chain: Blocker[] = [];
  let name: string | undefined = first;
  while (name !== undefined && chain.length < MAX_STEPS) {
    const step = findStep(state, nowMs, name, sees);
    if (step === null) break;
    chain.push(step);
    const next = step.waitsFor?.name;
    name = chain.some(one => one.name === next) ? undefined : next;
  }
  return chain;
}

function findStep(state: ReadonlyState, nowMs: number, name: string, sees: Sees): Blocker | null {
  const { holder, waiterCount } = lockFacts(state, name);
  if (holder === undefined || waiterCount === 0) return null;
  const { actor, owner } = holder.request;
  const awaited = holdingsOf(state, holder.lease, MAX_REQUESTS)
    // A wait for this lock itself is no step to another lock; see `locks/own-wait.ts`.
    .filter(one => !one.isHeld && one.name !== name && one.request?.request.actor === actor)
    .filter(one => !isJudgedAsSet(state, one.name))
    .filter(one => !hasStandbys(state, lockFacts(state, one.name)));
  if (awaited.length === 0) return null;
  const step = { name, ...(owner === "" ? {} : { owner }) };
  const visible = awaited.find(one => sees({ kind: "lock", name: one.name }));
  if (visible === undefined) return step;
  const kind = visible.kind === "run" ? "job" : "lock";
  const waitingMs = Math.max(0, nowMs - visible.sinceMs);
  return { ...step, waitsFor: { kind, name: visible.name, waitingMs } };
}
