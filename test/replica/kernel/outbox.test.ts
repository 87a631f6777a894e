import { describe, expect, it, vi } from "vitest";
import { Outbox, type Recipient } from "../../../src/replica/kernel/calls/outbox.js";
import { NodeTime } from "../../../src/replica/kernel/clock/time.js";
import { Client, Cluster } from "../cluster.js";

/** An outbox in which each delivery takes one millisecond. */
function setUp() {
  let nowMs = 0;
  const delivered: string[] = [];
  const time = new NodeTime({ monotonicMs: () => nowMs, wallMs: () => 0, after: () => () => {} });
  const schedule = vi.fn();
  const outbox = new Outbox({ schedule }, time);
  const recipient = (name: string): Recipient => ({
    backlog: null,
    caughtUp: () => delivered.push(`${name} caught up`),
  });
  const post = (to: Recipient, text: string, tookMs = 1, laterMs = 0): void =>
    outbox.post({
      recipient: to,
      laterMs,
      deliver() {
        nowMs += tookMs;
        delivered.push(text);
      },
    });
  const flush = (method: "flush" | "flushNew" | "flushAll" = "flush"): string[] => {
    schedule.mockClear();
    outbox[method]();
    return delivered.splice(0);
  };
  return { recipient, post, flush, schedule };
}

const numbers = (length: number): string[] => Array.from({ length }, (_, n) => `${n}`);

describe("the outbox", () => {
  it("spreads slow deliveries over iterations, and keeps the order of each recipient", () => {
    const { recipient, post, flush } = setUp();
    const busy = recipient("busy");
    for (const text of numbers(100)) post(busy, text);
    const first = flush();
    post(busy, "100");
    const slices = [first, ...numbers(20).map(() => flush())];
    expect(Math.max(...slices.map(slice => slice.length))).toBeLessThanOrEqual(16);
    expect(slices.flat()).toEqual([...numbers(101), "busy caught up"]);
  });

  it("delivers a new item before the backlog of another recipient", () => {
    const { recipient, post, flush } = setUp();
    const busy = recipient("busy");
    for (const text of numbers(100)) post(busy, text);
    flush();
    for (const text of numbers(100)) post(busy, text);
    post(recipient("quiet"), "renewed");
    expect(flush()[0]).toBe("renewed");
  });

  it("starves no backlog, and schedules flushes until the backlog is delivered", () => {
    const { recipient, post, flush, schedule } = setUp();
    const busy = recipient("busy");
    for (const text of numbers(3)) post(busy, text, 30);
    expect(flush("flushNew")).toEqual(["0"]);
    expect(schedule).toHaveBeenCalled();
    post(recipient("new"), "slow", 30);
    expect(flush()).toEqual(["slow", "1"]);
    expect(schedule).toHaveBeenCalled();
    expect(flush()).toEqual(["2", "busy caught up"]);
    expect(schedule).not.toHaveBeenCalled();
  });

  it("counts the time that a recipient needs after the delivery", () => {
    const { recipient, post, flush } = setUp();
    const busy = recipient("busy");
    for (const text of numbers(100)) post(busy, text, 0, 4);
    expect(flush()).toEqual(numbers(4));
  });

  it("delivers everything at once for a node that is stopping", () => {
    const { recipient, post, flush } = setUp();
    const busy = recipient("busy");
    for (const text of numbers(100)) post(busy, text);
    const all = [...flush(), ...flush("flushAll")];
    expect(all).toEqual([...numbers(100), "busy caught up"]);
  });
});

describe("the response to a write", () => {
  it("costs no event-loop iteration after the one that applies the entry", () => {
    const s = new Cluster(1);
    const client = s.client();
    s.result(client.call("kv.put", { key: "k", value: "first" }));
    s.loop.settle();
    const put = client.call("kv.put", { key: "k", value: "second" });
    const schedule = vi.spyOn(s.loop, "schedule");
    s.result(put);
    expect(schedule).not.toHaveBeenCalled();
  });

  it("does not keep the next response waiting for the log", () => {
    const s = new Cluster(1);
    const client = s.client();
    s.result(client.call("kv.put", { key: "k", value: "v" }));
    s.loop.settle();
    const invalid = client.call("kv.delete", {});
    s.loop.turn();
    expect(invalid.outcome?.ok).toBe(false);
  });
});

describe("a connection that many callers share", () => {
  it("gets large responses a few at a time, with small responses ahead and further reads behind them", () => {
    const s = new Cluster(1);
    const shared = new Client(s.replicas[0]!, false);
    s.result(shared.call("kv.put", { key: "large", value: "v".repeat(1_000_000) }));
    const get = () => shared.call("kv.get", { key: "large", consistency: "serializable" });
    const reads = numbers(500).map(get);
    const answered = (): number => reads.filter(({ outcome }) => outcome !== null).length;
    s.loop.turn();
    expect(answered()).toBeLessThan(20);
    const late = shared.call("kv.get", { key: "small", consistency: "serializable" });
    const invalid = shared.call("kv.delete", {});
    s.loop.turn();
    expect([late.outcome, invalid.outcome?.ok]).toEqual([null, false]);
    expect(answered()).toBeLessThan(40);
    expect(s.code(late)).toBe("NO_SUCH_KEY");
    expect(answered()).toBe(500);
  });
});
