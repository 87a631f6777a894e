/** A lock, job or partition set with a namespace's own name has keys with the namespace's prefix. */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { FORMAT_AGREEMENT_MS } from "../../../src/replica/kernel/proposals/entry-format.js";
import { Cluster } from "../../replica/cluster.js";
import { MixedCluster } from "../../replica/mixed-cluster.js";
import { Caller, type Message } from "./programs.js";

const LEASE = "7a3f";
const ALL = { prefix: "", locks: true };
type Request = readonly [OperationName, object];

/** The requests by which a program outside gets a lock whose key begins with `a/b/`. */
const HOLDS = {
  lock: ["lock.acquire", { name: "a/b", lease: LEASE }],
  "etcd lock": ["kv.put", { key: `a/b/${LEASE}`, value: "", lease: LEASE }],
  run: ["slot.claim", { job: "a/b", slot: 5, lease: LEASE }],
  partition: ["lock.acquire", { name: "a/b/1", lease: LEASE }],
} as const satisfies Record<string, Request>;
const KINDS = Object.keys(HOLDS) as (keyof typeof HOLDS)[];

const FORMATS = [
  ["a finalized cluster", () => new Cluster(3)],
  ["a cluster on the previous format", () => MixedCluster.upgraded()],
] as const;

/** The namespace's client uses a follower. */
function world(s: Cluster = new Cluster(3)) {
  const root = new Caller(s, "");
  root.call("lease.grant", { lease: LEASE, ttlMs: 3_600_000 });
  root.call("partition.join", { name: "a/b", count: 2, lease: LEASE });
  return { s, root, inside: new Caller(s, "a/b", {}, 2) };
}

function hold(root: Caller, kind: keyof typeof HOLDS) {
  const [operation, params] = HOLDS[kind];
  const { key } = root.call(operation, params).ok;
  const record = root.call("kv.get", { key }).ok;
  return {
    key: key.slice("a/b/".length) as string,
    token: record.createRevision as number,
    expectUntouched() {
      expect(root.call("kv.get", { key }).ok).toEqual(record);
      const [holder] = root.call("lock.inspect", { name: key.replace(/\/[^/]*$/, "") }).ok.holders;
      expect(holder).toMatchObject({ key });
      expect(JSON.stringify(holder)).not.toMatch(/inside|asked|breaksIn/i);
    },
  };
}

function endings(key: string, token: number): Request[] {
  const name = key.slice(0, Math.max(0, key.indexOf("/")));
  const grants = name === "" ? [{ key }] : [{ key }, { name, token }];
  return [
    ["kv.delete", ALL],
    ["kv.delete", { key }],
    ["kv.delete", { prefix: key.slice(0, -1), locks: true }],
    ["kv.delete", { key, rangeEnd: "z", locks: true }],
    ["kv.txn", { success: [{ delete: { key } }] }],
    ["kv.txn", { success: [{ delete: { prefix: "" } }] }],
    ["kv.txn", { success: [{ txn: { success: [{ delete: ALL }] } }] }],
    ...grants.flatMap((grant): Request[] => [
      ["lock.release", grant],
      ["lock.break", { ...grant, force: true }],
      ["lock.break", { ...grant, why: "inside" }],
      ["lock.yield", { ...grant, why: "inside" }],
      ["lock.annotate", { ...grant, progress: "inside" }],
      ["election.proclaim", { ...grant, value: "inside" }],
      ["slot.finish", { ...grant, outcome: "done" }],
    ]),
  ];
}

