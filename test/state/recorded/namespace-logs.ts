/** Commands of the namespace `a/`, beside each kind of object that is itself named `a`. */
import type { Command } from "../../../src/state/index.js";
import type { LogWriter } from "./log-writer.js";
import type { Scenario } from "./scenario.js";
import { acquire, batch, lease, txn } from "./shorthands.js";

const namespace = "a/";
const JOIN: Command = { kind: "partition.join", name: "a", count: 2, lease: "1" };

const OUTSIDE: Readonly<Record<string, readonly Command[]>> = {
  nothing: [acquire("a/0", "2")],
  "a lock": [acquire("a", "1"), acquire("a", "2")],
  "an etcd client's lock": [{ kind: "kv.put", key: "a/1", value: "", lease: "1" }],
  "a run": [{ kind: "slot.claim", job: "a", slot: 17, lease: "1", onAbandon: "reclaim" }],
  "a partition set": [JOIN, acquire("a/0", "1")],
  "a partition set that is newer than a lock": [acquire("a/0", "2"), JOIN],
};

/** Names and keys on both sides of the boundary, for a lock request that has `key` and `name`. */
function attempts(key: string, name: string, token: number): Command[] {
  const put = { op: "put", key, value: "v" } as const;
  const all = { from: "a/", to: "a0" };
  const spans = [{ key }, { key: "a/x" }, { from: "a/0", to: "a/00z" }, { from: "a/g", to: "a0" }];
  return [
    ...["a/0", "a/00", "a/1", "a/2", "a/x", name].flatMap((lock): Command[] => [
      acquire(lock, "3"),
      { kind: "kv.append", prefix: lock, value: "", lease: "3" },
      { kind: "lock.configure", name: lock, maxHoldMs: 60_000 },
      { kind: "lock.yield", grant: { name: lock }, graceMs: 0 },
    ]),
    { ...acquire("a/1", "3"), names: ["a/1", "a/y"] },
    { kind: "kv.put", key, value: "v" },
    { kind: "kv.put", key: "a/3", value: "", lease: "3" },
    { kind: "kv.put", key: "a/4", value: "" },
    { kind: "queue.ack", name: "a/q", token: 1, puts: [{ key, value: "v" }] },
    txn(put),
    txn({ ...put, key: "a/5/", value: "", isDirectory: true }),
    txn({ op: "txn", txn: { compare: [], success: [], failure: [put] } }),
    { kind: "lock.yield", grant: { name, token }, graceMs: 0 },
    { kind: "lock.release", grant: { key } },
    ...[...spans, all].flatMap((span): Command[] => [
      txn({ op: "delete", span, ...("from" in span && { endsLocks: true }) }),
      { kind: "kv.delete", span },
    ]),
  ];
}

function write(log: LogWriter, outside: readonly Command[]): void {
  batch(log, lease("1"), lease("2"), lease("3"), ...outside);
  const [{ key = "", request = null, createRevision = 0 } = {}] = log.state.kv.values("a/", "a0");
  // A client in the namespace cannot name the lock `a`.
  const name = request?.name.startsWith(namespace) ? request.name : "a/0";
  for (const command of attempts(key, name, createRevision)) log.apply({ command, namespace });
}

const OWN_LEASE: Command = { ...acquire("a/x", ""), lease: { id: "1", ttlMs: 5_000 } };
const beside = (...commands: Command[]) => [lease("1"), acquire("a/x", "1"), ...commands];

/** The lock `a/x` is held on the lease `1`, and may share its request or its lease. */
const TIES: Readonly<Record<string, readonly Command[]>> = {
  nothing: [OWN_LEASE],
  "a lock of the same request": [lease("1"), { ...acquire("a/x", "1"), names: ["a/x", "b"] }],
  "a key on its own lease": [OWN_LEASE, { kind: "kv.put", key: "b", value: "", lease: "1" }],
  "a lock of the same lease": beside(acquire("a", "1")),
  "a directory": beside(txn({ op: "put", key: "a/d/", value: "", lease: "1", isDirectory: true })),
  "a key on a run's lease": [
    {
      kind: "slot.claim",
      job: "a/x",
      slot: 1,
      lease: { id: "1", ttlMs: 5_000 },
      onAbandon: "close",
    },
    { kind: "kv.put", key: "b", value: "", lease: "1" },
  ],
  "a partition set": beside(JOIN),
  "an item": beside(
    { kind: "queue.push", name: "b", items: [{ value: "" }] },
    { kind: "queue.claim", name: "b", lease: "1", limit: 1, asksAgain: false },
  ),
};

function writeEndings(log: LogWriter, tie: readonly Command[]): void {
  batch(log, ...tie);
  const [{ key = "" } = {}] = log.state.kv.values("a/x/", "a/x0");
  const endings: Command[] = [
    { kind: "lock.yield", grant: { name: "a/x" }, graceMs: 0 },
    { kind: "lease.lengthen", lease: "1", ttlMs: 3_600_000 },
    { kind: "job.stop", job: "a/x", by: "", why: "" },
    txn({ op: "delete", span: { key } }),
    { kind: "kv.delete", span: { key } },
    { kind: "lock.release", grant: { key } },
    { kind: "lease.revoke", lease: "1" },
  ];
  for (const command of endings) log.apply({ command, namespace });
}

export const NAMESPACE_LOGS: readonly Scenario[] = [
  ...Object.entries(OUTSIDE).map(([name, outside]) => ({
    name: `a namespace beside ${name}`,
    write: (log: LogWriter) => write(log, outside),
  })),
  ...Object.entries(TIES).map(([name, tie]) => ({
    name: `a lock in a namespace that is tied to ${name}`,
    write: (log: LogWriter) => writeEndings(log, tie),
  })),
];
