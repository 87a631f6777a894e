/**
 * The leader's side of keep-alives. All that arrive in one event-loop iteration, at this node or
 * forwarded by others, wait for one heartbeat round that begins afterwards. Only if that confirms
 * the leadership in the current term are the leases extended and the keep-alives answered. A round
 * that the log never answers delays no expiry for long.
 *
 * A lease whose expiry is proposed is never extended. It is reported as expired at once, so that
 * the other leases of the request do not wait for the log. That reply is provisional: the node that
 * asked verifies every end against its own state (lease-rpc.ts), as nodes of 0.3.0 do too.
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

/** One request to the log to confirm leadership, with the keep-alives that are waiting for it. */
interface Confirmation {
  readonly rounds: readonly Round[];
  /** In the lease clock's time, which hardly advances while this node is paused. */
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
  /** The confirmations requested from the log, in order. All others have finished. */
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

  /** Requests one confirmation for all keep-alives of this event-loop iteration, at its end. */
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

  /**
   * Drops keep-alives that the log has not confirmed in time, since their senders have given up.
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

  /** Leadership is lost: this node cannot know what happens to the leases. */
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
