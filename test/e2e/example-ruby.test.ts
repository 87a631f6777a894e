/** Runs the example of the guide for other languages against a real cluster. */
import { execFile } from "node:child_process";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { freePorts } from "./harness/ports.js";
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

const ruby = (ttlMs: number, ...args: string[]): Program =>
  rubyAt(cluster.endpoints, ttlMs, ...args);

function rubyAt(endpoints: readonly string[], ttlMs: number, ...args: string[]): Program {
  const env = { HOLDFAST_ENDPOINTS: endpoints.join(","), TTL_MS: `${ttlMs}` };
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

/** Starts a proxy that uses the nodes in turn, and loses the first response to every write. */
async function lossyProxy(): Promise<{ url: string; writes: Set<string> }> {
  const writes = new Set<string>();
  let count = 0;
  const forward = async (request: IncomingMessage) => {
    const { url = "" } = request;
    const body = await text(request);
    const response = await fetch(cluster.endpoints[count++ % 3] + url, { method: "POST", body });
    const isLost = !url.includes("keepalive") && !writes.has(url);
    if (isLost) writes.add(url);
    return { status: isLost ? 502 : response.status, body: await response.text() };
  };
  const server = createServer((request, response) => {
    forward(request).then(
      ({ status, body }) => response.writeHead(status).end(body),
      () => response.destroy(),
    );
  });
  const [port] = await freePorts(1);
  await new Promise<void>(resolve => server.listen(port, "127.0.0.1", resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${port}`, writes };
}

test("long-lived programs keep one client ID through lost responses and a leader change", async () => {
  const name = "numbered";
  const values = Array.from({ length: 8 }, () => ({ value: "0" }));
  await call("queue/push", { name, items: values });
  const { url, writes } = await lossyProxy();
  // With this TTL, a request that was executed twice would block the lock or an item.
  const worker = rubyAt([url], 600_000, "work", name);
  const holders = [1, 2].map(() => rubyAt([url], 600_000, "repeat", name, "0"));
  const tokens = (one: Program) => one.lines(/^token (\d+) is done/);
  await worker.says(/(is done)/);
  const leader = await cluster.leader();
  await leader.kill();
  const goals = holders.map(one => tokens(one).length + 2);
  await until("more grants", () => holders.every((one, i) => tokens(one).length >= goals[i]!));
  leader.start();
  await cluster.ready();
  await until("an empty queue", async () => {
    const { ready, claimed } = await call("queue/inspect", { name });
    return ready === 0 && claimed === 0;
  });
  const work = [...worker.lines(/^(item \d+) begins/), ...holders.flatMap(tokens)];
  expect(work).toEqual([...new Set(work)]);
  expect(worker.lines(/(is done)/)).toHaveLength(values.length);
  const clients = [...writes].map(path => new URL(path, url).searchParams.get("client"));
  expect(clients).not.toContain(null);
  expect(new Set(clients).size).toBe(3);
});

test("concurrent requests and a forked process use client IDs of their own", async () => {
  const script = `ids = Holdfast::NumberedRequests.new
    ids.with_next { |outer| ids.with_next { |inner| puts outer.query, inner.query } }
    $stdout.flush
    Process.wait(fork { ids.with_next { |id| puts id.query } })
    ids.with_next { |id| puts id.query }`;
  const words = ["-r", `${ROOT}/examples/ruby/holdfast.rb`, "-e", script];
  const { stdout } = await promisify(execFile)(pathOf("ruby"), words);
  const [outer = "", inner, forked, later] = stdout.split("\n");
  expect(new Set([outer, inner, forked]).size).toBe(3);
  expect([inner, forked]).toEqual(Array(2).fill(expect.stringMatching(/&id=1$/)));
  expect(later).toBe(outer.replace("&id=1", "&id=2"));
});

test("a frozen holder loses its lock, and stops when it resumes", async () => {
  const holder = ruby(3_000, "lock", "frozen", "600");
  await holder.says(/(begins)/);
  holder.signal("SIGSTOP");
  expect(await ruby(6_000, "lock", "frozen", "0").exit).toBe(0);
  holder.signal("SIGCONT");
  expect(await holder.exit).toBe(1);
  expect(holder.said).toContain("the lock is lost");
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
