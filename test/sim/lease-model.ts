/**
 * The reference for leases: none expires before its full TTL, and in a calm run each one that is
 * not kept alive expires in time, and no other. It counts in true time.
 */
import type { EndReason, LeaseView } from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import { MAX_DRIFT_PPM } from "./process.js";
import type { Fail } from "./truth.js";

/** Lower bound of the ratio of two clock rates. */
const CLOCK_RATE = 0.99;
/**
 * In multiples of its TTL: how much later a lease may expire by the slowest clock than by the
 * fastest, …
 */
const LATE = 1 / CLOCK_RATE - CLOCK_RATE;
/** … and how long after that its end must be in the log in a calm run. */
const MAX_LATE_MS = 1_000;
/**
 * The same where the cluster or its links are slow for the whole run: there the end waits in the
 * log behind large values.
 */
const SLOW_LATE_MS = 2_000;
const SLOW_LINKS_LATE_MS = 3_000;
/**
 * A client may connect to a former member that was restarted and cannot learn of its removal. It
 * tries another node after 1.5 s: a shorter lease may have expired then. In a slow run its
 * keep-alives may come too late.
 */
const LONG_TTL_MS = 3_000;

/** What is known of the run. */
export interface Conditions {
  /** There are no faults. */
  readonly isCalm: boolean;
  /** There are no faults, but the environment makes the cluster slow (slow.ts). */
  readonly isSlow: boolean;
  readonly hasSlowLinks: boolean;
  /** There may be former members that do not know of their removal. */
  readonly someWereRemoved: boolean;
  /** Clocks exceeded the permitted drift. */
  readonly clocksLie: boolean;
}

interface LiveLease {
  readonly term: number;
  /** When it was granted or last lengthened. */
  grantedMs: number;
  ttlMs: number;
  isLengthened?: true;
  /** A response confirmed it until then. */
  provenMs: number;
  /** When it last got a lock. */
  lockedMs: number;
}

export class LeaseModel {
  readonly #conditions: Conditions;
  readonly #nowMs: () => number;
  readonly #fail: Fail;
  readonly #live = new Map<string, LiveLease>();
  /** When the newest lease of each id expired, if it did. */
  readonly #expiredMs = new Map<string, number>();
  /** How often a lease of each id was granted. */
  readonly #grants = new Map<string, number>();
  /**
   * The owners that wait or are alive, and since when: leases that were granted to them since are
   * kept alive, and must not expire in a calm run.
   */
  readonly #kept = new Map<string, number>();
  /** Clients that died, and when: their leases are not kept alive. */
  readonly #died = new Map<string, number>();
  /** The present term, and when its first entry was applied: its leader did not serve earlier. */
  #term = 0;
  #termBeganMs = 0;

  constructor(conditions: Conditions, nowMs: () => number, fail: Fail) {
    this.#conditions = conditions;
    this.#nowMs = nowMs;
    this.#fail = fail;
  }

  get size(): number {
    return this.#live.size;
  }

  has(id: string): boolean {
    return this.#live.has(id);
  }

  /** How often a lease of this id was granted. */
  grantsOf(id: string): number {
    return this.#grants.get(id) ?? 0;
  }

  /** Returns 0 unless the lease has been lengthened. */
  lengthenedTtlMs(id: string): number {
    const lease = this.#live.get(id);
    return lease?.isLengthened === true ? lease.ttlMs : 0;
  }

  // What the clients do.

  /** From now on its leases are kept alive. */
  keeps(owner: string): void {
    this.#kept.set(owner, this.#nowMs());
  }

  /** It may let its leases expire. */
  letsGo(owner: string): void {
    this.#kept.delete(owner);
  }

  died(owner: string): void {
    this.letsGo(owner);
    this.#died.set(owner, this.#nowMs());
  }

