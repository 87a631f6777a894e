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
 * against its own state (lease-rpc.ts). Nodes that run 0.3.0 also perform this verification.
 *
 * A renewal names the holds that will end before the lease does. A break that is in the log but not
 * applied yet is missing from the state, so keep-alives that arrive after a break also wait until
 * that break has been applied. Every command that `IMPOSES_DEADLINE` marks counts as a break here.
 * See docs/internals/adr/0007-deadline-of-a-break.md.
 */
import { Ring } from "../../base/ring.js";
import type { ReplicatedLog } from "../../log/port/index.js";
import type { EndReason } from "../../state/index.js";
import type { FlushScheduler } from "../flush-scheduler.js";
import type { ReplicaLimits } from "../limits.js";
import type { NodeTime } from "../time.js";
import type { DeadlineNotices } from "./deadline-notices.js";
import type { Heard, LeaseClock } from "./lease-clock.js";
import type { LeaseReplies, LeaseReply } from "./methods.js";

/**
 * The time budget for answering confirmed keep-alives at once. A slow round of heartbeats can
 * confirm a million renewals together.
 */
const SLICE_MS = 10;

type Done = (replies: LeaseReplies) => void;

/** The leader's view of the replicated state. */
export interface LeaderState {
  endOf(lease: string): EndReason;
  /** Whether the paused entry has begun to end the lease. */
  isEnding(lease: string): boolean;
  notices(): DeadlineNotices;
  /** The index of the newest entry that this leader has appended with a break in it, or 0. */
  lastBreakIndex(): number;
  appliedIndex(): number;
}

interface Round {
  readonly leases: readonly string[];
  readonly done: Done;
  readonly heard: readonly Heard[];
}

/**
 * One request to the log to confirm leadership, with the keep-alives that are waiting for the
 * confirmation.
 */
interface Confirmation {
  readonly rounds: readonly Round[];
  /** Measured on the lease clock, which hardly advances while this node is paused. */
  readonly deadlineMs: number;
  /** The keep-alives are answered only after this entry has been applied. */
  readonly breakIndex: number;
}

export class KeepAliveService {
  readonly #log: ReplicatedLog;
  readonly #clock: LeaseClock;
  readonly #time: NodeTime;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #state: LeaderState;
  /** The keep-alives that arrived in this event-loop iteration. */
  #arrived: Round[] = [];
  /**
   * The confirmations that are still pending in the log, in the order in which they were requested.
   */
  readonly #underWay = new Set<Confirmation>();
  /** The confirmations that have succeeded, but still wait for a break to be applied. */
  readonly #behindBreak = new Set<Confirmation>();
  /** The confirmed keep-alives that have not been answered yet. Their leases cannot expire. */
  readonly #answerable = new Ring<Round>();
  /** The time spent on answers since the last flush. */
  #answeredMs = 0;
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
    this.#limits = limits;
    this.#scheduler = scheduler;
    this.#state = state;
  }

  keepAlive(leases: readonly string[], done: Done): void {
    if (!this.#log.leadership().serving) {
      done(null);
      return;
    }
    this.#arrived.push({ leases, done, heard: this.#clock.holdExpiry(leases) });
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
   * keep-alives of that iteration. The iteration's breaks must already have been appended.
   */
  flush(): void {
    this.#answeredMs = 0;
    this.#answerSome();
    if (this.#arrived.length === 0) return;
    const rounds = this.#arrived;
    this.#arrived = [];
    this.confirmations++;
    const deadlineMs = this.#clock.nowMs + this.#limits.keepAliveTimeoutMs;
    const confirmation = { rounds, deadlineMs, breakIndex: this.#state.lastBreakIndex() };
    this.#underWay.add(confirmation);
    this.#log.confirmLeadership(term => {
      const now = this.#log.leadership();
      const isConfirmed = term !== null && now.serving && now.term === term;
      if (isConfirmed && this.#isBehindBreak(confirmation)) this.#behindBreak.add(confirmation);
      else this.#confirmed(confirmation, isConfirmed);
    });
  }

  /** Called after entries have been applied. */
  applied(): void {
    for (const confirmation of this.#behindBreak)
      if (!this.#isBehindBreak(confirmation)) this.#confirmed(confirmation, true);
  }

  #isBehindBreak(confirmation: Confirmation): boolean {
    return confirmation.breakIndex > this.#state.appliedIndex() && this.#underWay.has(confirmation);
  }

  get isIdle(): boolean {
    return this.#underWay.size + this.#answerable.length === 0;
  }

  /**
   * Drops the keep-alives for which the log has not confirmed leadership in time. Their senders
   * have already given up.
   */
  tick(): void {
    for (const confirmation of this.#underWay) {
      if (confirmation.deadlineMs > this.#clock.nowMs) break;
      this.#confirmed(confirmation, false);
    }
  }

  #confirmed(confirmation: Confirmation, isConfirmed: boolean): void {
    if (!this.#underWay.delete(confirmation)) return;
    this.#behindBreak.delete(confirmation);
    for (const round of confirmation.rounds) {
      if (isConfirmed) this.#answerable.push(round);
      else this.#drop(round);
    }
    if (isConfirmed) this.#answerSome();
  }

  #drop(round: Round): void {
    this.#clock.releaseExpiry(round.heard);
    round.done(null);
  }

  #answerSome(): void {
    while (this.#answeredMs < SLICE_MS) {
      const round = this.#answerable.shift();
      if (round === undefined) return;
      const beganMs = this.#time.nowMs();
      this.#answer(round);
      this.#answeredMs += this.#time.nowMs() - beganMs;
    }
    if (this.#answerable.length > 0) this.#scheduler.schedule();
  }

  /** Called when this node loses leadership and can no longer know what happens to the leases. */
  end(): void {
    const rounds = this.#arrived;
    this.#arrived = [];
    for (const round of rounds) round.done(null);
    for (let round = this.#answerable.shift(); round; round = this.#answerable.shift())
      this.#drop(round);
    for (const confirmation of this.#underWay) this.#confirmed(confirmation, false);
  }

  #answer(round: Round): void {
    this.#clock.releaseExpiry(round.heard);
    this.extended += round.leases.length;
    const notices = this.#state.notices();
    round.done(round.leases.map(lease => this.#extend(lease, notices)));
  }

  #extend(lease: string, notices: DeadlineNotices): LeaseReply {
    if (this.#state.isEnding(lease)) return "expired";
    const ttlMs = this.#clock.extend(lease);
    if (ttlMs === undefined)
      return this.#clock.isExpiring(lease) ? "expired" : this.#state.endOf(lease);
    // The requesting node finds that the lease is alive, and reports it as not renewed.
    return notices.renewal(lease, ttlMs) ?? "expired";
  }
}
