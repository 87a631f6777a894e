/**
 * One client's flood and another's request, with a clock and an event loop controlled by the test.
 */
import { beforeEach, describe, expect, test } from "vitest";
import { FairCalls } from "../../src/api/overload/calls.js";
import { costOf } from "../../src/api/overload/cost.js";
import { FairQueue } from "../../src/base/fair-queue.js";
import type { CallContext, Connection, Outcome } from "../../src/replica/coordinator/index.js";
import { ClientShares } from "../../src/transport/fairness/connections.js";
import { FairInput } from "../../src/transport/fairness/input.js";
import { ClientSource } from "../../src/transport/fairness/source.js";

let nowMs = 0;
let timers: { atMs: number; run: () => void }[] = [];
let iterationEnd: (() => void)[] = [];
const clock = {
  monotonicMs: () => nowMs,
  wallMs: () => 0,
  after: (delayMs: number, run: () => void) => {
    const timer = { atMs: nowMs + delayMs, run };
    timers.push(timer);
    return () => {
      timers = timers.filter(one => one !== timer);
    };
  },
};
const endOfTurn = { schedule: (run: () => void) => void iterationEnd.push(run) };
beforeEach(() => {
  nowMs = 0;
  timers = [];
  iterationEnd = [];
});

/** A client's connection that shows whether it is read from. */
class TestSource extends ClientSource {
  paused = false;

  constructor(address: string) {
    const pause = (paused: boolean) => () => {
      this.paused = paused;
    };
    super({ address, connection: {}, readable: { pause: pause(true), resume: pause(false) } });
  }
}
const source = (address: string) => new TestSource(address);

test("a fair queue alternates between addresses, and among the connections of one address", () => {
  const queue = new FairQueue<string>();
  const [a, a2, b] = [source("a"), source("a"), source("b")];
  for (const n of [1, 2, 3]) queue.push(a, `a${n}`);
  for (const n of [1, 2]) queue.push(a2, `A${n}`);
  for (const n of [1, 2]) queue.push(b, `b${n}`);
  const order = Array.from({ length: 7 }, () => queue.take());
  expect(order.join(" ")).toBe("a1 b1 A1 b2 a2 A2 a3");
  expect([queue.size, queue.take(), queue.has(a)]).toEqual([0, undefined, false]);
});

test("a queue that is too full drops the newest item of the address with the most bytes", () => {
  const queue = new FairQueue<string>();
  const [a, b] = [source("a"), source("b")];
  for (const n of [1, 2, 3]) queue.push(a, `a${n}`, 10);
  queue.push(b, "b1", 25);
  expect([queue.takeFromLargest(), queue.takeFromLargest()]).toEqual(["a3", "b1"]);
  expect([queue.size, queue.bytes]).toEqual([2, 20]);
  expect([queue.drop(a), queue.size, queue.bytes, queue.take()]).toEqual([
    ["a1", "a2"],
    0,
    0,
    undefined,
  ]);
});

test("the last eleventh is reserved for clients that have few", () => {
  const shares = new ClientShares(100);
  const takes = (client: string) => {
    let taken = 0;
    while (shares.take(client)) taken += 1;
    return taken;
  };
  expect([takes("a"), takes("b"), takes("c")]).toEqual([91, 9, 0]);
  shares.giveBack("a");
  expect([takes("a"), takes("c"), shares.takenBy("a")]).toEqual([0, 1, 90]);
  for (let n = 0; n < 50; n++) shares.giveBack("a");
  expect(takes("a")).toBe(41);
});

test("a limit that is a tenth above a fleet fits the fleet behind one address", () => {
  for (const fleet of [50, 600, 10_000]) {
    const shares = new ClientShares(fleet + fleet / 10);
    while (shares.take("proxy"));
    expect(shares.takenBy("proxy")).toBe(fleet);
  }
});

test("units that cannot all be set aside stay available", () => {
  const shares = new ClientShares(30);
  expect([shares.setAside(31), shares.take("a"), shares.setAside(29)]).toEqual([false, true, true]);
  expect(shares.take("b")).toBe(false);
});

