/**
 * Transfers leadership if the host keeps the leader from applying entries (`LogHost.mayApply`), or
 * if a new leader is still applying a backlog from its disk. Such a leader cannot serve requests,
 * but another member may be able to serve them. Called by running-log.ts on each tick.
 */
import type { Raft } from "../raft/index.js";
import type { ApplyQueue } from "./apply-queue.js";
import type { LeadershipTransfer } from "./leadership-transfer.js";

export interface HeldLeaderParts {
  readonly raft: Pick<Raft, "role">;
  readonly applyQueue: Pick<ApplyQueue, "isHeld" | "readsDisk">;
  readonly transfer: Pick<LeadershipTransfer, "begin">;
  readonly patienceTicks: number;
}

export class HeldLeader {
  readonly #parts: HeldLeaderParts;
  #heldTicks = 0;

  constructor(parts: HeldLeaderParts) {
    this.#parts = parts;
  }

  ticked(ticks: number): void {
    const { raft, applyQueue, transfer, patienceTicks } = this.#parts;
    const isHeld = raft.role === "leader" && (applyQueue.isHeld || applyQueue.readsDisk);
    this.#heldTicks = isHeld ? this.#heldTicks + ticks : 0;
    if (this.#heldTicks < patienceTicks) return;
    this.#heldTicks = 0;
    transfer.begin(null, () => {});
  }
}