describe.each(FORMATS)("in %s", (_, cluster) => {
  test.each(KINDS)("nothing inside ends the outside %s", kind => {
    const { s, root, inside } = world(cluster());
    const { key, token, expectUntouched } = hold(root, kind);
    // For a moment, a node reports a missing format as a transient failure.
    inside.call("kv.delete", ALL);
    s.loop.advance(FORMAT_AGREEMENT_MS);
    for (const request of endings(key, token)) {
      const { ok, error } = inside.call(...request);
      const deleted = JSON.stringify(ok ?? {}).match(/"deleted":(\d+)/)?.[1];
      expect(error?.code ?? deleted, JSON.stringify(request)).toMatch(/^(INVALID_PARAMETER|0)$/);
      expectUntouched();
    }
    for (const request of [
      ["kv.put", { key, value: "inside" }],
      ["kv.txn", { success: [{ put: { key, value: "inside" } }] }],
      ["lock.wait", { key }],
    ] as const)
      expect(inside.call(request[0], request[1]).error.message).toContain("outside the namespace");
    expectUntouched();
  });

  test.each(KINDS)("a follower that has not applied the outside %s does not end it", kind => {
    const { s, root, inside } = world(cluster());
    s.log(2).lagging = true;
    const { key, token, expectUntouched } = hold(root, kind);
    for (const request of endings(key, token)) inside.send(...request);
    s.loop.advance(200);
    expect(s.machines[1]!.revision).toBeLessThan(token);
    expectUntouched();
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(200);
    expectUntouched();
  });

  test("a follower that has not applied an etcd client's lease does not end its lock", () => {
    const { s, root, inside } = world(cluster());
    s.log(2).lagging = true;
    const { lease } = root.call("lease.grant", { ttlMs: 60_000 }).ok;
    root.call("kv.put", { key: `a/b/${lease}`, value: "", lease });
    root.call(...HOLDS["etcd lock"]);
    const before = root.call("kv.range").ok.records;
    inside.call("kv.put", { key: LEASE, value: "inside" });
    inside.call("kv.put", { key: lease, value: "inside" });
    inside.call("kv.txn", { success: [{ delete: { key: lease } }] });
    expect(root.call("kv.range").ok.records).toEqual(before);
  });

  test("a worker keeps its partition after it has left the set", () => {
    const { root, inside } = world(cluster());
    const { key, token, expectUntouched } = hold(root, "partition");
    root.call("partition.leave", { name: "a/b", lease: LEASE });
    for (const request of endings(key, token)) inside.call(...request);
    inside.call("lease.revoke", { lease: LEASE });
    expectUntouched();
  });

  test("a follower that has not applied a partition set does not change its locks", () => {
    const s = cluster();
    const inside = new Caller(s, "a/b", {}, 2);
    s.log(2).lagging = true;
    const root = new Caller(s, "");
    root.call("lease.grant", { lease: LEASE, ttlMs: 3_600_000 });
    root.call("partition.join", { name: "a/b", count: 2, lease: LEASE });
    const { expectUntouched } = hold(root, "partition");
    inside.send("lock.configure", { name: "0", permits: 2 });
    inside.send("lock.yield", { name: "1", why: "inside" });
    s.loop.advance(200);
    expectUntouched();
    expect(JSON.stringify(root.call("lock.inspect", { name: "a/b/0" }).ok)).not.toMatch(
      /permits":2/,
    );
  });

  test.each(["a/b", "a/b/1"])("nothing inside ends the lock delay of %s", name => {
    const { s, root, inside } = world(cluster());
    root.call("lock.configure", { name, lockDelayMs: 50_000 });
    const { key, token } = root.call("lock.acquire", { name, ttlMs: 1_000 }).ok;
    s.loop.advance(5_000);
    for (const request of endings(key.slice("a/b/".length), token)) inside.call(...request);
    expect(root.call("lock.inspect", { name }).ok.holders).toMatchObject([{ key }]);
  });

  test("the retry of a deletion gets its response from a follower that lags", () => {
    const { s, root } = world(cluster());
    const hello = { client: "00112233445566aa" };
    s.log(2).lagging = true;
    root.call("kv.put", { key: "a/b/1700000000000", value: "" });
    const txn = { success: [{ delete: { key: "1700000000000" } }] };
    const first = new Caller(s, "a/b", hello).call("kv.txn", txn);
    const retried = new Caller(s, "a/b", hello, 2).send("kv.txn", txn);
    s.loop.advance(40);
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(40);
    expect([first.ok.succeeded, retried()]).toEqual([true, first]);
  });

  test("a deletion that races with the acquire does not end the grant", () => {
    const { s, root } = world(cluster());
    const inside = new Caller(s, "a/b");
    const acquired = root.send(...HOLDS.lock);
    inside.call("kv.delete", ALL);
    expect(root.call("lock.check", { key: acquired().ok.key }).ok.held).toBe(true);
  });

  test("nothing inside requests or configures a lock outside", () => {
    const { root, inside } = world(cluster());
    hold(root, "run");
    const { lease } = inside.call("lease.grant", { ttlMs: 60_000 }).ok;
    const next = `${root.call("kv.range").ok.revision + 1}`.padStart(20, "0");
    const requests: Request[] = [
      ["kv.put", { key: lease, value: "", lease }],
      ["kv.put", { key: next, value: "", lease }],
      ["kv.put", { key: `1/${lease}`, value: "", lease }],
      ["kv.append", { prefix: "1", value: "", lease }],
      ["kv.txn", { failure: [{ append: { prefix: "1", value: "", lease } }] }],
      ["kv.txn", { success: [{ put: { key: "x/", value: "", lease, directory: true } }] }],
      ["lock.acquire", { name: "1", lease }],
      ["lock.acquire", { names: ["x", "0"], lease }],
      ["lock.acquire", { name: "5".padStart(20, "0"), lease }],
      ["lock.configure", { name: "1", permits: 2 }],
      ["lock.yield", { name: "1" }],
    ];
    for (const request of requests)
      expect(inside.call(...request).error?.code, JSON.stringify(request)).toBe(
        "INVALID_PARAMETER",
      );
    expect(root.call("lock.list").ok.locks).toHaveLength(1);
  });

  test("names that only resemble those outside work", () => {
    const { root, inside } = world(cluster());
    hold(root, "lock");
    hold(root, "partition");
    const { lease } = inside.call("lease.grant", { ttlMs: 60_000 }).ok;
    for (const name of ["2", "01", "1/x"]) {
      const { key } = inside.call("lock.acquire", { name, lease }).ok;
      expect(inside.call("lock.release", { key }).ok).toMatchObject({ released: true });
    }
    for (const key of ["1", "cafe", `hosts/${lease}`]) {
      expect(inside.call("kv.put", { key, value: "", lease }).ok).toMatchObject({ created: true });
      expect(inside.call("kv.txn", { success: [{ delete: { key } }] }).ok.succeeded).toBe(true);
      expect(inside.call("kv.delete", { key }).ok).toMatchObject({ deleted: 0 });
    }
    expect(inside.call("kv.txn", { success: [{ delete: { key: "42" } }] }).ok.succeeded).toBe(true);
    const { key } = inside.call("lock.acquire", { name: "cafe/x", lease }).ok;
    expect(inside.call("kv.delete", { key }).ok).toMatchObject({ deleted: 1 });
  });

  test("a lock that a later partition set has taken over is outside, but its retry is answered", () => {
    const s = cluster();
    const hello = { client: "00112233445566aa" };
    const acquire = () =>
      new Caller(s, "a/b", hello).call("lock.acquire", { name: "1", ttlMs: 9e5 });
    const { key } = acquire().ok;
    const { inside } = world(s);
    expect(acquire().ok).toMatchObject({ key });
    expect(inside.call("lock.release", { key }).error.message).toContain("outside the namespace");
  });
});

