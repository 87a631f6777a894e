/**
 * An abandoned lock request or claim continues until it is answered and its grant is released. On a
 * slow cluster, it holds back one new request for that time. A program that retries after each
 * timeout would otherwise add ever more requests, and keep the cluster overloaded.
 */
import type { Platform } from "../platform.js";
import { type Call, LEASE_GRANT } from "./call.js";

/** A healthy cluster needs far less time for a cleanup. */
const SLOW_CLEANUP_MS = 1000;

/** An abandoned request and the releases of its late grant. */
interface Cleanup {
  readonly sinceMs: number;
  open: number;
  follower: Call | null;
}

const takesHold = (call: Call): boolean => call.undo !== null && call.policy !== LEASE_GRANT;

export class AbandonedCalls {
  /** The new requests that wait for a cleanup. They have no id yet. */
  readonly heldBack = new Map<Call, Cleanup>();
  readonly #cleanups = new Map<Call, Cleanup>();
  readonly #unfollowed = new Set<Cleanup>();
  readonly #platform: Platform;
  readonly #admit: (call: Call) => void;
  #undoing: Cleanup | undefined;
  /**
   * True from a slow cleanup until a quick one. If only overdue cleanups counted, a fleet would
   * settle at a latency just above its callers' timeouts.
   */
  #isSlow = false;

  constructor(platform: Platform, admit: (call: Call) => void) {
    this.#platform = platform;
    this.#admit = admit;
  }

  /** Called when the caller has given up, but the request continues. */
  add(call: Call): void {
    // Handling a final error can abort the call's own signal, and nothing would forget that call.
    if (!takesHold(call) || call.state === "done") return;
    const cleanup = { sinceMs: this.#platform.monotonicMs(), open: 1, follower: null };
    this.#cleanups.set(call, cleanup);
    this.#unfollowed.add(cleanup);
  }

  /** Runs `undo`, whose releases continue the cleanup of `call`. */
  whileUndoing(call: Call, undo: () => void): void {
    const cleanup = this.#cleanups.get(call);
    this.#cleanups.delete(call);
    this.#undoing = cleanup;
    try {
      undo();
    } finally {
      this.#undoing = undefined;
      if (cleanup !== undefined) this.#leave(cleanup);
    }
  }

  /** Returns whether a new call must wait. Such a call is passed to `admit` later. */
  holdsBack(call: Call): boolean {
    if (this.#undoing !== undefined && call.policy.untilAnswered === true) {
      this.#undoing.open += 1;
      this.#cleanups.set(call, this.#undoing);
    }
    if (this.#unfollowed.size === 0 || !takesHold(call)) return false;
    const [cleanup] = this.#unfollowed;
    if (cleanup === undefined || !(this.#isSlow || this.#isOverdue(cleanup))) return false;
    this.#isSlow = true;
    this.#unfollowed.delete(cleanup);
    cleanup.follower = call;
    this.heldBack.set(call, cleanup);
    return true;
  }

  forget(call: Call): void {
    if (this.#cleanups.size + this.heldBack.size === 0) return;
    const followed = this.heldBack.get(call);
    if (followed !== undefined) {
      this.heldBack.delete(call);
      followed.follower = null;
      this.#unfollowed.add(followed);
    }
    const cleanup = this.#cleanups.get(call);
    this.#cleanups.delete(call);
    if (cleanup !== undefined) this.#leave(cleanup);
  }

  #isOverdue({ sinceMs }: Cleanup): boolean {
    return this.#platform.monotonicMs() - sinceMs >= SLOW_CLEANUP_MS;
  }

  #leave(cleanup: Cleanup): void {
    cleanup.open -= 1;
    if (cleanup.open > 0) return;
    this.#isSlow = this.#isOverdue(cleanup);
    this.#unfollowed.delete(cleanup);
    const { follower } = cleanup;
    if (follower === null) return;
    this.heldBack.delete(follower);
    follower.shortenWait(this.#platform.monotonicMs());
    this.#admit(follower);
  }
}
