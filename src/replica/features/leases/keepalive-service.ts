/**
 * The leader's side of keep-alives. All keep-alives that arrive in one event-loop iteration,
 * whether local or forwarded, wait for one heartbeat round that begins after their arrival. The
 * leases are extended and the keep-alives are answered only if that round confirms the leadership
 * in the current term. A lease cannot expire while its keep-alive is waiting. The wait has a time
 * limit, so a round that never completes delays expiries only briefly.
 *
 * A lease is never extended once its expiry has been proposed. The reply reports such a lease as
 * expired immediately, so that the other leases in the request need not wait for the expiry to
 * commit. That reply is only provisional. The requesting node verifies every reported lease end
 * against its own state (lease-rpc.ts).
 *
 * A lease from before a restore is reported as expired too, and its keep-alives delay nothing.
 *
 * A renewal names the holds that will end before the lease does. A break that is in the log but not
 * applied yet is missing from the state, so keep-alives that arrive after a break wait briefly
 * before their heartbeat round (unapplied-breaks.ts).
 */
import { Ring } from "../../../base/ring.js";
import type { TimeBudget } from "../../../base/time-budget.js";
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { EndReason } from "../../../state/index.js";
import type { FlushScheduler } from "../../host/turns/flush-scheduler.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import type { DeadlineNotices } from "./deadline-notices.js";
import type { ExpiryHold, LeaseClock } from "./lease-clock.js";
import type { LeaseReplies, LeaseReply } from "./methods.js";
import { BREAK_WAIT_MS, type UnappliedBreaks } from "./unapplied-breaks.js";

type Done = (replies: LeaseReplies) => void;

/** The leader's view of the replicated state. */
export interface LeaderState {
  endOf(lease: string): EndReason;
  /** Whether the half-applied entry has begun to end the lease. */
  isEnding(lease: string): boolean;
  isRestored(lease: string): boolean;
  notices(): DeadlineNotices;
  readonly breaks: UnappliedBreaks;
  appliedIndex(): number;
}

interface KeepAliveRequest {
  readonly leases: readonly string[];
  readonly done: Done;
  readonly expiryHolds: readonly ExpiryHold[];
  readonly arrivedMs: number;
  /** Identifies the breaks that preceded the keep-alives. */
  readonly breakMark: number;
}

/**
 * One request to the log to confirm leadership, with the keep-alives that are waiting for the
 * confirmation.
 */
interface Confirmation {
  readonly requests: readonly KeepAliveRequest[];
  /** Measured on the lease clock, which hardly advances while this node is paused. */
  readonly deadlineMs: number;
}

export class KeepAliveService {
  readonly #log: ReplicatedLog;
  readonly #clock: LeaseClock;
  readonly #time: NodeTime;
  readonly #budget: TimeBudget;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #state: LeaderState;
  /** The keep-alives for which no confirmation has been requested yet, in order of arrival. */
  #arrived: KeepAliveRequest[] = [];
  /**
   * The confirmations that are still pending in the log, in the order in which they were requested.
   */
  readonly #inProgress = new Set<Confirmation>();
  /** The confirmed keep-alives that have not been answered yet. Their leases cannot expire. */
  readonly #answerable = new Ring<KeepAliveRequest>();
  confirmations = 0;
  extended = 0;

  constructor(
    log: ReplicatedLog,
    clock: LeaseClock,
    time: NodeTime,
    limits: ReplicaLimits,
    scheduler: FlushScheduler,
    state: LeaderState,
  ) {
    this.#log = log;
    this.#clock = clock;
    this.#time = time;
    this.#budget = time.budget("renewals", () => scheduler.schedule());
    this.#limits = limits;
    this.#scheduler = scheduler;
    this.#state = state;
  }

