/** The cases for keys, transactions and watches. */
import { LIMITS } from "holdfast-protocol";
import { LONG_NAME } from "../states.js";
import { leaseId, padded, scattered, times, type World } from "../world.js";
import { type Cases, inState } from "./case.js";
import { keysWithOwnLeases, locksWithOwnLeases, longLine } from "./lock-ranges.js";

export const LONG_KEY = padded("", LIMITS.keyBytes);
const ALL = { prefix: "k/" };
const SORTABLE = { prefix: "k/s" };
const STEPS = LIMITS.txnOperations;
export const page = (world: World, limit: number = LIMITS.rangeRecords) => ({
  limit: world.scaled(limit),
});
const sorted = (world: World) => ({ ...SORTABLE, ...page(world), sortBy: "value" }) as const;

/** Records the oldest revision of the history, which a rejected read reports. */
export const findOldest = {
  async prepare(world: World): Promise<void> {
    const { revision } = await world.call("kv.range", { key: "absent" });
    let [low, high] = [1, revision];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const read = world.call("kv.range", { key: "absent", revision: middle });
      if (await read.then(Boolean, () => false)) high = middle;
      else low = middle + 1;
    }
    world.numbers = [Math.min(low + 1, revision)];
  },
};

/** Writes as many keys under `d/` as one command may delete. */
export const deletable = {
  prepare: (world: World) =>
    world.putAll(world.scaled(LIMITS.keysPerCommand), n => ({
      key: `d/${scattered(n)}`,
      value: "",
    })),
  oneTransport: true,
} as const;

export const KEY_CASES: Cases<"kv" | "watch"> = {
  "kv.put": [
    inState("small", "largest value", ({ value }) => ({ key: LONG_KEY, value, prev: true })),
    inState("small", "small request, largest previous value", () => ({
      key: "large",
      keepValue: true,
      prev: true,
    })),
    inState("small", "keys with a TTL", (_, n) => ({ key: `ttl/${n}`, value: "", ttlMs: 1_000 })),
  ],
  "kv.append": [inState("small", "largest value", ({ value }) => ({ prefix: LONG_NAME, value }))],
  "kv.get": [
    inState("values", "largest value", () => ({ key: "k/0" })),
    inState("keys", "oldest revision", w => ({ key: "k/s0", revision: w.number(0) }), {
      ...findOldest,
      mayFail: true,
    }),
  ],
  "kv.range": [
    inState("keys", "longest page", world => ({ ...ALL, ...page(world) })),
    inState("keys", "sorted by value", sorted),
    inState("keys", "filter that matches nothing", () => ({
      ...SORTABLE,
      minModRevision: 2 ** 30,
    })),
    inState("keys", "all keys at once", () => ({ ...ALL, whole: true }), { mayFail: true }),
    inState("keys", "oldest revision", w => ({ ...ALL, ...page(w), revision: w.number(0) }), {
      ...findOldest,
      mayFail: true,
    }),
    inState("long keys", "sorted by value", sorted),
    inState("values", "short page of the largest values", () => ({ ...ALL, limit: 2 })),
  ],
  "kv.delete": [
    inState("small", "longest key", () => ({ key: LONG_KEY, prev: true })),
    inState("small", "most keys", () => ({ prefix: "d/" }), deletable),
    inState("empty", "most locks", () => ({ prefix: "d/", locks: true }), locksWithOwnLeases),
    inState("empty", "most keys with a TTL", () => ({ prefix: "d/" }), keysWithOwnLeases),
  ],
  "kv.compact": [
    inState("small", "whole history", world => ({ revision: world.number(0) }), {
      async prepare(world) {
        await deletable.prepare(world);
        world.numbers = [(await world.call("kv.delete", { prefix: "d/" })).revision];
        await world.call("kv.put", { key: "after", value: "" });
      },
      oneTransport: true,
    }),
    inState("small", "future revision", () => ({ revision: 2 ** 30 }), { mayFail: true }),
  ],
  "kv.txn": [
    inState(
      "empty",
      "most waiters",
      () => ({ success: [{ delete: { prefix: "d/", locks: true } }] }),
      longLine,
    ),
    inState("small", "most puts", world => ({
      success: times(STEPS, n => ({
        put: { key: padded(n, LIMITS.keyBytes), value: padded("", world.scaled(8_000)) },
      })),
    })),
    inState("small", "most pushes", world => ({
      success: times(world.scaled(STEPS), n => ({
        push: { name: `${n}`, items: times(7, () => ({ value: "" })) },
      })),
    })),
    inState(
      "keys",
      "most sorted ranges",
      world => ({
        success: times(STEPS, () => ({ range: { ...sorted(world), limit: 1 } })),
      }),
      { mayFail: true },
    ),
    inState("keys", "sorted range and a write", world => ({
      success: [
        { range: { ...sorted(world), limit: 100 } },
        { put: { key: "written", value: "" } },
      ],
    })),
    inState("keys", "comparison of all keys", () => ({
      compare: [{ ...SORTABLE, target: "version", op: ">", to: 0 }],
      success: [{ put: { key: "written", value: "" } }],
    })),
    inState("values", "largest response", () => ({
      success: times(5, () => ({ range: { key: "k/0" } })),
    })),
    inState(
      "values",
      "most reads of the largest value",
      () => ({
        success: times(STEPS, () => ({ range: { key: "k/0" } })),
      }),
      { mayFail: true },
    ),
    inState(
      "long keys",
      "most puts on a full lease",
      () => ({
        success: times(STEPS, n => ({ put: { key: `more/${n}`, value: "", lease: leaseId(0) } })),
      }),
      { mayFail: true },
    ),
    inState(
      "users",
      "most ranges that need all roles",
      () => ({
        success: times(STEPS, () => ({ range: { prefix: "p/", limit: 1 } })),
      }),
      { asUser: true },
    ),
  ],
  "watch.start": [
    inState("keys", "whole history", w => ({ ...ALL, from: w.number(0), prev: true }), findOldest),
    inState("values", "whole history", w => ({ ...ALL, from: w.number(0) }), findOldest),
  ],
};
