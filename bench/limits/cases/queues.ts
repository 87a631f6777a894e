/** The cases for work queues and sequences. */
import { LIMITS } from "holdfast-protocol";
import { fillSequence } from "../states.js";
import { HOUR_MS, leaseId, padded, REMARK, TEXT, times, type World } from "../world.js";
import { type Cases, inState } from "./case.js";
import { page } from "./keys.js";

const QUEUE = { name: "q" };
const claimed = (world: World, n: number) => ({ ...QUEUE, token: world.number(n) });

/** Claims as many items as one request can, and records their tokens. */
const claims = {
  async prepare(world: World): Promise<void> {
    const claim = { ...QUEUE, lease: leaseId(0), limit: LIMITS.itemsPerClaim };
    await world.call("queue.push", { ...QUEUE, items: times(100, () => ({ value: "" })) });
    world.numbers = (await world.call("queue.claim", claim)).items.map(({ token }) => token);
  },
};

/** Label names that all differ are the most expensive for V8. */
const labelled = (world: World) => ({
  name: "labelled",
  items: times(world.scaled(LIMITS.itemsPerPush), () => ({
    value: "",
    labels: Object.fromEntries(times(LIMITS.labels, () => [`l${world.unique()}`, ""])),
  })),
});

/** Gives the queue `keyed` enough of the longest dedupe keys for many full batches. */
async function pushKeyed(world: World): Promise<void> {
  await world.each("queue.push", 20, () => ({
    name: "keyed",
    items: times(world.scaled(LIMITS.itemsPerPush), () => ({
      value: "",
      dedupeKey: padded(world.unique(), LIMITS.textBytes),
    })),
  }));
}

const longestKey = (_: World, n: number) => ({
  name: "keyed",
  dedupeKey: padded(n, LIMITS.textBytes),
});

const keyedBatch = (dedupeMode: "replace" | "latest") => (world: World) => ({
  name: "keyed",
  items: times(world.scaled(LIMITS.itemsPerPush), n => {
    const { dedupeKey } = longestKey(world, n);
    return { value: "", group: dedupeKey, dedupeKey, dedupeMode };
  }),
});
const replacements = keyedBatch("replace");

const withLongestKeys = {
  prepare: async (world: World) => void (await world.call("queue.push", replacements(world))),
};

const TENANTS = { name: "tenants" };

/** Gives the queue `tenants` 15,000 tenants, which fill half of the queues' share here. */
const withTenants = {
  async prepare(world: World): Promise<void> {
    await world.call("queue.configuretenants", { ...TENANTS, label: "tenant" });
    await world.each("queue.push", 15, batch => ({
      ...TENANTS,
      items: times(world.scaled(LIMITS.itemsPerPush), n => ({
        value: "",
        labels: { tenant: `${batch}-${n}` },
      })),
    }));
  },
};

