/** The client's log, and the ambient context of its callbacks. */
import { AsyncLocalStorage } from "node:async_hooks";
import { afterEach, beforeEach, expect, test } from "vitest";
import { startTestCluster, type TestCluster } from "../../src/testing/index.js";
import { Cluster, watchFate } from "./cluster.js";

const request = new AsyncLocalStorage<string>();
let cluster: TestCluster;
let lines: string[];
const logger = { warn: (message: string) => lines.push(`${request.getStore()} ${message}`) };

beforeEach(async () => {
  lines = [];
  cluster = await startTestCluster({ nodes: 1 });
});
afterEach(() => cluster.close());

test("each loss is logged and signalled in the context of its acquisition", async () => {
  const hf = cluster.connect({ logger });
  await hf.queue("q").push(1);
  const held = await request.run("A", () => hf.lock("a").acquire());
  const items = await request.run("B", () => hf.queue("q").claim());
  const seen = [held, ...items, hf].map(
    ({ signal }) =>
      new Promise(resolve => signal.addEventListener("abort", () => resolve(request.getStore()))),
  );
  cluster.loseKeepAlives(hf, true);
  await request.run("C", () => cluster.advance(20_000));
  expect(await Promise.all(seen)).toEqual(["A", "B", undefined]);
  expect(lines.filter(line => line.includes(": lost ")).sort()).toEqual([
    expect.stringMatching(/^A holdfast: lost a \(token \d+\): no keep-alive/),
    expect.stringMatching(/^B holdfast: lost item \d+ of queue q: no keep-alive/),
  ]);
});

test("closing logs no loss, and neither does a quiet client", async () => {
  const [hf, quiet] = [cluster.connect({ logger }), cluster.connect({ logger, quiet: true })];
  const session = hf.session();
  await Promise.all([session.lock("a").acquire(), hf.lock("b").acquire(), hf.queue("q").push(1)]);
  await hf.queue("q").claim();
  const { token, signal } = await quiet.lock("c").acquire();
  await hf.lock("c").break({ token, reason: "test", force: true });
  await cluster.until(session.close().then(() => hf.close()));
  expect([signal.aborted, lines]).toEqual([true, []]);
});

test("callbacks run in the context that registered them", async () => {
  const seen: Record<string, unknown> = {};
  const note = (name: string) => () => {
    seen[name] = request.getStore();
  };
  const [hf, other] = [cluster.connect(), cluster.connect()];
  request.run("state", () => hf.onState(note("state")));
  const held = await request.run("signal", () => hf.lock("a").acquire());
  held.yieldSignal.addEventListener("abort", note("signal"));
  request.run("yield", () => held.onYieldAsked(note("yield")));
  const map = await hf.kv.live({ prefix: "m/" });
  request.run("change", () => map.onChange(note("change")));
  const next = request.run("wait", () => other.lock("a").acquire({ onWaiting: note("wait") }));
  await other.lock("a").askToYield();
  await other.kv.put("m/1", "");
  await cluster.advance(2_000);
  await held.release();
  await next;
  for (const name of ["state", "signal", "yield", "change", "wait"]) expect(seen[name]).toBe(name);
});

test("each handler starts in the worker's context", async () => {
  const queue = cluster.connect().queue("q");
  await queue.pushAll([{ value: 1 }, { value: 2 }]);
  const seen: unknown[] = [];
  const handle = (): void => {
    seen.push(request.getStore());
    request.enterWith("item");
  };
  await request.run("worker", () => queue.work(handle, { untilEmpty: true, concurrency: 2 }));
  expect(seen).toEqual(["worker", "worker"]);
});

test("an outage is logged once, and so is its end", async () => {
  const scripted = new Cluster();
  scripted.node.isDown = true;
  watchFate(scripted.connect({ logger }).ready({ timeoutMs: 60_000 }));
  await scripted.advance(20_000);
  scripted.node.isDown = false;
  await scripted.advance(10_000);
  await scripted.close();
  expect(lines).toEqual([
    expect.stringMatching(/no node can be reached: .*refused/),
    expect.stringContaining("connected again"),
  ]);
});

test("a logger without a warn method is rejected", () => {
  expect(() => cluster.connect({ logger: {} as never })).toThrow("logger must be");
});

test.for([
  { response: "none", quiet: false, warnings: 1 },
  { response: "none", quiet: true, warnings: 0 },
  { response: "NO_SUCH_LEASE", quiet: false, warnings: 0 },
] as const)(
  "closing logs $warnings warnings if the revocation's response is $response and quiet is $quiet",
  async ({ response, quiet, warnings }) => {
    const scripted = new Cluster();
    scripted.scripts["lease.revoke"] = revoke => {
      if (response !== "none") revoke.fail(response);
    };
    const hf = scripted.connect({ logger, quiet });
    const closed = watchFate(
      hf
        .lock("a")
        .acquire()
        .then(() => hf.close()),
    );
    await scripted.settle();
    await scripted.advance(2000);
    expect(closed).toHaveProperty("value");
    expect(lines.filter(line => line.includes("was not confirmed"))).toHaveLength(warnings);
    await scripted.close();
  },
);

test("closing logs no unconfirmed release for a lease that was reported as lost", async () => {
  const scripted = new Cluster();
  scripted.scripts["lease.revoke"] = () => {};
  scripted.scripts["lease.keepalive"] = () => {};
  const hf = scripted.connect({ logger });
  void hf.lock("a").acquire();
  await scripted.settle();
  await scripted.advance(12_000);
  const closed = watchFate(hf.close());
  await scripted.advance(2000);
  expect(closed).toHaveProperty("value");
  expect(lines.join()).toContain("lost a");
  expect(lines.join()).not.toContain("was not confirmed");
  await scripted.close();
});

test("closing waits for the revocation of a session that is already closing", async () => {
  const scripted = new Cluster();
  let confirm = (): void => {};
  scripted.scripts["lease.revoke"] = revoke => {
    confirm = () => revoke.ok({});
  };
  const hf = scripted.connect({ logger });
  const session = hf.session();
  void session.lock("a").acquire();
  await scripted.settle();
  void session.close();
  const closed = watchFate(hf.close());
  await scripted.advance(1000);
  expect(closed).not.toHaveProperty("value");
  confirm();
  await scripted.settle();
  expect(closed).toHaveProperty("value");
  expect(lines).toEqual([]);
  await scripted.close();
});
