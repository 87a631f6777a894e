/** Runs the example of the guide for other languages against a real cluster. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";
import { Program } from "./harness/program.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
/** The programs use `first` until it fails, and the test uses `last`. */
let first: Node;
let last: Node;
let programs: Program[] = [];

beforeAll(async () => {
  cluster = await Cluster.start();
  [first, , last] = cluster.nodes as [Node, Node, Node];
});
afterEach(async () => {
  await Promise.all(programs.map(program => program.kill()));
  programs = [];
});
afterAll(() => cluster.close());

function ruby(ttlMs: number, ...args: string[]): Program {
  const env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join(","), TTL_MS: `${ttlMs}` };
  const program = new Program("examples/ruby/holdfast.rb", args, env);
  programs.push(program);
  return program;
}

const call = async (path: string, params: object) => (await last.post(`/v1/${path}`, params)).body;

const untilWaiters = (name: string, count: number) =>
  until("the waiters", async () => (await call("lock/inspect", { name })).waiterCount === count);

test("a holder, a waiter and a worker continue when their node is killed", async () => {
  // The work takes longer than the TTL, so it needs keep-alives on another node.
  await call("queue/push", { name: "slow", value: "7" });
  const [holder, worker] = [ruby(6_000, "lock", "shared", "7"), ruby(6_000, "work", "slow")];
  const token = Number(await holder.says(/token (\d+) begins/));
  const waiter = ruby(6_000, "lock", "shared", "0");
  await Promise.all([untilWaiters("shared", 1), worker.says(/(begins)/)]);
  await first.kill();
  expect(Number(await waiter.says(/token (\d+) begins/))).toBeGreaterThan(token);
  expect(holder.said).toContain("is done");
  expect([await holder.exit, await waiter.exit]).toEqual([0, 0]);
  await until(
    "the acknowledgement",
    async () => (await call("queue/inspect", { name: "slow" })).claimed === 0,
  );
  expect(worker.lines(/^item \d+ (.*)/)).toEqual(["begins", "is done"]);
  first.start();
  await cluster.ready();
});

test("a stopped waiter leaves the queue, and a stopped holder releases its lock", async () => {
  const name = "stopped";
  const holder = ruby(600_000, "lock", name, "600");
  await holder.says(/(begins)/);
  const waiter = ruby(600_000, "lock", name, "0");
  await waiter.says(/(waiting)/);
  await waiter.stop();
  await holder.stop();
  expect(await call("lock/inspect", { name })).toMatchObject({ holders: [], waiters: [] });
});

test("a worker fails an item with its error, and returns an item when it is stopped", async () => {
  const name = "mixed";
  await call("queue/configure", { name, maxAttempts: 1 });
  await call("queue/push", { name, items: [{ value: "no number" }, { value: "600" }] });
  const worker = ruby(600_000, "work", name);
  await worker.says(/failed.*\n.*(begins)/);
  await worker.stop();
  expect(await call("queue/inspect", { name })).toMatchObject({ dead: 1, ready: 1, claimed: 0 });
});

test("a holder stops after a revocation, and before a break or a time limit", async () => {
  await call("lock/configure", { name: "limited", maxHoldMs: 3_000 });
  const holders = ["revoked", "broken", "limited"].map(name => ruby(6_000, "lock", name, "600"));
  for (const holder of holders.slice(0, 2)) await holder.says(/(begins)/);
  const holderOf = async (name: string) =>
    ((await call("lock/inspect", { name })).holders as { key: string; lease: string }[])[0];
  await call("lease/revoke", { lease: (await holderOf("revoked"))?.lease });
  await call("lock/break", { key: (await holderOf("broken"))?.key });
  const reasons = await Promise.all(holders.map(one => one.says(/lost: (LEASE_ENDED|its dead)/)));
  expect(reasons).toEqual(["LEASE_ENDED", "its dead", "its dead"]);
});

test("a holder that reaches no node stops by its own clock", async () => {
  const holder = ruby(3_000, "lock", "cut-off", "600");
  await holder.says(/(begins)/);
  for (const node of cluster.nodes) node.signal("SIGSTOP");
  try {
    await holder.says(/(lost: the lease was not renewed in time)/);
  } finally {
    for (const node of cluster.nodes) node.signal("SIGCONT");
  }
});