  keepAlive(leases: readonly string[], done: Done): void {
    if (!this.#log.leadership().serving) {
      done(null);
      return;
    }
    // Members of 0.12.0 probe with empty requests, and expect the replies in order.
    if (leases.length === 0) {
      done([]);
      return;
    }
    this.#arrived.push({
      leases,
      done,
      expiryHolds: this.#clock.holdExpiry(leases.filter(lease => !this.#state.isRestored(lease))),
      arrivedMs: this.#time.nowMs(),
      breakMark: this.#state.breaks.mark,
    });
    this.#scheduler.schedule();
  }

  remaining(leases: readonly string[], done: Done): void {
    if (!this.#log.leadership().serving) {
      done(null);
      return;
    }
    done(leases.map(lease => this.#clock.remainingMs(lease) ?? this.#state.endOf(lease)));
  }

  /**
   * Runs at the end of an event-loop iteration. Requests one leadership confirmation for all
   * keep-alives that are not waiting for a break.
   */
  flush(): void {
    this.#budget.renew();
    this.#answerSome();
    if (!this.#isFirstReady) return;
    const waitingFrom = this.#arrived.findIndex(request => this.#waitsForBreak(request));
    const requests = this.#arrived.splice(0, waitingFrom < 0 ? this.#arrived.length : waitingFrom);
    this.confirmations++;
    const deadlineMs = this.#clock.nowMs + this.#limits.keepAliveTimeoutMs;
    const confirmation = { requests, deadlineMs };
    this.#inProgress.add(confirmation);
    this.#log.confirmLeadership(term => {
      const now = this.#log.leadership();
      this.#confirmed(confirmation, term !== null && now.serving && now.term === term);
    });
  }

  /** Called after each pass of the log, which may have applied entries. */
  applied(): void {
    this.#state.breaks.applied(this.#state.appliedIndex());
    if (this.#isFirstReady) this.#scheduler.schedule();
  }

  get #isFirstReady(): boolean {
    const first = this.#arrived[0];
    return first !== undefined && !this.#waitsForBreak(first);
  }

  /**
   * The wait precedes the heartbeat round, so that the round also proves that no other leader has
   * restarted the cluster time during the wait.
   */
  #waitsForBreak({ arrivedMs, breakMark }: KeepAliveRequest): boolean {
    if (this.#state.breaks.areApplied(breakMark)) return false;
    return this.#time.nowMs() - arrivedMs <= BREAK_WAIT_MS;
  }

  get isIdle(): boolean {
    return this.#arrived.length + this.#inProgress.size + this.#answerable.length === 0;
  }

  /**
   * Drops the keep-alives for which the log has not confirmed leadership in time. Their senders
   * have already given up.
   */
  tick(): void {
    // The wait for a break must end even if the log makes no pass.
    this.applied();
    for (const confirmation of this.#inProgress) {
      if (confirmation.deadlineMs > this.#clock.nowMs) break;
      this.#confirmed(confirmation, false);
    }
  }

  #confirmed(confirmation: Confirmation, isConfirmed: boolean): void {
    if (!this.#inProgress.delete(confirmation)) return;
    for (const request of confirmation.requests) {
      if (isConfirmed) this.#answerable.push(request);
      else this.#drop(request);
    }
    if (isConfirmed) this.#answerSome();
  }

  #drop(request: KeepAliveRequest): void {
    this.#clock.releaseExpiry(request.expiryHolds);
    request.done(null);
  }

  #answerSome(): void {
    this.#budget.drain(this.#answerable, request => this.#answer(request));
  }

  /** Called when this node loses leadership and can no longer know what happens to the leases. */
  end(): void {
    const requests = this.#arrived;
    this.#arrived = [];
    for (const request of requests) request.done(null);
    for (let request = this.#answerable.shift(); request; request = this.#answerable.shift())
      this.#drop(request);
    for (const confirmation of this.#inProgress) this.#confirmed(confirmation, false);
  }

  #answer(request: KeepAliveRequest): void {
    this.#clock.releaseExpiry(request.expiryHolds);
    this.extended += request.leases.length;
    const notices = this.#state.notices();
    request.done(request.leases.map(lease => this.#extend(lease, notices)));
  }

  #extend(lease: string, notices: DeadlineNotices): LeaseReply {
    if (this.#state.isEnding(lease) || this.#state.isRestored(lease)) return "expired";
    const ttlMs = this.#clock.extend(lease);
    if (ttlMs === undefined)
      return this.#clock.isExpiring(lease) ? "expired" : this.#state.endOf(lease);
    // The requesting node finds that the lease is alive, and reports it as not renewed.
    return notices.renewal(lease, ttlMs) ?? "expired";
  }
}
