/** The queue of expensive reads: turns, memory and time limits after the barrier. */
import type { OperationName, ParamsOf } from "holdfast-protocol";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { logIndex } from "../../../src/base/ids.js";
import { Ring } from "../../../src/base/ring.js";
import type { ReadSource } from "../../../src/replica/coordinator/index.js";
import { FlushScheduler } from "../../../src/replica/host/turns/flush-scheduler.js";
import type { ClientConnection } from "../../../src/replica/kernel/calls/connection.js";
import { NodeTime } from "../../../src/replica/kernel/clock/time.js";
import { REPLICA_LIMITS, type ReplicaLimits } from "../../../src/replica/kernel/limits.js";
import type { ExpensiveCall } from "../../../src/replica/kernel/reads/expensive-reads.js";
import { Reads } from "../../../src/replica/kernel/reads/reads.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import { Cluster } from "../cluster.js";
import { FakeCluster } from "../fake-log.js";

/** Each read has a label, whose first letter names its client, and takes 25 ms. */
function desk(limits: Partial<ReplicaLimits> = {}) {
  const loop = new VirtualEventLoop();
  const writes = { areProposed: false };
  const turn = new FlushScheduler(loop, () => {
    reads.flush();
    reads.flushLong(writes.areProposed);
  });
  let nowMs = 0;
  const timers = new Set<() => void>();
  const after = (_ms: number, run: () => void) => {
    timers.add(run);
    return () => void timers.delete(run);
  };
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0, after };
  const log = new FakeCluster(loop, 1).logs[0]!;
  const barriers: ((confirmed: boolean) => void)[] = [];
  log.barrier = done => void barriers.push(done);
  const time = new NodeTime(clock);
  const reads = new Reads(log, { ...REPLICA_LIMITS, ...limits }, time, turn, () => false);
  const [ran, failed]: [string[], string[]] = [[], []];
  const calls = new Map<string, ExpensiveCall>();
  const sourceOf = (label: string) => ({ address: label.charAt(0), connection: loop });
  const task = (label: string, expensive: ExpensiveCall | null, then = () => {}) => ({
    isLong: true,
    expensive,
    run: () => {
      ran.push(label);
      nowMs += 25;
      then();
    },
    fail: ({ code }: { code: string }) => void failed.push(`${label} ${code}`),
  });
  const call = (label: string, bytes = 0): ExpensiveCall => {
    const source = sourceOf(label);
    const made = { source, isAbandoned: () => false, workingBytes: () => bytes, reservedBytes: 0 };
    calls.set(label, made);
    return made;
  };
  const respond = (label: string) => reads.expensive.release(calls.get(label)!);
  return {
    loop,
    reads,
    ran,
    failed,
    task,
    call,
    respond,
    sourceOf,
    /** Queues reads that keep their memory until `respond`. */
    send(labels: string, bytes = 0): void {
      for (const label of labels.split(" ")) reads.readOwn(task(label, call(label, bytes)));
    },
    confirm(): void {
      for (const done of barriers.splice(0)) done(true);
    },
    run(): string {
      while (loop.turn()) {}
      return ran.join(" ");
    },
    advance(ms: number): void {
      nowMs += ms;
      reads.tick(nowMs);
    },
    /** Like `advance`, but runs the timers instead of a tick. */
    sleep(ms: number): void {
      nowMs += ms;
      for (const run of [...timers]) run();
    },
    writes,
    log,
    oldestWaitMs: () => reads.expensive.oldestWaitMs(nowMs),
  };
}

const ONE_AT_A_TIME = { maxRunningReadBytes: 1 };
const labels = (client: string, count: number): string =>
  Array.from({ length: count }, (_, n) => `${client}${n}`).join(" ");

test("clients take turns", () => {
  const node = desk();
  node.send("a1 a2 a3 b1 b2 c1");
  expect(node.run()).toBe("a1 b1 c1 a2 b2 a3");
});

test("reads share one barrier, and hold nothing while they wait for it", () => {
  const node = desk(ONE_AT_A_TIME);
  for (const label of labels("a", 1_000).split(" "))
    node.reads.read(node.task(label, node.call(label), () => node.respond(label)));
  node.send("a-local");
  expect([node.run(), node.reads.barriers, node.oldestWaitMs()]).toEqual(["a-local", 1, 0]);
  node.respond("a-local");
  node.confirm();
  node.run();
  // Their 25 s of work exceed the time limit of the barrier, but not that of the queue.
  expect([node.ran.length, node.failed]).toEqual([1_001, []]);
});

