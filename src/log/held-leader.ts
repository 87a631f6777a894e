/**
 * Transfers leadership while the leader cannot serve requests, because it is loading a snapshot or
 * a backlog, or because the host keeps it from applying entries (`LogHost.mayApply`). While all
 * successors are loading too, the leader stays, and the first member that finishes takes over.
 * Called by running-log.ts on each tick.
 */
import type { NodeId } from "../base/ids.js";
import type { Raft } from "../raft/index.js";
import type { ApplyQueue } from "./apply-queue.js";
import type { LeadershipTransfer } from "./leadership-transfer.js";
import type { Links } from "./links.js";

export interface HeldLeaderParts {
  readonly raft: Pick<Raft, "role">;
  readonly applyQueue: Pick<ApplyQueue, "isHeld" | "isLoading">;
  readonly transfer: Pick<LeadershipTransfer, "begin" | "readySuccessors">;
  readonly links: Pick<Links, "isLoading">;
  /** The wait before each transfer to a successor that may be no better than this node. */
  readonly patienceTicks: number;
  /** The wait if this node is loading, and the successor reports that it is not. */
  readonly shortPatienceTicks: number;
}

export class HeldLeader {
  readonly #parts: HeldLeaderParts;
  #heldTicks = 0;
  /**
   * The successors that this node has chosen since it last applied entries freely. A successor can
   * fail to take over, or return the leadership, so each gets a turn before any gets a second turn.
   */
  readonly #tried = new Set<NodeId>();

  constructor(parts: HeldLeaderParts) {
    this.#parts = parts;
  }

  ticked(ticks: number): void {
    const { raft, applyQueue, transfer, links, patienceTicks, shortPatienceTicks } = this.#parts;
    const { isHeld, isLoading } = applyQueue;
    if (!isHeld && !isLoading) this.#tried.clear();
    const cannotServe = raft.role === "leader" && (isHeld || isLoading);
    this.#heldTicks = cannotServe ? this.#heldTicks + ticks : 0;
    if (this.#heldTicks < shortPatienceTicks) return;
    const successors = transfer.readySuccessors();
    const to = successors.find(id => !this.#tried.has(id)) ?? successors[0];
    if (to === undefined) return;
    const isBetter = isLoading && links.isLoading(to) === false;
    if (!isBetter && this.#heldTicks < patienceTicks) return;
    this.#heldTicks = 0;
    if (this.#tried.has(to)) this.#tried.clear();
    this.#tried.add(to);
    transfer.begin(to, () => {});
  }
}