test("a deletion with locks ends the locks inside, and counts the requests that it keeps", () => {
  // A long run of keys is planned differently.
  for (const keys of [0, 100]) {
    const { root, inside } = world();
    for (const kind of KINDS) root.call(HOLDS[kind][0], HOLDS[kind][1]);
    inside.call("lock.acquire", { name: "2", ttlMs: 60_000 });
    for (let at = 0; at < keys; at++) inside.call("kv.put", { key: `k${at}`, value: "" });
    expect(inside.call("kv.delete", ALL).ok).toMatchObject({ deleted: keys + 1, lockKeysKept: 4 });
  }
});

test("before finalizing, a follower that lags judges a write once it has caught up", () => {
  const { s, root, inside } = world(MixedCluster.upgraded());
  inside.call("kv.delete", ALL);
  s.loop.advance(FORMAT_AGREEMENT_MS);
  s.log(2).lagging = true;
  root.call("kv.put", { key: "a/b/1700000000000", value: "" });
  const response = inside.send("kv.txn", { success: [{ delete: { key: "1700000000000" } }] });
  s.loop.advance(40);
  s.log(2).lagging = false;
  s.log(2).catchUp();
  s.loop.advance(40);
  expect(response().ok.results).toMatchObject([{ delete: { deleted: 1 } }]);
});

test("an acknowledgement does not overwrite a request outside", () => {
  const { root, inside } = world();
  const { key, expectUntouched } = hold(root, "lock");
  inside.call("queue.push", { name: "q", value: "" });
  const [{ token }] = inside.call("queue.claim", { name: "q", ttlMs: 60_000 }).ok.items;
  const { error } = inside.call("queue.ack", { name: "q", token, put: [{ key, value: "x" }] });
  expect(error.message).toContain("outside the namespace");
  expectUntouched();
});

test.each(["run", "partition"] as const)("lists omit the lock of an outside %s", kind => {
  const s = new Cluster(3);
  const { root, inside } = world(s);
  if (kind === "run") {
    root.call("partition.leave", { name: "a/b", lease: LEASE });
    expect(root.call("partition.forget", { name: "a/b" }).ok.forgotten).toBe(true);
  }
  hold(root, "lock");
  hold(root, kind);
  for (const name of ["2", "3"]) inside.call("lock.acquire", { name, ttlMs: 60_000, owner: name });
  s.loop.advance(5_000);
  const names = (params: object): string[] =>
    inside.call("lock.list", params).ok.locks.map(({ name }: Message) => name);
  expect([names({}), names({ limit: 1 }), names({ owner: "3" })]).toEqual([
    ["2", "3"],
    ["2"],
    ["3"],
  ]);
  expect(names({ orderBy: "wait" }).sort()).toEqual(["2", "3"]);
  expect(inside.call("lock.list", { limit: 1 }).ok).toMatchObject({ more: true, next: "2" });
  const { records } = inside.call("kv.range", { markLocks: true }).ok;
  expect(records.map(({ lock }: Message) => lock).sort()).toEqual(["", "", "2", "3"]);
  expect(inside.call("lease.list").ok.leases).toHaveLength(2);
  expect(JSON.stringify(inside.call("client.list").ok)).not.toContain(LEASE);
});
