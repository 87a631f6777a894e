/**
 * Renews the client's leases after a third of their TTL, with one keep-alive for all leases that
 * are due. This module also fires the signals of leases that reach their deadline, and handles
 * losses that the cluster reports. A lease that missed its deadline is renewed only while requests
 * are still waiting on it. If no request is waiting, the lease is revoked once its safety margin
 * has passed.
 */
import { LIMITS } from "holdfast-protocol";
import { DeadlineTimer } from "../base/deadline-timer.js";
import type { Welcome } from "../connection/link.js";
import type { Policy } from "../connection/policy.js";
import type { KeepAlive, Renewal } from "../connection/renewal.js";
import { type HoldfastError, LockLostError, lossReason } from "../errors.js";
import type { Platform } from "../platform.js";
import { fieldsOf, formatAttribution, isTtlMs, listOf } from "../protocol/parse.js";
import { textOf } from "../protocol/text.js";
import { Call, type Fields, GRANT_CHECK, KEEPALIVE, RELEASE } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import { type ClockReadings, readClocks } from "./clock.js";
import type { Lease, LeasedGrant, LeasedItem } from "./lease.js";

/** The errors returned when the login has expired or the lease belongs to another user. */
const DENIED: ReadonlySet<string> = new Set(["NOT_AUTHENTICATED", "PERMISSION_DENIED"]);
/** The fraction of the TTL after which a failed keep-alive is retried. */
const RETRY_FRACTION = 1 / 12;
/**
 * The longest time without a keep-alive while a request waits. The deadline of a grant counts from
 * the newest stamp, so the holder loses 1 % of that stamp's age.
 */
const STAMP_EVERY_MS = 10_000;
/** With the default TTL, this time has passed at the first keep-alive. */
const LONG_RUNNING_MS = 4_000;

export class LeaseKeepAlive {
  /** Called repeatedly while there are leases, once the client is no longer new. */
  onLongRunning: () => void = noop;
  readonly #platform: Platform;
  readonly #requests: Requests;
  readonly #policy: Policy;
  readonly #leases = new Map<string, Lease>();
  readonly #deadlines: DeadlineTimer;
  /** When the newest keep-alive for any lease was sent, or the first lease was requested. */
  #stampedAtMs = Number.NEGATIVE_INFINITY;
  readonly #longRunningAtMs: number;

  constructor(platform: Platform, requests: Requests, policy: Policy) {
    this.#platform = platform;
    this.#requests = requests;
    requests.holdings = this;
    this.#policy = policy;
    this.#longRunningAtMs = platform.monotonicMs() + LONG_RUNNING_MS;
    this.#deadlines = new DeadlineTimer(platform, nowMs => this.#onTimer(nowMs));
  }