describe("input", () => {
  const flood = (input: FairInput, from: ClientSource, count: number, costMs: number): number[] => {
    const done: number[] = [];
    for (let i = 0; i < count; i++)
      input.handle(from, () => {
        nowMs += costMs;
        done.push(i);
      });
    return done;
  };
  const iterate = () => {
    for (const run of iterationEnd.splice(0)) run();
  };

  test("of a quiet connection is handled at once during a flood, which is handled gradually", () => {
    const input = new FairInput({ clock, endOfTurn });
    const flooder = source("a");
    const done = flood(input, flooder, 1_000, 0.1);
    expect(nowMs).toBeLessThan(5);
    expect(flooder.paused).toBe(true);
    expect(flood(input, source("a"), 1, 0.1)).toEqual([0]);
    for (let n = 0; done.length < 1_000; n++) {
      expect(n).toBeLessThan(100);
      const beganMs = nowMs;
      iterate();
      expect(nowMs - beganMs).toBeLessThan(12);
      expect(flood(input, source("b"), 1, 0.1)).toEqual([0]);
    }
    expect(done).toEqual(done.toSorted((x, y) => x - y));
    expect(flooder.paused).toBe(false);
  });

  test("of many connections takes no longer in one iteration, and a new address is next", () => {
    const input = new FairInput({ clock, endOfTurn });
    const handled = Array.from({ length: 100 }, () => flood(input, source("a"), 1, 2));
    expect(nowMs).toBeLessThan(20);
    const other = flood(input, source("b"), 1, 0.1);
    iterate();
    expect(other).toEqual([0]);
    while (iterationEnd.length > 0) iterate();
    expect(handled.flat().length).toBe(100);
  });

  describe("that renews a lease", () => {
    function busyInput() {
      const input = new FairInput({ clock, endOfTurn });
      const flooder = source("a");
      flood(input, flooder, 100, 6);
      const order: string[] = [];
      const send = (from: ClientSource, name: string, bytes = 100, tookMs = 0) =>
        input.handleMessage(
          from,
          bytes,
          () => name.startsWith("keep-alive"),
          () => {
            order.push(name);
            nowMs += tookMs;
          },
        );
      return { flooder, order, send };
    }

    test("skips the input of other connections, but not a flood of its own", () => {
      const { flooder, order, send } = busyInput();
      send(flooder, "keep-alive of the flooder");
      send(source("b"), "write");
      send(source("c"), "keep-alive");
      expect(order).toEqual(["keep-alive"]);
    });

    test("takes four small messages of its connection with it, in order", () => {
      const { order, send } = busyInput();
      const holder = source("b");
      for (const name of ["1", "2", "3", "4"]) send(holder, name);
      expect([order, holder.paused]).toEqual([[], false]);
      send(holder, "keep-alive");
      expect(order).toEqual(["1", "2", "3", "4", "keep-alive"]);
    });

    test.each([
      ["five small messages", [100, 100, 100, 100, 100]],
      ["a large message", [1025]],
    ])("waits behind %s of its connection, which is paused", (_, sizes) => {
      const { order, send } = busyInput();
      const holder = source("b");
      for (const bytes of sizes) send(holder, "write", bytes);
      send(holder, "keep-alive");
      expect([order, holder.paused]).toEqual([[], true]);
      while (iterationEnd.length > 0) iterate();
      expect([order.at(-1), holder.paused]).toEqual(["keep-alive", false]);
    });

    test("does not wait for a second turn behind a probe of its connection", () => {
      const { order, send } = busyInput();
      const holder = source("b");
      send(source("b"), "keep-alive that spends the budget", 100, 50);
      send(holder, "keep-alive lane: probe");
      send(holder, "keep-alive");
      send(source("b"), "keep-alive that arrives later");
      while (iterationEnd.length > 0) iterate();
      expect(order.slice(1, 3)).toEqual(["keep-alive lane: probe", "keep-alive"]);
    });

    test("has a time budget too, and the excess goes before other queued input", () => {
      const { order, send } = busyInput();
      for (let n = 0; n < 50; n++) send(source("b"), "write", 100, 5);
      for (let n = 0; n < 100; n++) send(source("b"), "keep-alive", 100, 1);
      const keepAlives = (): number => order.filter(name => name === "keep-alive").length;
      expect(order).toHaveLength(50);
      iterate();
      expect(keepAlives()).toBe(50);
      iterate();
      expect(keepAlives()).toBe(100);
      expect(order.length).toBeLessThan(103);
      while (iterationEnd.length > 0) iterate();
      expect(order).toHaveLength(150);
    });

    test.each([
      { otherMs: 10, share: 50 },
      { otherMs: 60, share: 120 },
      { otherMs: 150, share: 100 },
      { otherMs: 1_000, share: 50 },
    ])("gets $share ms if the rest of an iteration takes $otherMs ms", ({ otherMs, share }) => {
      const { order, send } = busyInput();
      const keepAlives = (): number => order.filter(name => name === "keep-alive").length;
      for (let n = 0; n < 500; n++) send(source("b"), "keep-alive", 100, 1);
      iterate();
      const before = keepAlives();
      nowMs += otherMs;
      iterate();
      expect(keepAlives() - before).toBeGreaterThanOrEqual(share);
      expect(keepAlives() - before).toBeLessThanOrEqual(share + 5);
    });
  });
});

