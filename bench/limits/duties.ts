/** The work that a state causes without a request: snapshots, restarts, a new leader, expiries. */
import { combined, type Reading } from "./node.js";
import { LOCKS_PER_LEASE, type StateName } from "./states.js";
import { overWebSocket } from "./transports.js";
import { HOUR_MS, leaseId, times, type World } from "./world.js";

export interface Duty {
  readonly about: string;
  /** The duty is measured in all states if this is absent. */
  readonly state?: StateName;
  /** The duty runs in the built `state`. Otherwise a duty with a `state` fills a new node. */
  readonly inState?: true;
  /** Starting a node is expensive at every scale, so a reduced run uses only these states. */
  readonly whenReduced?: readonly StateName[];
  readonly run: (world: World) => Promise<Reading>;
}

/** Long enough for the periodic work of a leader, such as the diagnosis, to have begun. */
const QUIET_POLLS = 100;
const MAX_BUSY_MS = 3_000;

const untilQuiet = (world: World): Promise<Reading> =>
  world.node.watch(
    ({ busyMs }, idlePolls) =>
      idlePolls >= world.scaled(QUIET_POLLS) || busyMs > world.scaled(MAX_BUSY_MS),
  );

/** Whether any lease exists besides the holder's. */
const hasOtherLeases = async (world: World): Promise<boolean> =>
  (await world.call("lease.list", { limit: 2 })).leases.length > 1;

const download = (path: string) => async (world: World) => {
  const { node } = world;
  await node.read();
  const headers = { authorization: `Bearer ${node.token}` };
  const response = await fetch(`${node.url}${path}`, { headers });
  if (!response.ok) throw new Error(`${path}: HTTP ${response.status}`);
  for await (const _chunk of response.body ?? []);
  return node.read();
};

/** Sends many scrapes at once, each on a connection of its own. */
async function scrapeFlood(world: World): Promise<Reading> {
  const { node } = world;
  const headers = { authorization: `Bearer ${node.token}` };
  const scrape = async (): Promise<void> => {
    const response = await fetch(`${node.url}/metrics`, { headers });
    for await (const _chunk of response.body ?? []);
  };
  await node.read();
  await Promise.all(times(world.scaled(1_000), scrape));
  return node.read();
}

const restart = (signal: "SIGTERM" | "SIGKILL") => async (world: World) => {
  await world.node.stop(signal);
  return combined(await world.node.start(), await untilQuiet(world));
};

/**
 * Lets leases expire at the same moment. A new leader restarts every TTL, so after a restart the
 * leases are due together, however long it took to create them.
 */
const expiry =
  (create: (world: World, ttlMs: number) => Promise<unknown>) => async (world: World) => {
    const { node } = world;
    await node.erase();
    await node.start();
    await create(world, 1_000 + world.scaled(20_000));
    let reading = await restart("SIGTERM")(world);
    while (await hasOtherLeases(world)) reading = combined(reading, await untilQuiet(world));
    return combined(reading, await untilQuiet(world));
  };

/** Waits for the time limit of a lock whose private lease holds the most keys. */
async function timeLimit(world: World): Promise<Reading> {
  const { node } = world;
  await node.erase();
  await node.start();
  const name = "owner";
  await world.call("lock.configure", { name, maxHoldMs: 1_000 + world.scaled(4_000) });
  const { lease } = (await world.call("lock.acquire", { name, ttlMs: HOUR_MS })) as Leased;
  const put = (n: number) => ({ key: `${n}`, value: "", lease });
  await world.each("kv.put", world.scaled(LOCKS_PER_LEASE), put);
  await node.read();
  let reading = await untilQuiet(world);
  while (await hasOtherLeases(world)) reading = combined(reading, await untilQuiet(world));
  return reading;
}

interface Leased {
  readonly lease: string;
}

/** The node spreads the checks of this many polls, which is its limit, over 20 s. */
const LONG_POLLS = 2_000;

/** Starts the most long polls with outdated versions, and waits until all of them are answered. */
async function longPolls(world: World): Promise<Reading> {
  const { node } = world;
  const read = { operation: "lock.list", params: { limit: 100 }, version: "outdated" };
  const poll = { op: "live.next", params: { reads: times(16, () => read) } };
  const amount = { copies: LONG_POLLS, bytes: Number.POSITIVE_INFINITY };
  let [answered, problem] = [0, ""];
  await node.read();
  const sending = await overWebSocket(
    "msgpack",
    node,
    amount,
    () => poll,
    ({ error }) => {
      answered += 1;
      problem ||= error?.message ?? "";
    },
    () => {
      problem ||= "the node closed the connection";
    },
  );
  const reading = await node.watch(() => answered === LONG_POLLS || problem !== "");
  sending.close();
  if (problem !== "") throw new Error(`live.next: ${problem}`);
  return reading;
}

/** The duties run in this order, after the cases of a state. */
export const DUTIES: readonly Duty[] = [
  { about: "metrics", run: download("/metrics") },
  { about: "flood of metrics", run: scrapeFlood, whenReduced: ["small"] },
  { about: "snapshot for a backup", run: download("/v1/backup") },
  { about: "restart from the log, as new leader", run: restart("SIGKILL"), whenReduced: [] },
  {
    about: "restart from a snapshot, as new leader",
    run: restart("SIGTERM"),
    whenReduced: ["small"],
  },
  { about: "most long polls", state: "locks", inState: true, whenReduced: [], run: longPolls },
  {
    about: "time limit of a lock with the most keys on its private lease",
    state: "empty",
    whenReduced: [],
    run: timeLimit,
  },
  {
    about: "expiry of the most leases",
    state: "leases",
    whenReduced: [],
    run: expiry((world, ttlMs) =>
      world.each("lease.grant", world.scaled(250_000), () => ({ ttlMs })),
    ),
  },
  {
    about: "expiry of leases with the most locks",
    state: "timed locks",
    run: expiry(async (world, ttlMs) => {
      await world.each("lease.grant", 10, n => ({ lease: leaseId(n), ttlMs }));
      const leases = times(10, leaseId);
      for (let round = 0; round < world.scaled(150); round++) {
        await world.call("lease.keepalive", { leases });
        await world.each("lock.acquire", 10, n => ({
          names: times(64, at => `${round}/${n}/${at}`),
          lease: leaseId(n),
        }));
      }
    }),
  },
];
