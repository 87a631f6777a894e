/** The cases for leases, locks and elections. */
import { LIMITS } from "holdfast-protocol";
import { acquireTimed, LONG_NAME, TIMED_LEASES } from "../states.js";
import {
  FIRST_LEASE,
  HOUR_MS,
  LABELS,
  leaseId,
  padded,
  REMARK,
  TEXT,
  times,
  type World,
} from "../world.js";
import { type Cases, inState } from "./case.js";
import { page } from "./keys.js";
import { keysOnPrivateLease, locksInDirectory } from "./lock-ranges.js";

const SHOWN = { owner: TEXT, labels: LABELS };
const BLAME = { by: TEXT, why: REMARK };
const leases = (world: World, id: (n: number) => number) => ({
  leases: times(world.scaled(LIMITS.leasesPerMessage), n => leaseId(id(n))),
});

/** Records the token of the first holder of a lock. */
export const findHolder = (name: string) => ({
  async prepare(world: World): Promise<void> {
    const { holders } = await world.call("lock.inspect", { name, limit: 1 });
    world.numbers = holders.map(({ token }) => token);
  },
});
const holder = (name: string, world: World) => ({ name, token: world.number(0) });
export const requestKey = (name: string, token: number): string =>
  `${name}/${`${token}`.padStart(20, "0")}`;

/** Records the tokens of the holder of `line`, and of the farthest waiter that may succeed it. */
const findSuccessor = {
  async prepare(world: World): Promise<void> {
    const query = { prefix: "line/", ...page(world, 1_000), keysOnly: true };
    const { records } = await world.call("kv.range", query);
    world.numbers = [records[0]?.createRevision ?? 0, records.at(-1)?.createRevision ?? 0];
  },
};
const handOver = (world: World) => ({
  ...holder("line", world),
  toKey: requestKey("line", world.number(1)),
});

const readers: { close(): void }[] = [];

/** Creates the lock `gate`, whose holder keeps about as many readers waiting as the state has room for. */
const gate = {
  async prepare(world: World): Promise<void> {
    for (const connection of readers.splice(0)) connection.close();
    await world.call("kv.delete", { prefix: "gate", locks: true });
    const request = { name: `gate${world.unique()}`, ttlMs: HOUR_MS, waitMs: -1 };
    const { token } = (await world.call("lock.acquire", request)) as { readonly token: number };
    const reader = () => ({ ...request, mode: "shared" }) as const;
    await world.each("lock.acquire", world.scaled(42_000), reader, { waits: true });
    // The memory budget for clients limits how many readers can stay connected.
    await world.each("lock.acquire", world.scaled(8_000), reader, {
      waits: true,
      connections: readers,
    });
    world.numbers = [token, Number(request.name.slice("gate".length))];
  },
  oneTransport: true,
} as const;

