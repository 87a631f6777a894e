/**
 * Shared by the workloads: what one run gives them, which errors they tolerate, and what the
 * response to a single call means. Each workload has a file of its own (workloads.ts).
 */
import { ERRORS, type ErrorCode } from "holdfast-protocol";
import { HoldfastError, LockLostError } from "../../clients/typescript/core/index.js";
import type { Outcome } from "../../src/replica/coordinator/index.js";
import type { SimClient } from "./client.js";
import { sometimes } from "./coverage.js";
import { PLAIN } from "./defaults.js";
import type { Recorder } from "./history.js";
import type { Resources } from "./resource.js";
import { Violation } from "./truth.js";

/** What the workloads of one run share. */
export interface Work {
  /** No new work may begin: finish what is pending. */
  readonly isOver: () => boolean;
  readonly resources: Resources;
  /** Requests and responses, for the checker. */
  readonly history: Recorder;
  /** Limits are so small that responses may be forgotten while a client still needs them. */
  readonly forgets: boolean;
  /** Rights come into force: a node that lags then may send a request on as nobody's. */
  readonly hasUsers: boolean;
  nextNumber(): number;
  /** Counts outcomes, so that a run that did nothing is detected. */
  count(what: string): void;
}

export type Workload = (me: SimClient, work: Work) => Promise<void>;

/**
 * Counts expected errors; any other ends the run. `also`: codes that this call may get besides
 * those that any call may; `value`: the value that it should have written.
 */
export function tolerate(
  error: unknown,
  work: Work,
  value: string | null,
  me: SimClient,
  also: readonly ErrorCode[] = [],
): void {
  if (error instanceof Violation || !(error instanceof HoldfastError)) {
    if (error === ABORTED) {
      work.count("aborted");
      return;
    }
    throw error;
  }
  work.count(error.code);
  if (error instanceof LockLostError && error.reason === "unproven")
    sometimes("client's proof expired");
  if (error.code === "OUTCOME_UNKNOWN") sometimes("outcome unknown");
  if (error.code === "HISTORY_GONE") sometimes("history gone for a watcher");
  if (!isExpected(error.code, also, work) && !isOfSmallLimit(error.code, me))
    throw new Violation(`${me.name} fails with ${error.code} (${error.message})`, "liveness");
  if (value !== null) doubt(error, value, me);
}

/** Records what `error` implies about a value that should have been written. */
export function doubt(error: unknown, value: string, me: SimClient): void {
  if (!(error instanceof HoldfastError)) return;
  const { truth } = me.cluster;
  if (error.code === "OUTCOME_UNKNOWN" || error.code === "REQUEST_EXPIRED") truth.keys.mayBe(value);
  if (error.outcome === "not-applied")
    truth.keys.mustNotBe(value, `${error.code} (${error.message})`);
}

export const ABORTED = new Error("the caller has had enough");

export function abortAfter(me: SimClient, ms: number): AbortSignal {
  const controller = new AbortController();
  me.process.after(ms, () => controller.abort(ABORTED));
  return controller.signal;
}

export const pick = <T>(me: SimClient, from: readonly T[]): T =>
  from[me.random.below(from.length)] as T;

/** A call that was reported as not applied must never have an effect. */
export function notDone(me: SimClient, outcome: Outcome | null, value: string): void {
  if (outcome === null || outcome.ok) return;
  const { code, message } = outcome.failure;
  if (ERRORS[code].outcome === "not-applied")
    me.cluster.truth.keys.mustNotBe(value, `${code} (${message})`);
}

const TRANSIENT: readonly ErrorCode[] = [
  ...(["UNAVAILABLE", "NO_QUORUM", "OVERLOADED", "SHUTTING_DOWN"] as const),
  "OUTCOME_UNKNOWN",
];
/** Limits are small. */
const FULL: readonly ErrorCode[] = [
  "STATE_FULL",
  "QUEUE_FULL",
  "REQUESTS_FULL",
  "IDEMPOTENCY_FULL",
];

/** Errors of calls that acquire or release a lock, or lead an election. */
export const TAKING: readonly ErrorCode[] = [
  "WAIT_TIMEOUT",
  "LOCK_HELD",
  "LEASE_ENDED",
  "NOT_HELD",
];

/**
 * With small limits, a session's own lease may have ended so long ago that its end is forgotten,
 * and a connection may have too many calls.
 */
const isOfSmallLimit = (code: ErrorCode, { cluster }: SimClient): boolean =>
  (code === "NO_SUCH_LEASE" && cluster.drawn.endedLeasesKept < PLAIN.endedLeasesKept) ||
  (code === "TOO_MANY_REQUESTS" &&
    cluster.drawn.maxPendingPerConnection < PLAIN.maxPendingPerConnection);

/** Any other code would be a bug. */
const isExpected = (code: ErrorCode, also: readonly ErrorCode[], work: Work): boolean =>
  TRANSIENT.includes(code) ||
  FULL.includes(code) ||
  also.includes(code) ||
  (work.hasUsers && code === "NOT_AUTHENTICATED") ||
  (work.forgets && code === "REQUEST_EXPIRED");

export const isTransient = (outcome: Outcome): boolean =>
  !outcome.ok && TRANSIENT.includes(outcome.failure.code);

/** As `tolerate`, for a single call. */
export function resultOf(
  outcome: Outcome | null,
  work: Work,
  also: readonly ErrorCode[] = [],
): Record<string, unknown> | null {
  if (outcome === null) {
    work.count("plain: no answer");
    return null;
  }
  if (outcome.ok) return outcome.result as unknown as Record<string, unknown>;
  const { code, message } = outcome.failure;
  work.count(`plain: ${code}`);
  if (!isExpected(code, also, work))
    throw new Violation(`${code} came, and is no answer: ${message}`, "liveness");
  return null;
}

/** Calls `end` when work is over and `done` holds; returns a function that cancels this. */
export function endWhen(
  me: SimClient,
  work: Work,
  done: () => boolean,
  end: () => void,
): () => void {
  let over = false;
  const look = (): void => {
    if (over) return;
    if (work.isOver() && done()) end();
    else me.process.after(100, look);
  };
  me.process.after(100, look);
  return () => {
    over = true;
  };
}
