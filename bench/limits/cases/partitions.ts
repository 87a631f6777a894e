/** The cases for partition sets. */
import { LIMITS } from "holdfast-protocol";
import { PARTITION_WORKERS, SETS } from "../states.js";
import { leaseId, type World } from "../world.js";
import { type Cases, inState } from "./case.js";

const count = (world: World): number => world.scaled(LIMITS.partitionsPerSet);
const worker = (world: World, n: number) => ({
  name: SETS.crowded,
  lease: leaseId(n % world.scaled(PARTITION_WORKERS)),
});
const join = (world: World, n: number) => ({ ...worker(world, n), count: count(world) });

export const PARTITION_CASES: Cases<"partition"> = {
  "partition.observe": [
    inState("partitions", "largest share", () => ({ name: SETS.alone, lease: leaseId(0) })),
  ],
  "partition.list": [inState("partitions", "largest sets", () => ({}))],
  "partition.inspect": [inState("partitions", "most workers", () => ({ name: SETS.crowded }))],
  "partition.join": [
    inState("partitions", "most workers, planned again", (world, n) => ({
      ...join(world, n),
      settleMs: world.unique() % 7,
    })),
    inState(
      "partitions",
      "another count, last partition held",
      () => ({ name: SETS.left, count: 1, lease: leaseId(0) }),
      { mayFail: true },
    ),
  ],
  "partition.leave": [
    inState("partitions", "most workers", worker, {
      prepare: world =>
        world.each("partition.join", world.scaled(PARTITION_WORKERS), n => join(world, n)),
    }),
  ],
  "partition.forget": [
    inState("partitions", "last partition held", () => ({ name: SETS.left }), { mayFail: true }),
  ],
};