test("a running read gives its memory back while it waits for another barrier", () => {
  const node = desk(ONE_AT_A_TIME);
  const call = node.call("a1");
  node.reads.readOwn(node.task("a1", call, () => node.reads.read(node.task("a1-again", call))));
  node.send("b1");
  expect(node.run()).toBe("a1 b1");
  node.confirm();
  expect(node.run()).toBe("a1 b1");
  node.respond("b1");
  expect(node.run()).toBe("a1 b1 a1-again");
});

test.each([
  [102, 0],
  [8, 2_000_000],
  [1, 20_000_000],
])("%i reads that keep %i bytes each are in memory together", (count, bytes) => {
  const node = desk();
  node.send(labels("a", 200), bytes);
  expect(node.run()).toBe(labels("a", count));
  node.respond("a0");
  expect(node.run()).toBe(labels("a", count + 1));
});

test("only a few listings advance together, so that one soon finishes", () => {
  const node = desk();
  for (const label of labels("a", 50).split(" ")) {
    const call = node.call(label);
    const step = (left: number): void =>
      node.reads.readOwn(
        node.task(label, call, () => (left === 0 ? node.respond(label) : step(left - 1))),
      );
    step(20);
  }
  node.run();
  expect(new Set(node.ran.slice(0, node.ran.lastIndexOf("a0"))).size).toBe(4);
  expect([node.ran.length, node.failed]).toEqual([50 * 21, []]);
});

test("expensive reads and other long reads alternate", () => {
  const node = desk();
  node.send("a1 a2 a3");
  for (const label of ["x", "y", "z"]) node.reads.readOwn(node.task(label, null));
  expect(node.run()).toBe("a1 x a2 y a3 z");
});

test.each(["proposed", "unapplied"])("%s writes get a gap as long as the last read", kind => {
  const node = desk();
  const status = node.log.status();
  if (kind === "proposed") node.writes.areProposed = true;
  else node.log.status = () => ({ ...status, lastIndex: logIndex(status.appliedIndex + 1) });
  node.send("a1 a2");
  expect(node.run()).toBe("a1");
  node.sleep(24);
  expect(node.run()).toBe("a1");
  node.sleep(1);
  expect(node.run()).toBe("a1 a2");
});

test("a read expires after 30 s in the queue", () => {
  const node = desk(ONE_AT_A_TIME);
  node.send("a1 a2");
  node.run();
  node.advance(30_000 - 25);
  expect([node.failed, node.oldestWaitMs(), node.reads.isIdle]).toEqual([[], 30_000, false]);
  node.advance(1);
  expect([node.failed, node.oldestWaitMs(), node.reads.isIdle]).toEqual([
    ["a2 OVERLOADED"],
    0,
    true,
  ]);
});

test("a full queue rejects the newest read of the client with the most", () => {
  const node = desk({ maxQueuedReads: 3 });
  node.send("a1 a2 a3 b1");
  expect([node.run(), node.failed]).toEqual(["a1 b1 a2", ["a3 OVERLOADED"]]);
});

test("a disconnect cancels the client's queued reads, and a stop fails the rest", () => {
  const node = desk();
  node.send("a1 b1 a2");
  node.reads.expensive.disconnected(node.sourceOf("a"));
  node.reads.stop();
  expect([node.run(), node.failed]).toEqual([
    "",
    ["a1 CANCELLED", "a2 CANCELLED", "b1 SHUTTING_DOWN"],
  ]);
});

