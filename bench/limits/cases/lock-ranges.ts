/** Preparations for deletes of many lock requests or private leases. All keys are under `d/`. */
import { setTimeout as sleep } from "node:timers/promises";
import { LIMITS } from "holdfast-protocol";
import { LOCKS_PER_LEASE, TIMED_LEASES } from "../states.js";
import { HOUR_MS, leaseId, scattered, times, type World } from "../world.js";
import type { Options } from "./case.js";

const MOST = LIMITS.keysPerCommand;
const POLL_MS = 50;
const MAX_POLLS = 1_200;

/** The preparation first waits until later log entries have emptied an earlier case's directory. */
const preparing = (create: (world: World) => Promise<unknown>): Options => ({
  async prepare(world) {
    const isEmpty = async () =>
      (await world.call("kv.range", { prefix: "d/", limit: 1 })).records.length === 0;
    for (let polls = 0; !(await isEmpty()); polls++) {
      if (polls === MAX_POLLS) throw new Error("the keys of an earlier case were not deleted");
      await sleep(POLL_MS);
    }
    await create(world);
  },
  oneTransport: true,
});

const acquireAll = (world: World) =>
  world.each("lock.acquire", world.scaled(MOST), n => ({
    name: `d/${scattered(n)}`,
    ttlMs: HOUR_MS,
  }));

/** Held locks, each with a private lease that ends with it. */
export const locksWithOwnLeases = preparing(acquireAll);

/** A directory with such locks below it. Records the number of the directory's lease. */
export const locksInDirectory = preparing(async world => {
  world.numbers = [world.unique()];
  const lease = leaseId(world.number(0));
  await world.call("lease.grant", { lease, ttlMs: HOUR_MS });
  const put = { key: "d/", value: "", lease, directory: true };
  await world.call("kv.txn", { success: [{ put }] });
  await acquireAll(world);
});

/** Held locks on a few leases, which the delete leaves alive. */
export const locksOfSessions = preparing(async world => {
  const leases = times(TIMED_LEASES, () => leaseId(world.unique()));
  const lease = (n: number) => leases[n % TIMED_LEASES] as string;
  await world.each("lease.grant", TIMED_LEASES, n => ({ lease: lease(n), ttlMs: HOUR_MS }));
  await world.each("lock.acquire", world.scaled(TIMED_LEASES * LOCKS_PER_LEASE), n => ({
    name: `d/${scattered(n)}`,
    lease: lease(n),
  }));
});

/** The lock `d/owner`, whose private lease holds the most keys. Records its token. */
export const keysOnPrivateLease = preparing(async world => {
  const grant = await world.call("lock.acquire", { name: "d/owner", ttlMs: HOUR_MS });
  const { token, lease } = grant as { readonly token: number; readonly lease: string };
  const put = (n: number) => ({ key: `d/${scattered(n)}`, value: "", lease });
  await world.each("kv.put", world.scaled(LOCKS_PER_LEASE), put);
  world.numbers = [token];
});

/** The holder and the waiters of one lock, each with a private lease. */
export const longLine = preparing(world => {
  const request = () => ({ name: "d/line", ttlMs: HOUR_MS, waitMs: -1 });
  return world.each("lock.acquire", world.scaled(MOST), request, { waits: true });
});

/** Plain keys, each with a private lease that ends with it. */
export const keysWithOwnLeases = preparing(world =>
  world.each("kv.put", world.scaled(MOST), n => ({
    key: `d/${scattered(n)}`,
    value: "",
    ttlMs: HOUR_MS,
  })),
);
