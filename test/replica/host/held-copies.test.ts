/** Backups and keyspace hashes give way to a heap that is crowded and growing. */
import { expect, test } from "vitest";
import type { Failure, KeyspaceCopy, StateCopy } from "../../../src/replica/coordinator/index.js";
import { HeldCopies } from "../../../src/replica/host/snapshots/held-copies.js";
import { Cluster } from "../cluster.js";

const HEAP_BYTES = 256 * 1024 * 1024;

function nodeAt(percent: number) {
  const cluster = new Cluster(1, { heapBytes: HEAP_BYTES });
  const { coordinator } = cluster.replicas[0]!;
  const client = cluster.client();
  const value = "v".repeat(500_000);
  for (let n = 0; n < 20; n++) cluster.result(client.call("kv.put", { key: `k${n}`, value }));
  let collections = 0;
  const measure = (usedPercent: number): void => {
    cluster.live[0] = { bytes: (usedPercent / 100) * HEAP_BYTES, collections: ++collections };
    cluster.loop.advance(1_200);
  };
  const awaited = <T>(start: (done: (result: T | Failure) => void) => void): T => {
    const results: (T | Failure)[] = [];
    start(result => results.push(result));
    cluster.loop.runUntil(() => results.length > 0, 1_000);
    return results[0] as T;
  };
  measure(percent);
  return {
    cluster,
    client,
    measure,
    awaited,
    backup: () => awaited<StateCopy>(done => coordinator.copyState(false, done)),
    keyspace: () => awaited<KeyspaceCopy>(done => coordinator.copyKeyspace(null, done)),
    counter: (name: string) => coordinator.status().counters[name],
  };
}

test("copies are aborted without being read, with a warning and a count", () => {
  const { cluster, measure, awaited, backup, keyspace, counter } = nodeAt(75);
  const [state, keys] = [backup(), keyspace()];
  measure(89);
  expect(state.next(10)).toBeInstanceOf(Uint8Array);
  measure(91);
  expect(counter("copies_aborted_total")).toBe(2);
  expect(cluster.warnings).toEqual([
    expect.stringContaining("the backup was aborted because the node's heap is nearly full"),
    expect.stringContaining("the keyspace hash was aborted"),
  ]);
  expect(state.next(10)).toHaveProperty("code", "OVERLOADED");
  expect(awaited(done => keys.next(done))).toHaveProperty("code", "OVERLOADED");
});

test("a full node delivers a backup for as long as its heap hardly grows", () => {
  const { measure, backup } = nodeAt(92);
  const copy = backup();
  measure(93);
  expect(copy.next(10)).toBeInstanceOf(Uint8Array);
  measure(95);
  expect(copy.next(10)).toHaveProperty("code", "OVERLOADED");
});

test("growth counts from the lowest measurement, so earlier garbage does not hide it", () => {
  const { measure, backup } = nodeAt(93);
  const copy = backup();
  measure(80);
  measure(92);
  expect(copy.next(10)).toHaveProperty("code", "OVERLOADED");
});

test("growth between the last measurement and the copy does not abort the copy", () => {
  let live = { bytes: 85, collections: 1 };
  const ports = { heapBytes: 100, stateBytes: () => 1, warn: () => {} };
  const copies = new HeldCopies({ ...ports, liveHeap: () => live, usedHeapBytes: () => 92 });
  const copy = copies.hold("backup", "view");
  copies.tick();
  live = { bytes: 92, collections: 2 };
  copies.tick();
  expect(copy.view).toBe("view");
});

test("data that is deleted during a backup does not lower the limit on the state", () => {
  const { cluster, client, measure, backup, counter } = nodeAt(70);
  const limit = counter("state_max_state_bytes");
  const copy = backup();
  for (let n = 0; n < 10; n++) cluster.result(client.call("kv.delete", { key: `k${n}` }));
  measure(70);
  expect(counter("state_max_state_bytes")).toBe(limit);
  copy.release();
  measure(70);
  expect(counter("state_max_state_bytes")).toBeLessThan(limit!);
  measure(95);
  expect(counter("copies_aborted_total")).toBe(0);
});

test("the heap that a backup uses does not lower the limit on the state", () => {
  const { measure, backup, counter } = nodeAt(70);
  const limit = counter("state_max_state_bytes");
  backup();
  measure(85);
  measure(92);
  expect([counter("state_max_state_bytes"), counter("copies_aborted_total")]).toEqual([limit, 1]);
});

test("growth of the state during a backup is not attributed to the backup", () => {
  let stateBytes = 40;
  const live = { bytes: 50, collections: 1 };
  const ports = { heapBytes: 100, liveHeap: () => live, usedHeapBytes: () => 50, warn: () => {} };
  const copies = new HeldCopies({ ...ports, stateBytes: () => stateBytes });
  copies.hold("backup", "view");
  stateBytes = 44;
  expect([copies.withoutCopies(55), copies.withoutCopies(85)]).toEqual([55, 60]);
});