  /** The shortest TTL of all leases, or Infinity if there are none. */
  get shortestTtlMs(): number {
    return Math.min(...[...this.#leases.values()].map(lease => lease.ttlMs));
  }

  /**
   * The remaining time of the most urgent lease, or Infinity if no lease is valid. Unlike
   * `Lease.remainingMs`, this getter never fires the signal of a lease.
   */
  get leftMs(): number {
    const nowMs = this.#platform.monotonicMs();
    let leftMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#leases.values())
      if (deadlineMs > nowMs) leftMs = Math.min(leftMs, deadlineMs - nowMs);
    return leftMs;
  }

  get size(): number {
    return this.#leases.size;
  }

  ids(): readonly string[] {
    return [...this.#leases.keys()];
  }

  find(id: unknown): Lease | undefined {
    return typeof id === "string" ? this.#leases.get(id) : undefined;
  }

  add(lease: Lease): void {
    if (this.#leases.size === 0) this.#stampedAtMs = lease.keptAliveAtMs;
    this.#leases.set(lease.id, lease);
    this.#requests.noteLease(lease.id);
    // The work under this lease may fill the thread pool before the first keep-alive.
    if (this.#platform.monotonicMs() >= this.#longRunningAtMs) this.onLongRunning();
    lease.deadlines.onDue = atMs => {
      if (!lease.hasEnded) this.#deadlines.add(atMs, this.#platform.monotonicMs());
    };
    this.#scheduleTimers(lease, this.#platform.monotonicMs());
  }

  holdsAnything(): boolean {
    for (const lease of this.#leases.values()) if (lease.hasHolds) return true;
    return false;
  }

  heldGrants(): LeasedGrant[] {
    return [...this.#leases.values()].flatMap(one => one.grants.all()).filter(one => !one.isLost);
  }

  /** Ends the lease locally and marks its grants as lost. See {@link Lease.end} for `closed`. */
  end(lease: Lease, endReason: unknown, cause: string, closed?: HoldfastError): void {
    this.#leases.delete(lease.id);
    this.#requests.forgetLease(lease.id);
    lease.end(lossReason(endReason), cause, closed);
  }

  /**
   * Ends the lease locally and revokes it at the cluster. Resolves when the cluster responds or
   * after `timeoutMs`, and never rejects. After a timeout, the request is retried in the background
   * until the lease would have expired anyway. Do not call this method while requests are waiting
   * on the lease; close-leases.ts handles that case.
   */
  async revoke(lease: Lease, cause: string, timeoutMs: number): Promise<void> {
    this.end(lease, "revoked", cause);
    await this.revokeAtCluster(lease, timeoutMs);
  }

  /** Like {@link revoke}, but does not end the lease locally. The result is true if confirmed. */
  revokeAtCluster(lease: Lease, timeoutMs: number): Promise<boolean> {
    const call = new Call("lease.revoke", { lease: lease.id }, noop, RELEASE);
    call.lease = lease.id;
    // After one TTL the lease has expired anyway.
    call.dropAtMs = this.#platform.monotonicMs() + lease.ttlMs;
    return this.#requests.run(call, timeoutMs, undefined).then(
      () => true,
      ({ code }) => code === "NO_SUCH_LEASE" || code === "LEASE_ENDED",
    );
  }

  /**
   * Called when a waiting request or a grant on `lease` has finished. The lease of a lost session
   * is revoked once it is unused. The revocation is delayed until the safety margin has passed, so
   * that the holders of lost locks have time to stop.
   */
  revokeIfUnused(lease: Lease): void {
    if (!lease.isOrphan || lease.waiterCount > 0 || !this.#leases.has(lease.id)) return;
    for (const grant of lease.grants) if (!grant.isLost) return;
    const nowMs = this.#platform.monotonicMs();
    const endMs = earliestRegrantMs(lease);
    if (nowMs < endMs) this.#deadlines.add(endMs, nowMs);
    else void this.revoke(lease, "its session is lost", lease.ttlMs);
  }

  stop(): void {
    this.#deadlines.stop();
  }

  /**
   * Called for each new connection. Applies the lease statuses in the welcome, renews all leases
   * that `renewal` does not cover, and rechecks all grants and items.
   */
  connected(welcome: Welcome, renewal: Renewal | null): void {
    for (const status of listOf(welcome.leases, "the welcome's leases"))
      this.#endIfReported(status);
    const covered = this.#coveredBy(renewal);
    this.#keepAlive([...this.#leases.values()].filter(({ id }) => !covered.has(id)));
    for (const lease of this.#leases.values()) {
      for (const grant of lease.grants.all())
        if (!grant.isLost) this.#recheckGrant(lease, grant.keyId);
      for (const item of lease.items.values()) this.#recheckItem(item);
      for (const item of lease.settling.values())
        item.deferredCheck = () => this.#recheckItem(item);
    }
  }

  /**
   * Returns the ids of the leases that need no further keep-alive on a new connection. The
   * node gets a moment to answer the keep-alive that accompanied the hello, if the lease has time.
   */
  #coveredBy(renewal: Renewal | null): ReadonlySet<string> {
    const covered = new Set(renewal?.state === "answered" ? renewal.leases : []);
    if (renewal === null) return covered;
    const nowMs = this.#platform.monotonicMs();
    for (const lease of renewal.leases.flatMap(id => this.find(id) ?? [])) {
      // A keep-alive that was due during the handshake has been skipped.
      lease.keptAliveAtMs = lease.lastRenewal.stamp;
      if (renewal.state === "pending" && lease.deadlineMs - nowMs >= lease.ttlMs / 4) {
        covered.add(lease.id);
        lease.keptAliveAtMs = nowMs - lease.ttlMs * (1 / 3 - RETRY_FRACTION);
      }
      this.#scheduleTimers(lease, nowMs);
    }
    return covered;
  }

  /**
   * Returns a keep-alive for the most urgent leases, to accompany a hello. Returns null if no
   * lease is valid.
   */
  forHello(): KeepAlive | null {
    const leases = [...this.#leases.values()]
      .filter(lease => lease.isProven)
      .sort((a, b) => a.deadlineMs - b.deadlineMs)
      .slice(0, LIMITS.leasesPerMessage);
    return leases.length === 0 ? null : this.#request(leases, readClocks(this.#platform));
  }

  /** Handles `lost`, `leaseEnded`, `itemLost` and `yield` events. */
  onEvent(event: Fields): void {
    const lease = this.find(event.lease);
    if (lease === undefined) return;
    if (event.event === "yield") {
      lease.grants.find(textOf(event.key))?.onYieldRequested(event);
      return;
    }
    if (event.event === "itemLost") {
      const item = lease.items.get(Number(event.token));
      item?.lose(lossOf(item, event.reason));
      const settling = lease.settling.get(Number(event.token));
      settling?.loseIfRejected(lossOf(settling, event.reason));
      return;
    }
    const reason = event.reason;
    const cause = `the cluster says: ${String(reason)}${formatAttribution(event)}`;
    if (event.event === "leaseEnded") {
      this.end(lease, reason, cause);
      return;
    }
    this.#loseGrant(lease, textOf(event.key), reason, cause);
  }

  #loseGrant(lease: Lease, keyId: string, reason: unknown, cause: string): void {
    const grant = lease.grants.find(keyId);
    if (grant === undefined) return;
    const message = `the lock is lost: ${cause}; stop the work and acquire again (key ${keyId})`;
    const details = { key: keyId, lease: lease.id, cause };
    grant.lose(new LockLostError(lossReason(reason), { message, details }));
    // Remove the grant now, because its holder may never call `release` and the lease may live for
    // years.
    lease.grants.remove(grant);
    lease.deadlines.forget(grant);
  }

  /**
   * Rechecks a grant, because `lost` and `yield` events are not delivered while the client is
   * disconnected. If this connection is lost too, the next connection repeats the check.
   */
  #recheckGrant(lease: Lease, keyId: string): void {
    const onStillHeld = ({ asked }: Fields): void => {
      if (asked !== undefined) lease.grants.find(keyId)?.onYieldPending(fieldsOf(asked, "asked"));
    };
    const call = new Call("lock.check", { key: keyId }, onStillHeld, GRANT_CHECK);
    call.recover = error => {
      const { details } = error;
      const cause = `the cluster says: ${String(details.reason)}${formatAttribution(details)}`;
      if (error.code === "NOT_HELD" || error.code === "NO_SUCH_GRANT")
        this.#loseGrant(lease, keyId, details.reason, cause);
      return false;
    };
    this.#requests.run(call, Number.POSITIVE_INFINITY, undefined).catch(noop);
  }

  /** Rechecks a claimed item with an empty transaction that is guarded by the claim. */
  #recheckItem(item: LeasedItem): void {
    item.deferredCheck = null;
    const { queue, token } = item;
    const call = new Call("kv.txn", { heldBy: { queue, token } }, noop, GRANT_CHECK);
    call.recover = error => {
      if (error.code === "NOT_CLAIMED") item.lose(lossOf(item, "overdue"));
      return false;
    };
    this.#requests.run(call, Number.POSITIVE_INFINITY, undefined).catch(noop);
  }

  #onTimer(nowMs: number): number {
    const due: Lease[] = [];
    for (const lease of [...this.#leases.values()]) {
      lease.check();
      lease.deadlines.checkAll(nowMs);
      if (nowMs >= earliestRegrantMs(lease)) this.#releaseLostGrants(lease);
      if (!this.#leases.has(lease.id) || !needsRenewal(lease)) continue;
      // When one lease is due, the same keep-alive also renews every lease that has used a sixth of
      // its TTL.
      if (nowMs >= lease.keptAliveAtMs + lease.ttlMs / 6) due.push(lease);
    }
    if (due.some(lease => nowMs >= dueMs(lease))) this.#keepAlive(due);
    if (nowMs >= this.#stampedAtMs + STAMP_EVERY_MS && this.#requests.isConnected)
      this.#keepAlive([...this.#leases.values()].filter(isWaitedOn));
    for (const lease of this.#leases.values()) this.#scheduleTimers(lease, nowMs);
    if (nowMs >= this.#longRunningAtMs) this.onLongRunning();
    return Number.POSITIVE_INFINITY;
  }

  #scheduleTimers(lease: Lease, nowMs: number): void {
    if (needsRenewal(lease)) this.#deadlines.add(dueMs(lease), nowMs);
    // A request may start to wait at any time, so the timer also runs if no request is waiting.
    const stampAtMs = this.#stampedAtMs + STAMP_EVERY_MS;
    this.#deadlines.add(stampAtMs > nowMs ? stampAtMs : nowMs + STAMP_EVERY_MS, nowMs);
    if (lease.isProven) this.#deadlines.add(lease.deadlineMs, nowMs);
    const endMs = earliestRegrantMs(lease);
    if (nowMs < endMs) this.#deadlines.add(endMs, nowMs);
  }

  /**
   * Called once other clients may have acquired the locks that were lost with `lease`. A late
   * renewal does not restore lost grants, so the grants are released even if the lease survives.
   */
  #releaseLostGrants(lease: Lease): void {
    const grants = lease.grants.all();
    if (lease.waiterCount === 0 && grants.every(grant => grant.isLost))
      void this.revoke(lease, "the lease was not renewed in time", lease.ttlMs);
    else for (const grant of grants) if (grant.isLost) grant.abandon();
  }

  #keepAlive(leases: readonly Lease[]): void {
    const toRenew = leases.filter(needsRenewal);
    for (let start = 0; start < toRenew.length; start += LIMITS.leasesPerMessage)
      this.#send(toRenew.slice(start, start + LIMITS.leasesPerMessage));
  }

  #send(leases: readonly Lease[]): void {
    const readings = readClocks(this.#platform);
    this.#stampedAtMs = readings.stamp;
    const shortestTtlMs = Math.min(...leases.map(lease => lease.ttlMs));
    for (const lease of leases) {
      // Check now whether the machine was suspended, because a successful keep-alive would hide the
      // suspension.
      lease.check();
      lease.keptAliveAtMs = readings.stamp;
      this.#scheduleTimers(lease, readings.stamp);
    }
    // The next connection renews the leases anyway.
    if (!this.#requests.isConnected) return;
    const { params, onAnswer } = this.#request(leases, readings);
    const call = new Call("lease.keepalive", params, onAnswer, KEEPALIVE);
    const leftMs = Math.min(...leases.map(lease => lease.remainingMs).filter(ms => ms > 0));
    this.#policy.renewing(readings.stamp, leftMs);
    // Accept the response for as long as it can renew a lease, even after the next keep-alive.
    const timeoutMs = Math.max(...leases.map(lease => lease.ttlMs));
    // Stop retrying when the next keep-alive is due, because the next keep-alive extends the leases
    // further.
    call.retryUntilMs = readings.stamp + shortestTtlMs / 3;
    this.#requests
      .run(call, timeoutMs, undefined)
      .catch(error => this.#onKeepAliveFailed(leases, readings, error));
  }

  #request(leases: readonly Lease[], readings: ClockReadings): KeepAlive {
    return {
      params: { leases: leases.map(lease => lease.id), stamp: readings.stamp },
      onAnswer: ok => {
        this.#policy.paced(ok.paceMs);
        for (const one of listOf(ok.leases, "leases")) this.#onLeaseStatus(one, readings);
      },
    };
  }

  #onLeaseStatus(status: Fields, readings: ClockReadings): void {
    const lease = this.find(status.lease);
    if (lease === undefined || this.#endIfReported(status)) return;
    const ttlMs = status.ttlMs;
    if (typeof status.remainingMs !== "number") {
      // A log entry that expires the lease has been proposed, and may or may not take effect. Ask
      // again soon.
      this.#retrySoon(lease, readings);
      return;
    }
    lease.keptAliveAtMs = Math.max(lease.keptAliveAtMs, readings.stamp);
    const notices = listOf(status.deadlines ?? [], "a lease's deadlines");
    lease.recordRenewal(readings, isTtlMs(ttlMs) ? ttlMs : lease.ttlMs, notices);
    this.#scheduleTimers(lease, this.#platform.monotonicMs());
  }

  /** Ends the lease locally and returns true if `status` reports that it has ended. */
  #endIfReported(status: Fields): boolean {
    if (status.ended === undefined) return false;
    const { reason } = fieldsOf(status.ended, "a lease's end");
    const lease = this.find(status.lease);
    if (lease !== undefined) this.end(lease, reason, `the cluster says: ${String(reason)}`);
    return true;
  }

  /** Schedules an early retry for a keep-alive that was rejected or timed out. */
  #onKeepAliveFailed(
    leases: readonly Lease[],
    readings: ClockReadings,
    error: HoldfastError,
  ): void {
    for (const lease of leases) {
      if (!this.#leases.has(lease.id)) continue;
      if (DENIED.has(error.code)) lease.rejectionReason = error.message;
      this.#retrySoon(lease, readings);
    }
  }

  #retrySoon(lease: Lease, failed: ClockReadings): void {
    // A later keep-alive has been sent already.
    if (lease.keptAliveAtMs > failed.stamp) return;
    const nowMs = this.#platform.monotonicMs();
    lease.keptAliveAtMs = Math.min(
      lease.keptAliveAtMs,
      nowMs - lease.ttlMs * (1 / 3 - RETRY_FRACTION),
    );
    this.#scheduleTimers(lease, nowMs);
  }
}

const ITEM_LOSSES: Readonly<Record<string, string>> = {
  deleted: "the item was purged",
  denied: "the user's permission for the queue was revoked",
};

function lossOf({ queue, token }: LeasedItem, reason: unknown): LockLostError {
  const cause =
    ITEM_LOSSES[String(reason)] ?? "maxRunMs has expired, or another worker has claimed it";
  const message = `the claim on an item in ${queue} is lost: ${cause}; stop the work (claim ${token})`;
  return new LockLostError(lossReason(reason), { message, details: { queue, token, cause } });
}

/** The lease of a lost session is renewed only while requests still wait on the lease. */
const needsRenewal = (lease: Lease): boolean => lease.isProven || lease.waiterCount > 0;
const isWaitedOn = (lease: Lease): boolean => lease.waiterCount + lease.claims.size > 0;
const dueMs = (lease: Lease): number => lease.keptAliveAtMs + lease.ttlMs / 3;
/**
 * Returns the earliest time at which other clients may hold the locks that were lost with `lease`,
 * or Infinity if no lock was lost.
 */
const earliestRegrantMs = (lease: Lease): number =>
  lease.isProven ? lease.stopDeadlineMs : lease.earliestExpiryMs;

function noop(): void {
  // The response is not needed.
}
