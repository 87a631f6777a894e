/**
 * Nodes die by SIGKILL under 64 workers that share 8 locks: the leader alone, and all three at
 * once. The clients' results are compared with what is there afterwards.
 */
import { type Client, connect, type Held } from "holdfast-client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";
import { PATIENT, Workers } from "./harness/workers.js";

const WAITERS = 9;

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start();
});
afterAll(() => cluster.close());

const workersOf = (run: string): Workers =>
  new Workers({ endpoints: cluster.endpoints, clients: 8, workersPerClient: 8, locks: 8, run });

/** Waits for `count` more grants than now. */
function moreTenures(workers: Workers, count: number): Promise<boolean> {
  const goal = workers.holds.count + count;
  return until(`${count} more tenures`, () => workers.holds.count >= goal, 60_000);
}

/** Calls `die` while requests are under way and answered all the time. */
async function atFullSpeed<T>(workers: Workers, die: () => Promise<T>): Promise<T> {
  const { heldMs } = workers;
  workers.heldMs = 0;
  await moreTenures(workers, 100);
  const result = await die();
  workers.heldMs = heldMs;
  return result;
}

/** Checks everything that must be true after a run, whichever nodes died. */
async function judge(workers: Workers): Promise<void> {
  expect(workers.failures).toEqual([]);
  expect(workers.lost).toEqual([]);
  expect(workers.holds.contradictions()).toEqual([]);
  expect(workers.acknowledged.missingFrom(await workers.stored())).toEqual([]);
  expect(workers.fenced.map(register => register.lostUpdates)).toEqual(Array(8).fill(0));
  const unfenced = workers.unfenced.reduce((sum, register) => sum + register.lostUpdates, 0);
  const tenures = workers.holds.count;
  console.log(`${tenures} tenures; an unfenced register would have lost ${unfenced} updates`);
}

describe("the leader killed under 64 workers", () => {
  test("no acknowledged write is lost, no two holders overlap, tokens increase", async () => {
    const workers = workersOf("leader");
    workers.start();
    for (let kill = 1; kill <= 2; kill++) {
      const leader = await cluster.leader();
      await atFullSpeed(workers, () => leader.kill());
      const atMs = performance.now();
      await moreTenures(workers, 50);
      const gapMs = workers.acknowledged.longestGapMs(atMs);
      console.log(`leader ${leader.name} killed: ${gapMs.toFixed(0)} ms without service`);
      leader.start();
      await cluster.ready();
      await moreTenures(workers, 50);
    }
    await workers.stop();
    await judge(workers);
  });
});

describe("all three killed at once under load", () => {
  async function killAll(): Promise<void> {
    await Promise.all(cluster.nodes.map(node => node.kill()));
    for (const node of cluster.nodes) node.start();
  }

  test("everything acknowledged is there after a restart", async () => {
    const workers = workersOf("all");
    workers.start();
    await atFullSpeed(workers, killAll);
    const atMs = performance.now();
    await moreTenures(workers, 100);
    const gapMs = workers.acknowledged.longestGapMs(atMs);
    console.log(`all killed and started again: ${gapMs.toFixed(0)} ms without service`);
    await workers.stop();
    await judge(workers);
  });

  interface Line {
    readonly lease: string;
    /** The waiters that were granted, by their places. */
    readonly order: readonly number[];
    readonly waits: readonly Promise<void>[];
  }

  test("leases still expire, and waiters are granted in their old order", async () => {
    const clients = cluster.endpoints.map(endpoint =>
      connect([endpoint, ...cluster.endpoints], PATIENT),
    );
    const [first] = clients as [Client, ...Client[]];
    let line: Line | null = null;
    for (let ttlMs = 2_000; line === null; ttlMs *= 2) line = await lineUp(clients, ttlMs);
    await killAll();
    await cluster.ready();
    await Promise.all(line.waits);
    expect(line.order).toEqual(Array.from({ length: WAITERS }, (_, i) => i));
    const ended = await first.leases.get(line.lease);
    expect(ended.ended).toEqual({ reason: "expired" });
    await Promise.all(clients.map(client => client.close()));
  });

  /**
   * A holder whose lease nobody renews, and waiters on all clients, each queued before the next one
   * comes. Null: the lease ended before, as it may on a busy machine.
   */
  async function lineUp(clients: readonly Client[], ttlMs: number): Promise<Line | null> {
    const name = `all/line-${ttlMs}`;
    const [first] = clients as [Client, ...Client[]];
    const { lease } = await first.leases.grant({ ttlMs });
    await first.call("lock.acquire", { name, lease, waitMs: 0 });
    const order: number[] = [];
    const waits: Promise<void>[] = [];
    for (let i = 0; i < WAITERS; i++) {
      const client = clients[i % clients.length] as Client;
      const take = (held: Held): void => {
        order.push(i);
        held.assertHeld();
      };
      waits.push(client.lock(name).run(take));
      const came = await until(`waiter ${i} in line`, async () => {
        if ((await client.lock(name).inspect()).waiterCount === i + 1) return "in time";
        return (await first.leases.get(lease)).ended && "too late";
      });
      if (came === "in time") continue;
      await Promise.all(waits);
      return null;
    }
    return { lease, order, waits };
  }
});