export const LOCK_CASES: Cases<"lease" | "lock" | "election"> = {
  "lease.grant": [
    inState("small", "most labels", () => ({ ttlMs: 1_000, ...SHOWN })),
    inState("leases", "smallest request", () => ({ ttlMs: 1_000 })),
  ],
  "lease.keepalive": [
    inState("leases", "most leases", world => leases(world, n => n)),
    inState("leases", "most unknown leases", world => leases(world, n => 2 ** 30 + n)),
    inState("timed locks", "one lease", () => ({ lease: leaseId(0) })),
    inState("timed locks", "all leases, repeated", world => leases(world, n => n % TIMED_LEASES)),
    inState("users", "most locks of a user who lost a role", () => ({ lease: leaseId(0) }), {
      async prepare(world) {
        await world.call("user.grant", { user: "u0", role: "r99" });
        await world.call("user.revoke", { user: "u0", role: "r99" });
      },
      asUser: true,
      oneTransport: true,
    }),
  ],
  "lease.lengthen": [
    inState("leases", "longest TTL", (_world, n) => ({
      lease: leaseId(n),
      ttlMs: LIMITS.ttlMaxMs,
    })),
  ],
  "lease.revoke": [
    inState(
      "empty",
      "directory of locks",
      world => ({ lease: leaseId(world.number(0)) }),
      locksInDirectory,
    ),
    inState("leases", "one lease each", (world, n) => ({ lease: leaseId(world.number(0) + n) }), {
      async prepare(world) {
        const { leases } = await world.call("lease.list", {
          after: leaseId(world.scaled(10_000)),
          limit: 1,
        });
        world.numbers = [Number.parseInt(leases[0]?.lease ?? "", 16) - FIRST_LEASE];
      },
    }),
    inState("timed locks", "most locks", () => ({ lease: leaseId(TIMED_LEASES) }), {
      async prepare(world) {
        await world.call("lease.grant", { lease: leaseId(TIMED_LEASES), ttlMs: HOUR_MS });
        await acquireTimed(world, TIMED_LEASES);
      },
      oneTransport: true,
    }),
  ],
  "lease.get": [inState("long keys", "most keys", () => ({ lease: leaseId(0) }))],
  "lease.list": [inState("leases", "longest page", world => page(world))],

  "lock.acquire": [
    inState("small", "most names of the largest length", world => ({
      names: times(world.scaled(LIMITS.namesPerAcquire), () =>
        padded(world.unique(), LIMITS.nameBytes),
      ),
      ttlMs: 1_000,
      ...SHOWN,
    })),
    inState(
      "small",
      "most names, all contended",
      () => ({
        names: times(LIMITS.namesPerAcquire, n => `contended/${n}`),
        ttlMs: 1_000,
        waitMs: 1_000,
      }),
      { waits: true },
    ),
    inState(
      "lines",
      "longest line, with positions",
      world => ({
        name: "line",
        ttlMs: 1_000,
        waitMs: 1_000,
        actor: `${world.unique()}`,
      }),
      { waits: true },
    ),
    inState("lines", "most holders", () => ({ name: "shared", ttlMs: 1_000, waitMs: 0 }), {
      mayFail: true,
    }),
  ],
  "lock.wait": [
    inState("lines", "far waiter", world => ({ key: handOver(world).toKey, waitMs: 1_000 }), {
      ...findSuccessor,
      waits: true,
    }),
  ],
  "lock.release": [
    inState("lines", "to the farthest successor", handOver, findSuccessor),
    inState("small", "to the most readers", w => holder(`gate${w.number(1)}`, w), gate),
    inState(
      "empty",
      "most keys on its private lease",
      world => holder("d/owner", world),
      keysOnPrivateLease,
    ),
  ],
  "lock.check": [
    inState(
      "lines",
      "most holders",
      w => ({ key: requestKey("shared", w.number(0)) }),
      findHolder("shared"),
    ),
  ],
  "lock.inspect": [
    inState("lines", "longest line", world => ({ name: "line", ...page(world) })),
    inState("lines", "most holders", world => ({ name: "shared", ...page(world) })),
  ],
  "lock.list": [
    inState("locks", "longest page", world => page(world)),
    inState("locks", "owner that matches nothing", () => ({ owner: TEXT })),
    inState("locks", "search that matches nothing", () => ({ search: "nx", limit: 1 })),
    inState("locks", "last page by wait", w => ({
      orderBy: "wait",
      skip: w.scaled(1e5),
      limit: 1,
    })),
    inState("lines", "most holders", () => ({ limit: 2 })),
    inState("users", "most permissions", world => ({ prefix: "p/", ...page(world) }), {
      async prepare(world) {
        await world.call("user.grant", { user: "u0", role: "r99" });
        // Quick listings raise the node's adaptive limit, so that many long pages start together.
        for (let n = 0; n < 200; n++) await world.call("lock.list", { prefix: "none/" });
      },
      asUser: true,
    }),
  ],
  "lock.annotate": [
    inState("lines", "longest text", world => ({ ...holder("line", world), progress: REMARK }), {
      ...findHolder("line"),
    }),
  ],
  "lock.yield": [
    inState(
      "lines",
      "to the farthest successor",
      w => ({ ...handOver(w), ...BLAME }),
      findSuccessor,
    ),
    inState("lines", "most holders", () => ({ name: "shared", ...BLAME }), { mayFail: true }),
  ],
  "lock.break": [
    inState("lines", "longest line", w => ({ ...holder("line", w), ...BLAME, force: true }), {
      ...findHolder("line"),
    }),
  ],
  "lock.configure": [
    inState("lines", "time limit for the most holders", (_, n) => ({
      name: "shared",
      maxHoldMs: HOUR_MS + n,
    })),
  ],

  "election.campaign": [
    inState("small", "largest value", world => ({
      name: padded(world.unique(), LIMITS.nameBytes),
      value: world.value,
      ttlMs: 1_000,
      ...SHOWN,
    })),
  ],
  "election.proclaim": [
    inState("small", "largest value", w => ({ ...holder(LONG_NAME, w), value: w.value }), {
      ...findHolder(LONG_NAME),
    }),
  ],
  "election.resign": [inState("lines", "to the farthest successor", handOver, findSuccessor)],
  "election.leader": [inState("small", "largest value", () => ({ name: LONG_NAME }))],
  "election.observe": [
    inState("small", "largest value", () => ({ name: LONG_NAME })),
    inState("lines", "longest line", () => ({ name: "line" })),
  ],
  "election.list": [inState("locks", "longest page", world => page(world, 1_000))],
};
