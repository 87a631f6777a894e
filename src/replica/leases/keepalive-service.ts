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
 */
import type { ReplicatedLog } from "../../log/port/index.js";
import type { EndReason } from "../../state/index.js";
import type { FlushScheduler } from "../flush-scheduler.js";
import type { ReplicaLimits } from "../limits.js";
import type { Heard, LeaseClock } from "./lease-clock.js";
import type { LeaseReplies, LeaseReply } from "./methods.js";

type Done = (replies: LeaseReplies) => void;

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
}

export class KeepAliveService {
  readonly #log: ReplicatedLog;
  readonly #clock: LeaseClock;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #endOf: (lease: string) => EndReason;
  /** The keep-alives that arrived in this event-loop iteration. */
  #arrived: Round[] = [];
  /**
   * The confirmations that are still pending in the log, in the order in which they were requested.
   */
  readonly #underWay = new Set<Confirmation>();
  confirmations = 0;
  extended = 0;

  constructor(
    log: ReplicatedLog,
    clock: LeaseClock,
    limits: ReplicaLimits,
    scheduler: FlushScheduler,
    endOf: (lease: string) => EndReason,
  ) {
    this.#log = log;
    this.#clock = clock;
    this.#limits = limits;
    this.#scheduler = scheduler;
    this.#endOf = endOf;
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
    done(leases.map(lease => this.#clock.remainingMs(lease) ?? this.#endOf(lease)));
  }

  /**
   * Runs at the end of an event-loop iteration. Requests one leadership confirmation for all
   * keep-alives of that iteration.
   */
  flush(): void {
    if (this.#arrived.length === 0) return;
    const rounds = this.#arrived;
    this.#arrived = [];
    this.confirmations++;
    const deadlineMs = this.#clock.nowMs + this.#limits.keepAliveTimeoutMs;
    const confirmation = { rounds, deadlineMs };
    this.#underWay.add(confirmation);
    this.#log.confirmLeadership(term => {
      const now = this.#log.leadership();
      this.#confirmed(confirmation, term !== null && now.serving && now.term === term);
    });
  }

  get isIdle(): boolean {
    return this.#underWay.size === 0;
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
    for (const round of confirmation.rounds) {
      this.#clock.releaseExpiry(round.heard);
      if (!isConfirmed) round.done(null);
    }
    if (isConfirmed) for (const round of confirmation.rounds) this.#answer(round);
  }

  /** Called when this node loses leadership and can no longer know what happens to the leases. */
  end(): void {
    const rounds = this.#arrived;
    this.#arrived = [];
    for (const round of rounds) round.done(null);
    for (const confirmation of this.#underWay) this.#confirmed(confirmation, false);
  }

  #answer(round: Round): void {
    this.extended += round.leases.length;
    round.done(round.leases.map(lease => this.#extend(lease)));
  }

  #extend(lease: string): LeaseReply {
    if (this.#clock.isExpiring(lease)) return "expired";
    return this.#clock.extend(lease) ?? this.#endOf(lease);
  }
}
