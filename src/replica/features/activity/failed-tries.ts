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
const MIN_RECENT_MS = 600_000;
/** A try stays recent until the next try is overdue, or an hourly task's problem would flap. */
const LATE = 1.5;
/** A longer gap than that of a daily task suggests no further try. */
const MAX_GAP_MS = 25 * 3_600_000;

interface Tries {
  /** The create revision of the first holder. */
  readonly holder: number;
  /** The cluster time of the last try. */
  readonly lastMs: number;
  /** The longest interval between the tries. The grant counts as the first try. */
  readonly gapMs: number;
}

export class FailedTries {
  readonly #tries = new Map<string, Tries>();

  tryFailed(state: ReadonlyState, name: string): void {
    const { holder } = lockFacts(state, name);
    const nowMs = state.clusterTimeMs;
    if (holder === undefined || nowMs - holder.request.grantedMs < MIN_HELD_MS) return;
    const { lastMs = holder.request.grantedMs, gapMs = 0 } = this.#during(holder) ?? {};
    const longestMs = nowMs - lastMs > MAX_GAP_MS ? 0 : Math.max(gapMs, nowMs - lastMs);
    // The deletion moves the name to the end, so that a full table drops the stalest entry.
    this.#tries.delete(name);
    const tries = { holder: holder.createRevision, lastMs: nowMs, gapMs: longestMs };
    dropOldest(this.#tries.set(name, tries));
  }

  waitEnded(state: ReadonlyState, { name, heldMs }: RequestEnd): void {
    if (heldMs <= MAX_TRY_MS) this.tryFailed(state, name);
  }

  /** Returns the age of the last try that this holder has blocked, or null unless it is recent. */
  recentAgeMs(holder: ActiveRequest, nowMs: number): number | null {
    const tries = this.#during(holder);
    if (tries === undefined) return null;
    const ageMs = Math.max(0, nowMs - tries.lastMs);
    return ageMs <= Math.max(MIN_RECENT_MS, LATE * tries.gapMs) ? ageMs : null;
  }

  #during({ request, createRevision }: ActiveRequest): Tries | undefined {
    const tries = this.#tries.get(request.name);
    return tries?.holder === createRevision ? tries : undefined;
  }
}