describe("expensive calls", () => {
  /** Like the replica: runs calls one after the other, each for a given time. */
  class OneThread {
    readonly names: string[] = [];
    readonly waiting: ((costMs: number) => void)[] = [];
    readonly most: number[] = [];
    readonly connection = {
      call: (name: string, _: object, { receipt }: CallContext, done: (o: Outcome) => void) => {
        this.names.push(name);
        this.waiting.push(costMs => {
          if (receipt !== undefined) receipt.applyMs = costMs;
          done({ ok: true, result: {} } as Outcome);
        });
        return { cancel: () => {} };
      },
    } as unknown as Connection;

    run(costMs: number): void {
      this.most.push(this.waiting.length);
      nowMs += costMs;
      this.waiting.shift()?.(costMs);
      for (const { run } of timers.splice(0)) run();
    }
  }

  const VALUE = "x".repeat(1_000_000);
  type Ask = (thread: OneThread, calls: FairCalls, from: ClientSource, done: () => void) => void;
  const rangeDelete: Ask = ({ connection }, calls, from, done) =>
    void calls.call(from, connection, "kv.delete", { prefix: "" }, {}, done);
  const put =
    (value: string): Ask =>
    ({ connection }, calls, from, done) =>
      void calls.call(from, connection, "kv.put", { key: "k", value }, {}, done);

  test.each([
    ["range deletes", rangeDelete],
    ["large values", put(VALUE)],
  ])("%s of one client leave the node nearly free for all others", (_, ask) => {
    const thread = new OneThread();
    const calls = new FairCalls({ clock });
    let done = 0;
    for (let i = 0; i < 60; i++) ask(thread, calls, source("a"), () => void done++);
    expect(thread.waiting.length).toBeLessThan(17);
    for (let i = 0; i < 45; i++) thread.run(25);
    expect(Math.max(...thread.most.slice(20))).toBeLessThan(4);
    let isOtherDone = false;
    ask(thread, calls, source("b"), () => {
      isOtherDone = true;
    });
    for (let i = 0; i < 5; i++) thread.run(25);
    expect(isOtherDone).toBe(true);
    while (thread.waiting.length > 0) thread.run(25);
    expect(done).toBe(60);
  });

  test("of the client with the most waiting data are refused when the memory is used up", () => {
    const thread = new OneThread();
    const calls = new FairCalls({ clock });
    const refused: string[] = [];
    const ask = (from: string) =>
      calls.call(source(from), thread.connection, "kv.put", { key: "k", value: VALUE }, {}, out => {
        if (!out.ok) refused.push(`${from} ${out.failure.code}`);
      });
    for (let i = 0; i < 100; i++) ask("a");
    ask("b");
    for (const { run } of timers.splice(0)) run();
    expect(new Set(refused)).toEqual(new Set(["a OVERLOADED"]));
    expect(refused.length).toBeLessThan(40);
  });

  test("that write delay later writes of their connection, but no keep-alive", () => {
    const thread = new OneThread();
    const calls = new FairCalls({ clock });
    const [from, other] = [source("a"), source("a")];
    for (let i = 0; i < 30; i++) put(VALUE)(thread, calls, from, () => {});
    const begun = thread.names.length;
    const call = (name: "kv.delete" | "lease.keepalive" | "kv.get", by: ClientSource) =>
      calls.call(by, thread.connection, name, { key: "k", lease: "1" } as never, {}, () => {});
    call("kv.delete", from);
    call("lease.keepalive", from);
    call("kv.get", from);
    call("kv.delete", other);
    expect(thread.names.slice(begun)).toEqual(["lease.keepalive", "kv.get", "kv.delete"]);
    while (thread.waiting.length > 0) thread.run(1);
    expect(thread.names.length).toBe(34);
    expect(thread.names.at(-1)).toBe("kv.delete");
  });

  test("of a disconnected client are not started, and free their space", () => {
    const thread = new OneThread();
    const calls = new FairCalls({ clock });
    const gone = source("a");
    for (let i = 0; i < 30; i++) rangeDelete(thread, calls, gone, () => {});
    const begun = thread.names.length;
    calls.connectionClosed(gone);
    expect(thread.names.length).toBe(begun);
    rangeDelete(thread, calls, source("b"), () => {});
    expect(thread.names.length).toBe(begun + 1);
  });

  test("are those whose cost grows with the state or with their parameters", () => {
    const put = { put: { key: "a", value: "b" } };
    const newest = { prefix: "u/", sortBy: "modRevision", limit: 1 };
    const isCostly = (...call: Parameters<typeof costOf>) => costOf(...call) !== null;
    expect(costOf("kv.range", newest)).toEqual({ isRead: true, bytes: 0 });
    expect(costOf("kv.txn", { success: [{ range: newest }] })).toEqual({ isRead: true, bytes: 0 });
    expect(costOf("kv.txn", { success: [{ range: newest }, put] })?.isRead).toBe(false);
    const mutex = { success: [{ range: { ...newest, sortBy: "createRevision" } }, put] };
    expect(costOf("kv.txn", mutex, () => 100)).toBe(null);
    expect(costOf("kv.txn", mutex, () => 101)).toEqual({ isRead: false, bytes: 1 });
    expect(costOf("kv.range", { ...newest, revision: 5 }, () => 1)).not.toBe(null);
    expect(costOf("kv.range", { prefix: "u/" }, () => 1)).not.toBe(null);
    for (const name of ["partition.join", "partition.forget"] as const)
      expect(costOf(name, { name: "p" })).toEqual({ isRead: false, bytes: 0 });
    expect(costOf("kv.put", { key: "a", value: VALUE })).toEqual({
      isRead: false,
      bytes: 1e6,
      isOnlyLarge: true,
    });
    expect(isCostly("kv.range", { prefix: "u/" })).toBe(true);
    // etcd's `Unlock` begins with this read.
    expect(isCostly("kv.range", { key: "a" })).toBe(false);
    expect(isCostly("kv.range", { key: "a", toEnd: true })).toBe(true);
    expect(isCostly("kv.get", { key: "a", revision: 5 })).toBe(true);
    expect(isCostly("kv.delete", { prefix: "" })).toBe(true);
    expect(isCostly("kv.delete", { key: "a" })).toBe(false);
    for (const name of ["lock.release", "election.resign"] as const) {
      expect(isCostly(name, { key: "a/1" })).toBe(false);
      expect(isCostly(name, { key: "a/1", toKey: "a/9" })).toBe(true);
    }
    expect(isCostly("kv.range", { prefix: "u/", limit: 10 })).toBe(false);
    expect(isCostly("kv.txn", { compare: [{ key: "a" }], success: [put] })).toBe(false);
    expect(isCostly("kv.put", put.put)).toBe(false);
    expect(costOf("queue.push", { name: "q", items: [{ value: VALUE }, { value: "a" }] })).toEqual({
      isOnlyLarge: true,
      isRead: false,
      bytes: 1e6 + 1,
    });
    expect(isCostly("queue.push", { name: "q", value: "a" })).toBe(false);
    expect(isCostly("queue.purge", { name: "q" })).toBe(true);
    expect(isCostly("queue.purge", { name: "q", ids: [7] })).toBe(false);
    expect(isCostly("queue.items", { name: "q" })).toBe(true);
    for (const name of ["kv.get", "lease.keepalive", "lock.check"] as const)
      expect(isCostly(name, {})).toBe(false);
  });
});

test("a connection is read from again when no reason is left to pause it", () => {
  const one = source("a");
  one.pause("input", true);
  one.pause("responses", true);
  one.pause("input", false);
  expect(one.paused).toBe(true);
  one.pause("responses", false);
  expect(one.paused).toBe(false);
});
