/**
 * What a put, a lock cycle and a hand-over cost a cluster of three: log entries, writes to disks,
 * and messages between nodes and to clients. The clock of the test cluster stands still meanwhile,
 * so there are no heartbeats, and all numbers are exact.
 */
import { join } from "node:path";
import type { Client } from "holdfast-client";
import { expect, onTestFinished, test, vi } from "vitest";
import type { TestCluster } from "../../src/testing/index.js";
import { MemoryConnection } from "../../src/testing/memory-connection.js";
import { MemoryDisk } from "../../src/testing/memory-disk.js";
import { begin } from "../testing/begin.js";
import { EXACT, expectNoMoreWork, type Work } from "./recorded.js";

const OPERATIONS = 100;

const sum = (numbers: readonly number[]): number => numbers.reduce((all, each) => all + each, 0);
const isNode = (host: string): boolean => host.startsWith("n");

/** What the cluster does during `work`. */
async function count(hf: Client, work: () => Promise<unknown>): Promise<Work> {
  const sent = vi.spyOn(MemoryConnection.prototype, "write");
  const begun = vi.spyOn(MemoryDisk.prototype, "begin");
  onTestFinished(() => {
    sent.mockRestore();
    begun.mockRestore();
  });
  const before = (await hf.cluster.status()).appliedIndex;
  sent.mockClear();
  begun.mockClear();
  await work();
  const frames = sent.mock.calls.map(([parts], at) => {
    const { local, remote } = sent.mock.contexts[at] as MemoryConnection;
    return { local, remote: remote.host, bytes: sum(parts.map(part => part.length)) };
  });
  const writes = begun.mock.calls.flatMap(([, { kind, bytes }]) =>
    kind === "write" || kind === "writeAndSync" ? [bytes] : [],
  );
  const syncs = begun.mock.calls.filter(([, { kind }]) => /sync$/i.test(kind)).length;
  const after = (await hf.cluster.status()).appliedIndex;
  const between = frames.filter(({ local, remote }) => isNode(local) && isNode(remote));
  const answers = frames.filter(({ local, remote }) => isNode(local) && !isNode(remote));
  return {
    "log entries": after - before,
    "writes to disks": writes.length,
    "bytes written to disks": sum(writes),
    "syncs of disks": syncs,
    "messages between nodes": between.length,
    "bytes between nodes": sum(between.map(({ bytes }) => bytes)),
    "messages to clients": answers.length,
    "bytes to clients": sum(answers.map(({ bytes }) => bytes)),
  };
}

async function times(operation: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < OPERATIONS; i += 1) await operation();
}

/** A busy client moves to the leader, and does so while the clock stands still. */
async function atLeader(t: TestCluster): Promise<Client> {
  const hf = t.connect();
  await times(() => hf.kv.put("key", "v"));
  return hf;
}

/** All wait in one queue, which then passes the lock through it. */
async function handOvers(t: TestCluster, hf: Client): Promise<Work> {
  const other = await atLeader(t);
  const first = await hf.lock("hot").acquire();
  const waits = Array.from({ length: OPERATIONS }, async (_, i) => {
    const held = await (i % 2 === 0 ? hf : other).lock("hot").acquire();
    await held.release();
  });
  await t.advance(0);
  return count(hf, async () => {
    await first.release();
    await t.until(Promise.all(waits));
  });
}

test("a put, a lock cycle and a hand-over take no more work than recorded", async () => {
  const t = await begin();
  const hf = await atLeader(t);
  const lock = hf.lock("own");
  const cycle = async (): Promise<unknown> => (await lock.acquire()).release();
  const put = (): Promise<unknown> => hf.kv.put("key", "v".repeat(32));
  await put();
  await cycle();
  const startedMs = t.nowMs;
  const counted = {
    [`${OPERATIONS} puts`]: await count(hf, () => times(put)),
    [`${OPERATIONS} lock cycles`]: await count(hf, () => times(cycle)),
    [`${OPERATIONS} hand-overs`]: await handOvers(t, hf),
  };
  expect(t.nowMs, "time passed, so there may be heartbeats among the messages").toBe(startedMs);
  expectNoMoreWork(join(import.meta.dirname, "cluster.json"), counted, () => EXACT);
});