describe("on a replica with room for one read", () => {
  function replica() {
    const s = new Cluster(3, ONE_AT_A_TIME);
    const account = { isGone: false, charge() {} };
    const from = (address: string): ReadSource => ({ address, connection: s, account });
    const send = <Name extends OperationName>(
      name: Name,
      params: ParamsOf<Name>,
      by = s.client(2),
    ) => by.call(name, params, { source: from("a") });
    const expectRoom = () => s.result(send("kv.range", { prefix: "" }));
    const oldestWaitMs = () => s.replicas[1]!.coordinator.expensiveReads?.oldestWaitMs();
    /** Occupies the room with a listing that waits for the leader's report, until it is called. */
    const occupy = (): (() => void) => {
      s.result(s.client().call("lock.acquire", { name: "l", ttlMs: 60_000 }));
      const unanswered: ((reply: null) => void)[] = [];
      const hang = vi
        .spyOn(s.log(2), "request")
        .mockImplementation((_node, _request, done) => void unanswered.push(done));
      onTestFinished(() => hang.mockRestore());
      send("lock.list", {});
      s.loop.settle();
      return () => {
        hang.mockRestore();
        for (const timeOut of unanswered) timeOut(null);
      };
    };
    return { s, send, account, expectRoom, occupy, oldestWaitMs };
  }

  test.each([
    ["kv.range", { prefix: "" }],
    ["kv.range", { prefix: "", countOnly: true }],
    ["kv.get", { key: "k", revision: 1 }],
    ["kv.txn", { success: [{ range: { prefix: "" } }] }],
    ["lease.list", {}],
    ["queue.groups", { name: "q" }],
    ["queue.list", { workers: true }],
    ["diagnosis.explain", { name: "l" }],
    ["job.request", { job: "j", fromMs: 0 }],
  ] as const)("%s %j waits for its turn, and then frees the room", (name, params) => {
    const { s, send, expectRoom, occupy, oldestWaitMs } = replica();
    // The survey needs a report from the leader too.
    s.result(s.client(2).call("diagnosis.list", {}));
    const leave = occupy();
    const asked = send(name, params as never, s.numbered(2));
    s.loop.advance(100);
    expect([asked.outcome, oldestWaitMs()]).toEqual([null, 100]);
    leave();
    expect(s.code(asked)).toMatch(/^(ok|NO_SUCH_\w+|HISTORY_GONE)$/);
    expectRoom();
  });

  test("a listing that is cancelled in the queue takes no room", () => {
    const { s, send, expectRoom, occupy } = replica();
    const leave = occupy();
    const asked = send("queue.groups", { name: "q" });
    s.loop.settle();
    asked.call.cancel();
    expect(s.code(asked)).toBe("CANCELLED");
    leave();
    expectRoom();
  });

  test("a read that waits for its connection's backlog frees the room when the client leaves", () => {
    const { s, send, expectRoom } = replica();
    const client = s.client(2);
    const connection = client.connection as ClientConnection;
    connection.backlog = new Ring();
    for (let n = 0; n < 32; n++) connection.backlog.push({ deliver() {} });
    send("kv.range", { prefix: "" }, client);
    s.loop.settle();
    connection.close(false);
    connection.backlog = null;
    connection.caughtUp();
    expectRoom();
  });

  test("a forwarded write counts as a write in flight", () => {
    const { s } = replica();
    const flushLong = vi.spyOn(Reads.prototype, "flushLong");
    onTestFinished(() => flushLong.mockRestore());
    s.result(s.client(2).call("kv.range", { prefix: "" }));
    expect(flushLong).not.toHaveBeenCalledWith(true);
    s.result(s.client(2).call("kv.put", { key: "k", value: "" }));
    expect(flushLong).toHaveBeenCalledWith(true);
  });

  test("a read is not queued if its client left during the barrier, unlike job.request", () => {
    const { s, send, account, occupy } = replica();
    const leave = occupy();
    const read = send("kv.range", { prefix: "" });
    const write = send("job.request", { job: "j", fromMs: 0 });
    account.isGone = true;
    expect(s.code(read)).toBe("CANCELLED");
    leave();
    expect(s.code(write)).toBe("NO_SUCH_JOB");
  });

  test("without a leader, all listings fail together and a local read passes them", () => {
    const { s, send } = replica();
    s.logs.isolate(s.log(2));
    const listings = Array.from({ length: 100 }, () => send("lock.list", { limit: 10_000 }));
    s.result(send("kv.range", { prefix: "", consistency: "serializable" }));
    s.loop.advance(5_100);
    expect(listings.map(one => s.code(one))).toEqual(listings.map(() => "UNAVAILABLE"));
  });
});

test("a write reports the time of its own command, even if its condition failed", () => {
  const s = new Cluster(1);
  let spentMs = 0;
  const now = s.loop.monotonicMs.bind(s.loop);
  s.loop.monotonicMs = () => now() + spentMs;
  const leases = s.machines[0]!.state.leases as { get(id: string): unknown };
  const get = leases.get.bind(leases);
  const costs: Record<string, number> = { "1": 3, "2": 1 };
  leases.get = id => {
    spentMs += costs[id] ?? 0;
    costs[id] = 0;
    return get(id);
  };
  const client = s.numbered();
  const puts = ["1", "2"].map(lease => {
    const receipt = { applyMs: null };
    return { receipt, put: client.call("kv.put", { key: "k", value: "", lease }, { receipt }) };
  });
  expect(puts.map(({ put, receipt }) => [s.code(put), receipt.applyMs])).toEqual([
    ["NO_SUCH_LEASE", 3],
    ["NO_SUCH_LEASE", 1],
  ]);
});
