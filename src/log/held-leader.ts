/**
 * A leader whose host blocks it from applying entries (`LogHost.mayApply`) cannot serve requests,
 * while another member might. This class transfers leadership in that case. Called by
 * running-log.ts on each tick.
 */
import type { Raft } from "../raft/index.js";
import type { ApplyQueue } from "./apply-queue.js";
import type { LeadershipTransfer } from "./leadership-transfer.js";

export interface HeldLeaderParts {
  readonly raft: Pick<Raft, "role">;
  readonly applyQueue: Pick<ApplyQueue, "isHeld">;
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
    this.#heldTicks = raft.role === "leader" && applyQueue.isHeld ? this.#heldTicks + ticks : 0;
    if (this.#heldTicks < patienceTicks) return;
    this.#heldTicks = 0;
    transfer.begin(null, () => {});
  }
}