  /** A response confirmed the lease that was the `grant`th of this id. */
  provenUntil(id: string, grant: number, atMs: number): void {
    const lease = this.#live.get(id);
    if (this.grantsOf(id) !== grant) return;
    if (lease !== undefined) lease.provenMs = Math.max(atMs, lease.provenMs);
    const expiredMs = this.#expiredMs.get(id) ?? Number.POSITIVE_INFINITY;
    if (expiredMs < atMs && !this.#conditions.clocksLie)
      this.#fail(`the lease ${id} was renewed until ${atMs}, but expired at ${expiredMs}`);
  }

  // What the log says.

  termBegan(term: number): void {
    this.#term = term;
    this.#termBeganMs = this.#nowMs();
  }

  granted({ id, ttlMs }: LeaseView): void {
    const grantedMs = this.#nowMs();
    this.#live.set(id, { term: this.#term, grantedMs, ttlMs, provenMs: 0, lockedMs: 0 });
    this.#expiredMs.delete(id);
    this.#grants.set(id, this.grantsOf(id) + 1);
  }

  /** A TTL only grows, and the longer TTL starts with its command. */
  lengthened({ id, ttlMs }: LeaseView): void {
    const lease = this.#live.get(id);
    if (lease === undefined) this.#fail(`the ended lease ${id} was lengthened`);
    if (ttlMs <= lease.ttlMs)
      this.#fail(`the TTL of the lease ${id} went from ${lease.ttlMs} to ${ttlMs} ms`);
    lease.ttlMs = ttlMs;
    lease.isLengthened = true;
    lease.grantedMs = this.#nowMs();
  }

  /** The lease got a lock. */
  locked(id: string, key: string): void {
    const lease = this.#live.get(id);
    if (lease === undefined) this.#fail(`${key} granted on an ended lease`);
    lease.lockedMs = this.#nowMs();
  }

  ended(view: LeaseView, reason: EndReason): void {
    const lease = this.#live.get(view.id);
    if (lease === undefined) this.#fail(`the lease ${view.id} ended twice`);
    if (this.#term >= lease.term + 2) sometimes("lease survived three leaders");
    if (reason === "expired") this.#expired(view, lease);
    this.#live.delete(view.id);
  }

  #expired({ id, owner, ttlMs }: LeaseView, lease: LiveLease): void {
    const { grantedMs, provenMs } = lease;
    const nowMs = this.#nowMs();
    // A change of leader gives every lease its full TTL again, and so does the grant.
    const fullMs = Math.max(grantedMs, this.#termBeganMs) + ttlMs * CLOCK_RATE;
    if (!this.#conditions.clocksLie) {
      if (nowMs < fullMs)
        this.#fail(`the lease ${id} ran out at ${nowMs}, before ${fullMs}: too early`);
      if (nowMs < provenMs)
        this.#fail(`the lease ${id} ran out at ${nowMs}, and was to last to ${provenMs}`);
      // Even without any keep-alive, its first full TTL by the leader's clock has passed.
      const lastedMs = nowMs - grantedMs;
      if (lastedMs * (1 + MAX_DRIFT_PPM / 1_000_000) < ttlMs)
        this.#fail(`the lease ${id} of ${ttlMs} ms ran out after ${lastedMs} ms`);
    }
    this.#expiredMs.set(id, nowMs);
    sometimes("lease expired");
    if (this.#conditions.isCalm) this.#expiredInCalm({ id, owner, ttlMs }, lease, fullMs);
  }

  /** `fullMs`: the end of its last full TTL. */
  #expiredInCalm(
    { id, owner, ttlMs }: Pick<LeaseView, "id" | "owner" | "ttlMs">,
    { grantedMs, provenMs, lockedMs }: LiveLease,
    fullMs: number,
  ): void {
    const { clocksLie, isSlow, hasSlowLinks, someWereRemoved } = this.#conditions;
    const isKept = (this.#kept.get(owner) ?? Number.POSITIVE_INFINITY) <= grantedMs;
    const isSafe = !(someWereRemoved || isSlow) || ttlMs >= LONG_TTL_MS;
    if (isSafe && isKept)
      this.#fail(`the lease ${id} of ${owner} ran out while all was calm`, "bound");
    const diedMs = isKept ? undefined : this.#died.get(owner);
    if (clocksLie || (owner !== "" && diedMs === undefined)) return;
    // A lease without an owner is kept alive only by a client that knows of its end, and, until a
    // grant, by the node that waits with it.
    const keptMs = lockedMs + ttlMs * CLOCK_RATE;
    const deadMs = diedMs === undefined ? 0 : diedMs + ttlMs;
    const mostMs = isSlow ? SLOW_LATE_MS : MAX_LATE_MS;
    const lateMs = LATE * ttlMs + (hasSlowLinks ? SLOW_LINKS_LATE_MS : mostMs);
    const lastMs = Math.max(fullMs, provenMs, keptMs, deadMs) + lateMs;
    if (this.#nowMs() > lastMs)
      this.#fail(
        `the lease ${id} ran out at ${this.#nowMs()}, and not by ${lastMs}: too late`,
        "bound",
      );
  }
}
