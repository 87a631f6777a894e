/** A call's share of the memory budget, which shows how often the replica is keeping it. */
import type { CallMemory } from "../../src/replica/coordinator/index.js";

export class CountedMemory implements CallMemory {
  kept = 0;

  keep(): void {
    this.kept++;
  }

  drop(): void {
    if (--this.kept < 0) throw new Error("a call's memory was dropped more often than kept");
  }
}
