/** Findings about locks and elections. */
import { formatDuration } from "holdfast-protocol";
import type { LockFacts } from "../../state/index.js";
import type { LastKeepAlive } from "../leases/lease-clock.js";
import { command, type Finding, type Moment } from "./finding.js";
import { ownerText, shownText, waitersText } from "./words.js";

const MINUTE = 60_000;
/** A wait shorter than this is never reported, regardless of the lock's history. */
const SHORTEST_LONG_WAIT_MS = MINUTE;
/** A wait is unusual if it exceeds the longest recent grant by this factor. */
const USUAL_FACTOR = 3;
/** How long a holder's progress may stay unchanged, with and without waiting requests. */
const STUCK_MS = 10 * MINUTE;
const STUCK_ALONE_MS = 60 * MINUTE;

/**
 * Elections differ from locks in that a candidate publishes a value and a lock request does not.
 */
export const isElection = ({ holder, waiter }: Pick<LockFacts, "holder" | "waiter">): boolean =>
  ((holder ?? waiter)?.value ?? "") !== "";

/**
 * Each run of a job has its own lock. Users know the job's name and not the lock's name, so report
 * the job's name.
 */
function named(facts: LockFacts) {
  const claim = facts.holder?.request?.extra.claim ?? null;
  if (claim !== null) return { kind: "job", name: claim.job } as const;
  return { kind: isElection(facts) ? "election" : "lock", name: facts.name } as const;
}

type Held = LockFacts & { readonly holder: NonNullable<LockFacts["holder"]> };
const isHeld = (facts: LockFacts): facts is Held => facts.holder !== undefined;

/** The fields that all findings about a held lock have. */
function subject({ bytes, nowMs }: Moment, facts: Held) {
  const { holder, waiter, waiterCount } = facts;
  const owner = waiter?.request?.owner ?? "";
  const waitedMs = waiter?.request == null ? 0 : Math.max(0, nowMs - waiter.request.enteredMs);
  return {
    ...named(facts),
    waitingCount: waiterCount,
    ...(owner === "" ? {} : { waiters: [shownText(bytes, owner)] }),
    key: holder.key,
    token: holder.createRevision,
    waits: waiterCount === 0 ? "" : ` ${waitersText(waiterCount, waitedMs)}`,
    who: ownerText(bytes, holder.request?.owner ?? "", holder.lease),
  } as const;
}

/**
 * Identifies the grant, so that the suggested command cannot break another holder's grant. The
 * token does not always identify the grant, because readers may share a token.
 */
const grantOf = ({ holder }: Held): readonly [option: string, value: string] =>
  holder.request?.mode === "shared"
    ? ["--key", holder.key]
    : ["--token", String(holder.createRevision)];

/** Reports a holder that has sent no keep-alive for half of its TTL. */
export function silentHolder(
  moment: Moment,
  facts: LockFacts,
  lastKeepAlive: LastKeepAlive,
): Finding | null {
  if (!isHeld(facts)) return null;
  const { waits, who, ...about } = subject(moment, facts);
  const atLeast = lastKeepAlive.isKnown ? "" : "at least ";
  const silence = `no keep-alive for ${atLeast}${formatDuration(lastKeepAlive.silentMs)}`;
  const end = `its lease expires in ${formatDuration(lastKeepAlive.remainingMs)}`;
  return {
    ...about,
    code: "holder-silent",
    // No action is needed if the lease expires soon, or if nobody is waiting for the lock.
    severity:
      about.waitingCount > 0 && lastKeepAlive.remainingMs > MINUTE / 2 ? "warning" : "notice",
    cause: `${who} is probably dead: ${silence}, and ${end}.${waits}`,
    sinceMs: lastKeepAlive.silentMs,
    advice:
      "Check that the holder's process has exited and then break the lock, or wait for the lease to expire.",
    action: "break",
    ...command(moment, "break", facts.name, ...grantOf(facts), "--reason", "no keep-alive"),
  };
}

export function stuckProgress(moment: Moment, facts: LockFacts): Finding | null {
  const { progress = "", progressMs = 0 } = facts.holder?.request?.extra ?? {};
  if (progress === "" || progressMs === 0) return null;
  const sinceMs = Math.max(0, moment.nowMs - progressMs);
  if (sinceMs < (facts.waiterCount > 0 ? STUCK_MS : STUCK_ALONE_MS)) return null;
  const { waits, who, ...about } = subject(moment, facts as Held);
  const said = shownText(moment.bytes, progress);
  return {
    ...about,
    code: "progress-stuck",
    severity: about.waitingCount > 0 ? "warning" : "notice",
    cause: `${who} is alive, but its progress "${said}" has not changed for ${formatDuration(sinceMs)}.${waits}`,
    sinceMs,
    advice: "Check what the holder is doing, or ask it to release the lock.",
    action: "yield",
    ...command(moment, "yield", facts.name),
  };
}

/** `usualMs` is the duration of the longest recent grant, or null if it is unknown. */
export function longWait(moment: Moment, facts: LockFacts, usualMs: number | null): Finding | null {
  const waitedMs = waitOf(moment, facts);
  // In an election, it is normal for candidates to wait as long as the elected leader is alive.
  if (facts.holder === undefined || usualMs === null || isElection(facts)) return null;
  if (waitedMs < Math.max(SHORTEST_LONG_WAIT_MS, USUAL_FACTOR * usualMs)) return null;
  const { waits, who, ...about } = subject(moment, facts as Held);
  const heldMs = Math.max(0, moment.nowMs - (facts.holder.request?.grantedMs ?? 0));
  const usual = `recent holders needed at most ${formatDuration(usualMs)}`;
  return {
    ...about,
    code: "wait-long",
    severity: "warning",
    cause: `${who} has held the lock for ${formatDuration(heldMs)}; ${usual}.${waits}`,
    sinceMs: waitedMs,
    advice: "Check what the holder is doing, or ask it to release the lock.",
    action: "yield",
    ...command(moment, "yield", facts.name),
  };
}

/** Whether the wait is long enough to justify looking up the usual hold time. */
export const mayWaitLong = (moment: Moment, facts: LockFacts): boolean =>
  waitOf(moment, facts) >= SHORTEST_LONG_WAIT_MS;

export const waitOf = ({ nowMs }: Pick<Moment, "nowMs">, { waiter }: LockFacts): number =>
  waiter?.request == null ? 0 : Math.max(0, nowMs - waiter.request.enteredMs);
