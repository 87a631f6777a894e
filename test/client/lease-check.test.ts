/**
 * A new, empty cluster reuses keys and tokens. A write that depends on a hold from an earlier
 * cluster is therefore sent only if the cluster knows the hold's lease.
 */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Client, Item, Leadership } from "../../clients/typescript/core/index.js";
import { filesLike } from "../tidy/repository.js";
import { Cluster, watchFate } from "./cluster.js";

interface Setup {
  readonly hf: Client;
  readonly cluster: Cluster;
  /** Lets another cluster take over the endpoints. */
  replace(): Promise<void>;
}
type Write = (setup: Setup) => Promise<unknown>;

const GRANT = { name: "a/0", key: "a/0/7", token: 7, lease: "a1", slot: 0, attempt: 1 };
const GRANTED = { ...GRANT, items: [{ id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 }] };

const withItem =
  (write: (item: Item<unknown>, hf: Client) => unknown): Write =>
  async ({ hf, replace }) => {
    const [item] = await hf.queue("q").claim();
    await replace();
    return write(item as Item<unknown>, hf);
  };

const asLeader =
  (write: (leadership: Leadership, hf: Client) => unknown): Write =>
  async ({ hf, replace }) => {
    const leadership = await hf.election("e").campaign("v");
    await replace();
    return write(leadership, hf);
  };

const failing = (setup: Setup) => async (): Promise<void> => {
  await setup.replace();
  throw new Error("the function has failed");
};

const grantedAfterAbort =
  (op: OperationName, wait: (hf: Client, signal: AbortSignal) => Promise<unknown>): Write =>
  async ({ hf, cluster, replace }) => {
    const caller = new AbortController();
    await new Promise(arrived => {
      cluster.scripts[op] = arrived;
      watchFate(wait(hf, caller.signal));
    });
    await replace();
    cluster.node.last(op).ok(GRANTED);
    caller.abort();
  };

const afterRejectedAck: Write = ({ hf, cluster, replace }) => {
  cluster.scripts["kv.txn"] = request => request.fail("NOT_CLAIMED");
  return hf.queue("q").work(async item => {
    await item.ack({ also: [] }).catch(replace);
  });
};

/** One row for each place in the client that names the lease of a write. */
const SITES: readonly [file: string, op: OperationName, write: Write][] = [
  ["job/held-claim", "slot.finish", ({ hf, replace }) => hf.schedule("j").run(0, replace)],
  ["job/job-run", "job.attach", t => t.hf.schedule("j", { every: "1m" }).work(failing(t))],
  ["kv/kv", "kv.put", withItem((heldBy, hf) => hf.kv.put("k", "v", { heldBy }))],
  ["kv/kv", "kv.delete", withItem((heldBy, hf) => hf.kv.delete("k", { heldBy }))],
  ["kv/kv", "kv.append", withItem((heldBy, hf) => hf.kv.append("k", "v", { heldBy }))],
  ["kv/kv", "kv.txn", asLeader((heldBy, hf) => hf.kv.txn({ heldBy }))],
  [
    "lock/acquire",
    "lock.release",
    grantedAfterAbort("lock.acquire", (hf, signal) => hf.lock("l").acquire({ signal })),
  ],
  ["lock/held", "lock.annotate", asLeader(held => held.annotate("half"))],
  ["lock/held", "election.resign", asLeader(held => held.release())],
  [
    "lock/held-leadership",
    "lock.annotate",
    t => t.hf.election("e").runWhileLeading("v", failing(t)),
  ],
  ["lock/held-leadership", "election.proclaim", asLeader(held => held.proclaim("new"))],
  ["lock/held-leadership", "election.resign", asLeader(held => held.handOver({ to: "e/8" }))],
  ["queue/queue", "sequence.next", withItem((item, hf) => hf.sequence("s").next({ item }))],
  [
    "queue/queue-claims",
    "queue.nack",
    grantedAfterAbort("queue.claim", (hf, signal) => hf.queue("q").claim({ waitMs: 9000, signal })),
  ],
  ["queue/queue-item", "queue.extend", withItem(item => item.extend())],
  ["queue/queue-item", "queue.ack", withItem(item => item.ack())],
  ["queue/queue-item", "queue.nack", afterRejectedAck],
  ["queue/queue-pushes", "kv.txn", asLeader((heldBy, hf) => hf.queue("q").push(1, { heldBy }))],
  ["session/keepalive", "lease.revoke", asLeader((_, hf) => hf.close())],
];

/** The definition of `requestAs`, and the two waits, whose lease the cluster itself checks. */
const OTHER_SITES = ["context", "lock/acquire", "queue/queue-claims"];

describe.for([true, false])("another cluster knows the lease: %s", knows => {
  test.for(SITES)("%s sends %s only for a known lease", async ([, op, write]) => {
    const cluster = new Cluster();
    onTestFinished(() => cluster.close());
    const { node, scripts, loop } = cluster;
    for (const claim of ["queue.claim", "slot.claim", "job.claim"] as const)
      scripts[claim] = request => node.of(claim).length === 1 && request.ok(GRANTED);
    scripts["job.define"] = request => request.ok({});
    scripts["lease.get"] = request => (knows ? request.ok({}) : request.fail("NO_SUCH_LEASE"));
    function replace(): Promise<void> {
      node.welcome = { clusterId: "c2" };
      node.connection.cut();
      return new Promise(resolve => loop.after(1000, resolve));
    }
    watchFate(write({ hf: cluster.connect({ quiet: true }), cluster, replace }));
    await cluster.advance(1500);
    expect(node.of(op)).toHaveLength(knows ? 1 : 0);
  });
});

/** Lists a file of the client once for each match. */
const filesMatching = (pattern: RegExp): string[] =>
  filesLike(/^clients\/typescript\/core\/.*\.ts$/).flatMap(({ path, text }) =>
    Array.from(text.matchAll(pattern), () => path.replace(/^.*\/core\/|\.ts$/g, "")),
  );

test("each site that names a lease has a row", () => {
  const listed = [...SITES.map(([file]) => file), ...OTHER_SITES];
  expect(filesMatching(/\.requestAs\b|(?<!this)\.lease = /g).sort()).toEqual(listed.sort());
});

test("no operation on a hold is sent with `request`, which names no lease", () => {
  const ops = SITES.map(([, op]) => op).filter(op => !/^(kv|lease)\./.test(op));
  expect(filesMatching(new RegExp(`\\.request\\(\\s*"(${ops.join("|")})"`, "g"))).toEqual([]);
});
