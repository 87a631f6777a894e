/** The queue for expensive writes, in front of a coordinator that responds when the test says so. */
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
import type { CallContext, Connection, Outcome } from "../../src/replica/coordinator/index.js";
import { Socket } from "../e2e/harness/socket.js";
import { startNode } from "./node-under-test.js";

const LARGE = "x".repeat(20_000);
const WAITS = OPERATION_NAMES.filter(name => callClassOf(name) === "wait");

/** A node with room for one large value. Each call has a label, whose first letter names its client. */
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
  };
  const calls = new FairCalls({
    clock,
    coordinator,
    limits: { ...API_LIMITS, maxRunningCallBytes: 1, ...limits },
  });
  const started = new Map<string, (outcome: Outcome) => void>();
  const contexts = new Map<string, CallContext>();
  const rejected: string[] = [];
  const cancelled: string[] = [];
  const connection = {
    call: (_name: string, { key }: { key: string }, context: object, done: () => void) => {
      started.set(key, done);
      contexts.set(key, context);
      return { cancel: () => cancelled.push(key) };
    },
  } as unknown as Connection;
  const sources = new Map([..."abc"].map(address => [address, { address, connection: {} }]));
  const sourceOf = (label: string) => sources.get(label.charAt(0))!;
  const send = (key: string, name: OperationName, params = {}, context = {}) =>
    calls.call(sourceOf(key), connection, name, { key, ...params } as never, context, outcome => {
      if (!outcome.ok) rejected.push(`${key} ${outcome.failure.code}`);
    });
  const block = (ms: number): void => {
    nowMs += ms;
  };
  return {
    calls,
    timers,
    position,
    contexts,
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

describe("a write that is queued only for its order", () => {
  test.each([...WAITS, "kv.put" as const])("needs no window as %s", name => {
    const node = makeNode();
    node.sendLarge("a1", "a2");
    node.send("a3", name);
    node.respond("a1");
    node.respond("a2");
    node.sendLarge("b1");
    expect(node.started()).toBe("a1 a2 a3 b1");
  });

  test("starts with its predecessor, without room in a window or a turn of its own", () => {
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
  test("expires although no running write finishes", () => {
    const node = makeNode();
    const limitMs = 8_000;
    node.sendLarge("a1", "a2");
    node.advance(1_000);
    node.sendLarge("b1");
    node.advance(limitMs - 1_001);
    expect(node.rejected).toEqual([]);
    expect(node.calls.oldestWaitMs).toEqual({ read: 0, write: limitMs - 1 });
    node.advance(101);
    expect(node.rejected).toEqual(["a2 OVERLOADED"]);
    expect(node.calls.oldestWaitMs.write).toBe(limitMs - 900);
    node.advance(1_000);
    expect(node.rejected).toEqual(["a2 OVERLOADED", "b1 OVERLOADED"]);
    expect([node.started(), node.calls.oldestWaitMs.write]).toEqual(["a1", 0]);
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
    const node = await startNode({ limits: { ...API_LIMITS, maxRunningCallBytes: 1 } });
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

test("a write that expires without a leader reports the outage", () => {
  const node = makeNode();
  node.sendLarge("a1", "a2");
  node.position.hasLeader = false;
  node.advance(8_101);
  expect(node.rejected).toEqual(["a2 UNAVAILABLE"]);
});

test("a disconnect lets the writes behind the client's large write start", () => {
  const node = makeNode({ maxRunningCallBytes: 2 * LARGE.length });
  node.sendLarge("a1");
  node.send("b1", "kv.put", { value: LARGE.repeat(2) });
  node.sendLarge("c1");
  node.calls.disconnected(node.sourceOf("b"));
  expect([node.started(), node.rejected]).toEqual(["a1 c1", ["b1 OVERLOADED"]]);
});

test("large values do not hold up another client's range deletes, but their own client's", () => {
  const node = makeNode({ maxRunningCalls: 1 });
  node.sendLarge("a1", "a2");
  for (const key of ["a3", "b1", "b2"]) node.send(key, "kv.delete", { prefix: "" });
  node.respond("b1");
  node.respond("b2");
  expect(node.started()).toBe("a1 b1 b2");
  node.respond("a1");
  expect(node.started()).toBe("a1 b1 b2 a2 a3");
});

test("the lanes take turns for a window that both need", () => {
  const node = makeNode();
  node.send("c1", "kv.delete", { prefix: "" });
  node.send("c2", "kv.delete", { prefix: "" });
  node.send("b0", "kv.delete", { prefix: "" });
  node.sendLarge("a1", "a2", "a3", "b1", "b2");
  for (const key of ["c1", "a1", "a2", "b1", "a3"]) node.respond(key);
  expect(node.started()).toBe("c1 c2 a1 b0 a2 b1 a3 b2");
});

test("a write that needs both windows is not starved by a client that keeps one of them full", () => {
  const node = makeNode({ maxRunningCalls: 1 });
  node.sendLarge("a1");
  for (const key of ["a2", "a3"]) node.send(key, "kv.delete", { prefix: "" });
  node.sendLarge("a4");
  node.send("b", "kv.txn", { success: [{ put: { value: LARGE } }, { delete: { prefix: "" } }] });
  for (const key of ["a2", "a1", "a3"]) node.respond(key);
  expect(node.started()).toBe("a1 a2 a3 b");
});

test("a queue that is full of large values rejects those, and not a range delete", () => {
  const node = makeNode({ maxRunningCalls: 1, maxQueuedCallBytes: 2 * (LARGE.length + 4_096) });
  node.sendLarge("a1", "a2", "a3");
  for (const key of ["b1", "b2"]) node.send(key, "kv.delete", { prefix: "" });
  node.advance(1);
  expect(node.rejected).toEqual(["a3 OVERLOADED"]);
});

test("a closed connection leaves the window, although its writes never respond", () => {
  const node = makeNode();
  node.sendLarge("a1", "b1");
  node.calls.connectionClosed(node.sourceOf("a"));
  expect(node.started()).toBe("a1 b1");
});

describe("a transaction that only reads", () => {
  const sorted = { success: [{ range: { prefix: "", sortBy: "modRevision" } }] };

  test("waits for its connection's earlier writes, and then needs no window", () => {
    const node = makeNode({ maxRunningCalls: 1 });
    node.sendLarge("b1", "a1");
    for (const key of ["a2", "a3"]) node.send(key, "kv.txn", sorted);
    expect(node.started()).toBe("b1");
    node.respond("b1");
    expect(node.started()).toBe("b1 a1 a2 a3");
    expect(node.contexts.get("a2")?.source?.address).toBe("a");
  });

  test("is a heavy write if its Idempotency-Key sends it through the log", () => {
    const node = makeNode({ maxRunningCalls: 1 });
    for (const key of ["a1", "a2"]) node.send(key, "kv.txn", sorted, { idempotencyKey: key });
    expect(node.started()).toBe("a1");
  });
});
