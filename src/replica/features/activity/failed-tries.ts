/**
 * Observes the tries that fail because a lock has been held for a long time. A try leaves no
 * waiter, so the state does not show that anybody needs the lock. Every try is a command in the
 * log, so all nodes observe the same tries, whichever node has received them.
 */
import {
  type ActiveRequest,
  lockFacts,
  type ReadonlyState,
  type RequestEnd,
} from "../../../state/index.js";
import { dropOldest } from "./failure-series.js";

/** No shorter hold is unusual. Ignoring these holds keeps busy locks out of the table. */
const MIN_HELD_MS = 60_000;
/**
 * A wait that ends this soon is a try, such as etcd's `TryLock`, which joins the queue and leaves
 * it again. The surveys see a longer wait as a waiter.
 */
const MAX_TRY_MS = 15_000;
/** A try is recent for at least this long. */
const MIN_RECENT_MS = 600_000;
/** A try stays recent until the next try is overdue, or an hourly task's problem would flap. */
const LATE = 1.5;
/** A longer gap than that of a daily task suggests no further try. */
const MAX_GAP_MS = 25 * 3_600_000;
/** A lock whose long holds cover more than this share of its history belongs to a service. */
const KEPT_SHARE = 0.95;

interface Tries {
  /** The create revision of the first holder. */
  readonly holder: number;
  /** The cluster time of the last try. */
  readonly lastMs: number;
  /** The longest interval between the tries. The grant counts as the first try. */
  readonly gapMs: number;
  /** The result of `wasKept` at the first try, because the lock's history expires later. */
  readonly isStandby: boolean;
}

/**
 * Whether long holds have followed each other almost without a gap. Deployments of a service with a
 * polling standby leave such a history, whereas a task's lock is free between its turns.
 */
function wasKept(state: ReadonlyState, { request }: ActiveRequest): boolean {
  const recent = state.lockQueues.get(request.name)?.recent() ?? [];
  const longMs = recent.map(past => past.endedMs - past.sinceMs).filter(ms => ms >= MIN_HELD_MS);
  // A single earlier hang can fill the whole history of a quick task.
  if (2 * longMs.length <= recent.length) return false;
  const keptMs = longMs.reduce((sum, ms) => sum + ms, 0);
  const spanMs = request.grantedMs - (recent.at(-1)?.sinceMs ?? 0);
  return keptMs > KEPT_SHARE * spanMs;
}

export class FailedTries {
  readonly #tries = new Map<string, Tries>();

  tryFailed(state: ReadonlyState, name: string): void {
    const { holder } = lockFacts(state, name);
    const nowMs = state.clusterTimeMs;
    if (holder === undefined || nowMs - holder.request.grantedMs < MIN_HELD_MS) return;
    const before = this.#during(holder);
    const { lastMs = holder.request.grantedMs, gapMs = 0 } = before ?? {};
    const isStandby = before?.isStandby ?? wasKept(state, holder);
    const longestMs = nowMs - lastMs > MAX_GAP_MS ? 0 : Math.max(gapMs, nowMs - lastMs);
    // The deletion moves the name to the end, so that a full table drops the stalest entry.
    this.#tries.delete(name);
    const tries = { holder: holder.createRevision, lastMs: nowMs, gapMs: longestMs, isStandby };
    dropOldest(this.#tries.set(name, tries));
  }

  waitEnded(state: ReadonlyState, { name, heldMs }: RequestEnd): void {
    if (heldMs <= MAX_TRY_MS) this.tryFailed(state, name);
  }

  /**
   * Returns the age of the last try that this holder has blocked. Returns null unless that try is
   * recent, or if it probably comes from a standby.
   */
  recentAgeMs(holder: ActiveRequest, nowMs: number): number | null {
    const tries = this.#during(holder);
    if (tries === undefined || tries.isStandby) return null;
    const ageMs = Math.max(0, nowMs - tries.lastMs);
    return ageMs <= Math.max(MIN_RECENT_MS, LATE * tries.gapMs) ? ageMs : null;
  }

  #during({ request, createRevision }: ActiveRequest): Tries | undefined {
    const tries = this.#tries.get(request.name);
    return tries?.holder === createRevision ? tries : undefined;
  }
}
