/** The queue for expensive calls, in front of a coordinator that responds when the test says so. */
import {
  callClassOf,
  OPERATION_NAMES,
  OPERATION_TABLE,
  type OperationName,
} from "holdfast-protocol";
import { describe, expect, onTestFinished, test } from "vitest";
import { API_LIMITS, type ApiLimits } from "../../src/api/limits.js";
import { FairCalls } from "../../src/api/overload/calls.js";
import type { Clock } from "../../src/base/ports.js";
import type { Connection, Outcome } from "../../src/replica/coordinator/index.js";
import { Socket } from "../e2e/harness/socket.js";
import { startNode } from "./node-under-test.js";

const LARGE = "x".repeat(20_000);
const WAITS = OPERATION_NAMES.filter(name => callClassOf(name) === "wait");

/** A node with one slot. Each call has a label, whose first letter names its client. */
function makeNode(limits: Partial<ApiLimits> = {}) {
  let nowMs = 0;
  const timers = new Set<{ atMs: number; run: () => void }>();
  const clock: Clock = {
    monotonicMs: () => nowMs,
    wallMs: () => 0,
    after: (delayMs, run) => {
      const timer = { atMs: nowMs + delayMs, run };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  };
  const position = { revision: 1, term: 1, hasLeader: true };
  const coordinator = {
    position: () => position,
    keysIn: () => Number.POSITIVE_INFINITY,
    workingBytes: (_name: string, { limit = 0 }: { limit?: number }) => 200 * limit,
  };
  const calls = new FairCalls({
    clock,
    coordinator,
    limits: { ...API_LIMITS, maxRunningCalls: 1, ...limits },
  });
  const started = new Map<string, (outcome: Outcome) => void>();
  const rejected: string[] = [];
  const cancelled: string[] = [];
  const connection = {
    call: (_name: string, { key }: { key: string }, _context: object, done: () => void) => {
      started.set(key, done);
      return { cancel: () => cancelled.push(key) };
    },
  } as unknown as Connection;
  const sourceOf = (label: string) => ({ address: label.charAt(0), connection });
  const send = (key: string, name: OperationName, params = {}) =>
    calls.call(sourceOf(key), connection, name, { key, ...params } as never, {}, outcome => {
      if (!outcome.ok) rejected.push(`${key} ${outcome.failure.code}`);
    });
  const block = (ms: number): void => {
    nowMs += ms;
  };
  return {
    calls,
    timers,
    position,
    fail: (key: string, code: "UNAVAILABLE" | "CANCELLED") =>
      started.get(key)?.({ ok: false, failure: { code, message: "" } }),
    rejected,
    cancelled,
    send,
    sourceOf,
    block,
    sendLarge: (...keys: string[]) => keys.map(key => send(key, "kv.put", { value: LARGE })),
    started: () => [...started.keys()].join(" "),
    respond: (key: string) => started.get(key)?.({ ok: true, result: {} } as Outcome),
    advance(ms: number): void {
      block(ms);
      for (const timer of timers) if (timer.atMs <= nowMs && timers.delete(timer)) timer.run();
    },
  };
}

test("no operation that can wait or stream is ever expensive", () => {
  expect(WAITS).toEqual(expect.arrayContaining(["lock.acquire", "queue.claim", "lock.break"]));
  const rows = Object.values(OPERATION_TABLE);
  const lasting = rows.filter(({ kind, wait }) => kind === "stream" || wait !== "prompt");
  expect(new Set(lasting.map(({ cost }) => cost))).toEqual(new Set(["cheap"]));
});

describe("while the adaptive limit is three", () => {
  const put = { put: { key: "k", value: LARGE } };
  const items = [{ value: LARGE }, ...Array.from({ length: 100 }, () => ({ value: "" }))];

  test.each([
    [26, "puts of 20 KB", "kv.put", { value: LARGE }],
    [26, "pushes of 20 KB", "queue.push", { value: LARGE }],
    [26, "transactions with such a put", "kv.txn", { success: [put] }],
    [3, "puts of 200 KB", "kv.put", { value: LARGE.repeat(10) }],
    [3, "pushes of many items", "queue.push", { items }],
    [3, "transactions with many items", "kv.txn", { success: [{ push: { items } }] }],
    [
      3,
      "transactions that delete a range",
      "kv.txn",
      { success: [put, { delete: { prefix: "" } }] },
    ],
  ] as const)("%i %s run at once", (running, _what, name, params) => {
    expect(runningAfter(20, name, params)).toBe(running);
  });

  test("a slow cluster runs only the bytes that it commits in 50 ms", () => {
    expect(runningAfter(3, "kv.put", { value: LARGE })).toBe(7);
  });

  /** Counts the calls that start after the node has committed `megabytes` in the last second. */
  function runningAfter(megabytes: number, name: OperationName, params: object): number {
    const node = makeNode({ maxRunningCalls: 100 });
    node.send("earlier", "kv.put", { value: LARGE.repeat(50 * megabytes) });
    node.respond("earlier");
    for (let n = 0; n < 40; n++) node.send(`a${n}`, name, params);
    return node.started().split(" ").length - 1;
  }
});

describe("a write that is queued only for its order", () => {
  test.each([...WAITS, "kv.put" as const])("takes no slot as %s", name => {
    const node = makeNode();
    node.sendLarge("a1", "a2");
    node.send("a3", name);
    node.respond("a1");
    node.respond("a2");
    node.sendLarge("b1");
    expect(node.started()).toBe("a1 a2 a3 b1");
  });

  test("starts with its predecessor, without a free slot or a turn of its own", () => {
    const node = makeNode();
    node.sendLarge("b1", "a1", "b2");
    node.send("a2", "kv.put");
    node.send("a3", "lock.release");
    node.sendLarge("a4");
    node.send("a5", "queue.ack");
    expect(node.started()).toBe("b1");
    node.respond("b1");
    expect(node.started()).toBe("b1 a1 a2 a3");
    for (const key of ["a2", "a3", "a1"]) node.respond(key);
    expect(node.started()).toBe("b1 a1 a2 a3 b2");
    node.respond("b2");
    node.send("a6", "kv.put");
    expect(node.started()).toBe("b1 a1 a2 a3 b2 a4 a5 a6");
  });

  test("counts towards the queue's memory", () => {
    const node = makeNode({ maxQueuedCallBytes: LARGE.length + 3 * 4_096 });
    node.sendLarge("a1", "a2");
    for (const key of ["a3", "a4", "a5"]) node.send(key, "lock.acquire");
    node.advance(1);
    expect(node.rejected).toEqual(["a5 OVERLOADED"]);
    node.respond("a1");
    expect(node.started()).toBe("a1 a2 a3 a4");
    expect(node.calls.oldestWaitMs.write).toBe(0);
  });

  test("receives an earlier cancellation when it starts", () => {
    const node = makeNode();
    node.sendLarge("a1", "a2");
    node.send("a3", "lock.acquire").cancel();
    node.respond("a1");
    expect(node.cancelled).toEqual(["a3"]);
  });

  test("expires with a predecessor that was sent just before it, and otherwise starts", () => {
    const node = makeNode();
    node.sendLarge("b1", "a1");
    node.advance(5);
    node.send("a2", "queue.ack");
    node.advance(1_000);
    node.send("a3", "lock.release");
    for (let ms = 0; ms < 7_500; ms++) node.advance(1);
    expect([node.started(), node.rejected]).toEqual(["b1 a3", ["a1 OVERLOADED", "a2 OVERLOADED"]]);
  });
});

describe("a queued call", () => {
  test.each([
    ["write", "kv.put", 8_000],
    ["read", "kv.range", 30_000],
  ] as const)("expires as a %s although no slot becomes free", (kind, name, limitMs) => {
    const node = makeNode();
    const send = (key: string) => node.send(key, name, { value: LARGE, prefix: "" });
    send("a1");
    send("a2");
    node.advance(1_000);
    send("b1");
    node.advance(limitMs - 1_001);
    expect(node.rejected).toEqual([]);
    expect(node.calls.oldestWaitMs).toEqual({ read: 0, write: 0, [kind]: limitMs - 1 });
    node.advance(101);
    expect(node.rejected).toEqual(["a2 OVERLOADED"]);
    expect(node.calls.oldestWaitMs[kind]).toBe(limitMs - 900);
    node.advance(1_000);
    expect(node.rejected).toEqual(["a2 OVERLOADED", "b1 OVERLOADED"]);
    expect([node.started(), node.calls.oldestWaitMs[kind]]).toEqual(["a1", 0]);
  });

  test("does not start after its time limit, even if the timer is late", () => {
    const node = makeNode();
    node.sendLarge("a1", "a2");
    node.block(9_000);
    node.respond("a1");
    expect([node.started(), node.rejected]).toEqual(["a1", ["a2 OVERLOADED"]]);
  });

  test.each<[string, (node: ReturnType<typeof makeNode>) => void]>([
    ["has started", node => node.respond("b1")],
    ["has lost its connection", node => node.calls.disconnected(node.sourceOf("a"))],
    ["is discarded at shutdown", node => node.calls.stop()],
  ])("leaves no timer and no age once it %s", (_, leave) => {
    const node = makeNode();
    node.sendLarge("b1", "a1");
    node.send("a2", "lock.acquire");
    node.advance(1_000);
    leave(node);
    expect([node.timers.size, node.calls.oldestWaitMs.write]).toEqual([0, 0]);
  });

  test("shows its age in the metrics, while the node stays healthy", async () => {
    const node = await startNode({ limits: { ...API_LIMITS, maxRunningCalls: 1 } });
    onTestFinished(() => node.stop());
    node.coordinator.scripts["kv.put"] = () => {};
    const age = async (kind: string): Promise<number> => {
      const { text } = await node.ask("GET", "/metrics");
      return Number(text.match(`holdfast_oldest_queued_call_seconds{kind="${kind}"} (.+)`)?.[1]);
    };
    const socket = await Socket.hello(node.url);
    socket.send([1, 2].map(id => ({ id, op: "kv.put", params: { key: "k", value: LARGE } })));
    await expect.poll(() => age("write"), { timeout: 5_000 }).toBeGreaterThan(0.01);
    expect(await age("write")).toBeLessThan(8);
    expect(await age("read")).toBe(0);
    const running = node.coordinator.lastCall;
    expect((await node.ask("GET", "/health")).status).toBe(200);
    node.coordinator.scripts["kv.put"] = call => call.succeed({ key: "k", revision: 3 });
    running.succeed({ key: "k", revision: 2 });
    await socket.answered(2);
    expect(await age("write")).toBe(0);
  });
});

test("only a few long pages of locks are in memory, however high the adaptive limit is", () => {
  const node = makeNode({ maxRunningCalls: 100 });
  for (let n = 0; n < 100; n++) {
    node.send("a", "lock.list");
    node.respond("a");
  }
  for (let n = 0; n < 100; n++) node.send(`b${n}`, "lock.list", { limit: 10_000 });
  expect(node.started()).toBe("a b0 b1 b2 b3 b4 b5 b6 b7");
  node.advance(0);
  for (let n = 0; n < 92; n++) node.respond(`b${n}`);
  expect(node.started()).toMatch(/b99$/);
  expect(node.rejected).toEqual([]);
});

describe("without a leader, a queued listing", () => {
  const LARGE = { limit: 10_000 };
  function withRunningListing() {
    const node = makeNode({ maxRunningCallBytes: 1_000_000 });
    node.position.hasLeader = false;
    node.send("a", "lock.list", LARGE);
    return node;
  }

  test("fails with the running one, and makes room for other reads", () => {
    const node = withRunningListing();
    const keys = Array.from({ length: 5_000 }, (_, n) => `b${n}`);
    for (const key of keys) node.send(key, "lock.list", LARGE);
    node.send("b-other", "lock.list");
    node.fail("a", "UNAVAILABLE");
    for (const _ of keys) node.advance(0);
    expect(node.rejected).toEqual(["a", ...keys].map(key => `${key} UNAVAILABLE`));
    expect(node.started()).toBe("a b-other");
  });

  test.each([
    ["it is small", { limit: 500 }, "UNAVAILABLE", false],
    ["it is serializable", { ...LARGE, consistency: "serializable" }, "UNAVAILABLE", false],
    ["the running one was cancelled", LARGE, "CANCELLED", false],
    ["a leader has been elected", LARGE, "UNAVAILABLE", true],
  ] as const)("runs if %s", (_, params, code, hasLeader) => {
    const node = withRunningListing();
    node.send("b", "lock.list", params);
    node.position.hasLeader = hasLeader;
    node.fail("a", code);
    expect(node.started()).toBe("a b");
  });

  test("runs if it arrived after the failure", () => {
    const node = withRunningListing();
    node.fail("a", "UNAVAILABLE");
    node.send("b", "lock.list", LARGE);
    expect(node.started()).toBe("a b");
  });
});
