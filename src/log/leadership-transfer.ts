/**
 * Transfers leadership during a graceful shutdown or at an operator's request. Raft performs the
 * transfer, and this class waits until the transfer completes or times out. Called by
 * running-log.ts.
 */
import type { NodeId } from "../base/ids.js";
import type { Raft } from "../raft/index.js";
import type { Links } from "./links.js";
import type { TransferOutcome } from "./port/index.js";

interface Waiting {
  ticksLeft: number;
  readonly done: (outcome: TransferOutcome) => void;
}

export interface LeadershipTransferParts {
  readonly raft: Raft;
  readonly self: NodeId;
  readonly links: Pick<Links, "isLoading">;
  readonly patienceTicks: number;
  readonly schedule: (callback: () => void) => void;
}

export class LeadershipTransfer {
  readonly #parts: LeadershipTransferParts;
  #waiting: Waiting[] = [];

  constructor(parts: LeadershipTransferParts) {
    this.#parts = parts;
  }

  /**
   * Returns the successors that are not known to be loading, longest log first. Between equal logs,
   * a member that reports that it is not loading precedes a member whose release reports nothing.
   */
  readySuccessors(): NodeId[] {
    const { raft, links } = this.#parts;
    const doubt = (id: NodeId): number => Number(links.isLoading(id) === undefined);
    return raft
      .successors()
      .filter(({ id }) => links.isLoading(id) !== true)
      .sort((a, b) => b.match - a.match || doubt(a.id) - doubt(b.id))
      .map(({ id }) => id);
  }

  /**
   * Transfers leadership to `to`, or to the best follower if `to` is null. Calls `done` once, in a
   * later event-loop iteration and within an election timeout.
   */
  begin(to: NodeId | null, done: (outcome: TransferOutcome) => void): void {
    const outcome = this.#start(to);
    if (outcome === null) this.#waiting.push({ ticksLeft: this.#parts.patienceTicks, done });
    else this.#answer(done, outcome);
  }

  /** Returns null if the transfer has started, and otherwise the immediate outcome. */
  #start(to: NodeId | null): TransferOutcome | null {
    const { raft, self } = this.#parts;
    if (raft.leader !== self) return { ok: false, refusal: "not-leader" };
    if (to === self) return { ok: true, leader: to };
    const successor = to ?? this.readySuccessors()[0] ?? raft.bestSuccessor();
    if (successor === null) return { ok: false, refusal: "no-successor" };
    const refusal = raft.transferLeadership(successor);
    return refusal === null ? null : { ok: false, refusal };
  }

  get isIdle(): boolean {
    return this.#waiting.length === 0;
  }

  ticked(ticks: number): void {
    for (const waiting of this.#waiting) waiting.ticksLeft -= ticks;
  }

  /** Call this whenever raft may have made progress. */
  passed(): void {
    if (this.#waiting.length === 0) return;
    // The transfer counts as complete only when this node knows of another leader. If this node
    // shut down any earlier, the successor could miss a vote that it needs.
    const { leader } = this.#parts.raft;
    const isOver = leader !== null && leader !== this.#parts.self;
    const still: Waiting[] = [];
    for (const waiting of this.#waiting) {
      if (isOver) this.#answer(waiting.done, { ok: true, leader });
      else if (waiting.ticksLeft <= 0) {
        this.#answer(waiting.done, { ok: false, refusal: "not-taken-over" });
      } else still.push(waiting);
    }
    this.#waiting = still;
  }

  /** Called when the log stops. The outcome of a transfer in progress is then unknown. */
  close(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { done } of waiting) this.#answer(done, { ok: false, refusal: "not-taken-over" });
  }

  #answer(done: (outcome: TransferOutcome) => void, outcome: TransferOutcome): void {
    this.#parts.schedule(() => done(outcome));
  }
}