export const QUEUE_CASES: Cases<"queue" | "sequence"> = {
  "queue.push": [
    inState("small", "most labels", labelled),
    inState("small", "most replacements", replacements),
    inState("small", "most latest values", keyedBatch("latest")),
    inState("small", "most items", world => ({
      name: TEXT,
      items: times(world.scaled(LIMITS.itemsPerPush), () => {
        const text = padded(world.unique(), LIMITS.textBytes);
        return { value: "", group: text, dedupeKey: text, delayMs: 1 };
      }),
    })),
  ],
  "queue.claim": [
    inState("items", "most items", world => ({
      ...QUEUE,
      ttlMs: 1_000,
      ...page(world, LIMITS.itemsPerClaim),
    })),
    inState(
      "small",
      "most waiting workers",
      () => ({
        name: "empty",
        lease: leaseId(0),
        waitMs: HOUR_MS,
      }),
      { waits: true },
    ),
  ],
  "queue.extend": [inState("items", "one claim each", claimed, claims)],
  "queue.ack": [
    inState(
      "items",
      "most puts",
      (world, n) => ({
        ...claimed(world, n),
        put: times(world.scaled(127), at => ({ key: padded(at, LIMITS.keyBytes), value: "" })),
      }),
      claims,
    ),
  ],
  "queue.nack": [
    inState(
      "items",
      "longest error",
      (w, n) => ({ ...claimed(w, n), outcome: "dead", error: REMARK }),
      claims,
    ),
  ],
  "queue.inspect": [inState("items", "with workers", () => ({ ...QUEUE, workers: true }))],
  "queue.list": [
    inState("names", "longest page", world => ({
      ...page(world),
      workers: true,
      includeEmpty: true,
    })),
  ],
  "queue.groups": [inState("items", "longest page", world => ({ ...QUEUE, ...page(world) }))],
  "queue.items": [
    inState("small", "most labels", world => ({ name: "labelled", ...page(world) }), {
      prepare: async world => void (await world.each("queue.push", 3, () => labelled(world))),
    }),
    inState("items", "rare group", () => ({ ...QUEUE, group: "none", limit: 1 })),
    inState("items", "longest page", world => ({ ...QUEUE, ...page(world) })),
    inState("items", "rare state", () => ({ ...QUEUE, state: "dead", limit: 1 })),
    inState("items", "claimed items", w => ({ ...QUEUE, state: "claimed", ...page(w) }), claims),
  ],
  "queue.requeue": [
    inState("items", "most ids", world => ({
      ...QUEUE,
      ids: times(world.scaled(LIMITS.itemsPerChange), n => n + 1),
    })),
  ],
  "queue.purge": [
    inState("items", "most items", () => ({ ...QUEUE, state: "delayed" })),
    inState("items", "rare group", () => ({ ...QUEUE, state: "waiting", group: "none" })),
  ],
  "queue.find": [inState("items", "longest key", longestKey, withLongestKeys)],
  "queue.cancel": [inState("items", "longest key", longestKey, withLongestKeys)],
  "queue.dropkeys": [
    inState("small", "longest keys", () => ({ name: "keyed" }), { prepare: pushKeyed }),
  ],
  "queue.configure": [
    inState("items", "all settings", (_, n) => ({
      ...QUEUE,
      maxRunMs: HOUR_MS + n,
      blockOnDead: n % 2 === 0,
      rateLimit: LIMITS.queueRateLimit,
      rateWindowMs: 1_000,
    })),
  ],
  "queue.tenants": [
    inState("small", "longest page", world => ({ ...TENANTS, ...page(world) }), withTenants),
  ],
  "queue.configuretenants": [
    inState("small", "most tenants", (_, n) => ({ ...TENANTS, maxClaimed: 1 + n }), withTenants),
  ],
  "queue.limittenant": [
    inState(
      "small",
      "longest reason",
      (_, n) => ({ ...TENANTS, tenant: padded(n, LIMITS.textBytes), paused: true, why: REMARK }),
      withTenants,
    ),
  ],
  "sequence.next": [
    inState("sequence keys", "longest keys that expire", world => ({
      name: "s",
      key: padded(world.unique(), LIMITS.textBytes),
      keepMs: 1_000,
    })),
    inState("names", "new names", world => ({
      name: padded(world.unique(), LIMITS.textBytes),
      count: LIMITS.numbersPerDraw,
    })),
  ],
  "sequence.get": [inState("small", "longest name", () => ({ name: TEXT }))],
  "sequence.list": [inState("names", "longest page", world => page(world))],
  "sequence.set": [inState("small", "longest name", w => ({ name: TEXT, nextNumber: w.unique() }))],
  "sequence.drop": [
    inState("sequence keys", "most keys", world => ({ name: "s", nextNumber: world.number(0) }), {
      oneTransport: true,
      async prepare(world) {
        await fillSequence(world);
        world.numbers = [(await world.call("sequence.get", { name: "s" })).nextNumber];
      },
    }),
    inState("small", "unknown name", () => ({ name: "unknown", nextNumber: 1 })),
  ],
  "sequence.dropkeys": [
    inState("sequence keys", "most keys", () => ({ name: "s" }), {
      prepare: async world => void (await fillSequence(world)),
    }),
  ],
};
