/** A request or a lease can hold something inside a namespace and something outside it. */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { FORMAT_AGREEMENT_MS } from "../../../src/replica/kernel/proposals/entry-format.js";
import { Cluster } from "../../replica/cluster.js";
import { MixedCluster } from "../../replica/mixed-cluster.js";
import { Caller } from "./programs.js";

type Request = readonly [OperationName, object];
const TTL = { ttlMs: 3_600_000 };

/** Each function makes a client outside hold the lock `team/x`, and something that ends with it. */
const TIES = {
  "a multi-lock": (root: Caller) =>
    root.call("lock.acquire", { names: ["team/x", "other"], ...TTL }).ok,
  "a multi-lock on a session": (root: Caller) => {
    const { lease } = root.call("lease.grant", TTL).ok;
    return root.call("lock.acquire", { names: ["other", "team/x"], lease }).ok;
  },
  "a key on the lock's own lease": (root: Caller) => {
    const grant = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
    root.call("kv.put", { key: "other", value: "", lease: grant.lease });
    return grant;
  },
};
const KINDS = Object.keys(TIES) as (keyof typeof TIES)[];

function tie(root: Caller, kind: keyof typeof TIES) {
  const { lease } = TIES[kind](root);
  const [holder] = root.call("lock.inspect", { name: "team/x" }).ok.holders;
  const key = holder.key.slice("team/".length);
  const all = { prefix: "x/", locks: true };
  const requests: Request[] = [
    ["kv.delete", all],
    ["kv.delete", { key }],
    ["kv.txn", { success: [{ delete: { key } }] }],
    ["kv.txn", { success: [{ put: { key: "y", value: "" } }, { delete: all }] }],
    ["lease.revoke", { lease }],
    ...[{ key }, { name: "x", token: holder.token }].flatMap((grant): Request[] => [
      ["lock.release", grant],
      ["election.resign", grant],
      ["lock.break", { ...grant, force: true }],
      ["lock.break", grant],
    ]),
  ];
  const seen = () => [
    root.call("kv.range").ok.records,
    root.call("lock.inspect", { name: "team/x" }).ok.holders[0].asked,
  ];
  const before = seen();
  return { key, requests, expectUntouched: () => expect(seen()).toEqual(before) };
}

describe.each([
  ["a finalized cluster", () => new Cluster(3)],
  ["a cluster on the previous format", () => MixedCluster.upgraded()],
])("in %s", (_, cluster) => {
  function world() {
    const s: Cluster = cluster();
    const inside = new Caller(s, "team", {}, 2);
    // For a moment, a node reports a missing format as a transient failure.
    inside.call("kv.delete", { prefix: "", locks: true });
    s.loop.advance(FORMAT_AGREEMENT_MS);
    return { s, root: new Caller(s, ""), inside };
  }

  test.each(KINDS)("nothing inside ends %s", kind => {
    const { root, inside } = world();
    const { key, requests, expectUntouched } = tie(root, kind);
    for (const request of [...requests, ["lock.wait", { key }] as const]) {
      const { error } = inside.call(request[0], request[1]);
      expect(error?.code, JSON.stringify(request)).toBe("INVALID_PARAMETER");
      expect(error.message).toContain("outside the namespace");
      expect(error.message).not.toMatch(/team|other/);
      expectUntouched();
    }
  });

  test.each(KINDS)("a follower that has not applied %s does not end it", kind => {
    const { s, root, inside } = world();
    s.log(2).lagging = true;
    const { requests, expectUntouched } = tie(root, kind);
    for (const request of requests) inside.send(...request);
    s.loop.advance(200);
    expectUntouched();
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(200);
    expectUntouched();
  });

  test("the metadata of a multi-lock is not changed from inside", () => {
    const { root, inside } = world();
    const { key, expectUntouched } = tie(root, "a multi-lock");
    const requests: Request[] = [
      ["lock.annotate", { key, progress: "1" }],
      ["lock.yield", { key }],
      ["lock.yield", { name: "x" }],
    ];
    for (const request of requests)
      expect(inside.call(...request).error.message).toContain("outside the namespace");
    expectUntouched();
  });

  test("a key outside on a lock's lease prevents only the calls that end the lease", () => {
    const { root, inside } = world();
    const { key } = tie(root, "a key on the lock's own lease");
    expect(inside.call("lock.annotate", { key, progress: "1" }).error).toBeUndefined();
    expect(inside.call("lock.yield", { name: "x" }).error).toBeUndefined();
  });

  test("a follower that has not applied what a lease has gained does not end it", () => {
    const { s, root, inside } = world();
    const { lease, token } = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
    s.log(2).lagging = true;
    root.call("kv.put", { key: "other", value: "", lease });
    const responses = [
      inside.send("lock.break", { name: "x", token, force: true }),
      inside.send("lease.revoke", { lease }),
    ];
    s.loop.advance(200);
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(200);
    for (const response of responses) expect(response().error.code).toBe("INVALID_PARAMETER");
    expect(root.call("kv.get", { key: "other" }).ok).toMatchObject({ lease });
  });

  test.each(["", "other"])("a lock that a lease of %j gains during a revocation stays", outer => {
    const { s, inside } = world();
    const owner = new Caller(s, outer);
    const { lease } = owner.call("lease.grant", TTL).ok;
    s.loop.advance(200);
    const revoked = inside.send("lease.revoke", { lease });
    const gained = owner.send("lock.acquire", { name: "y", lease });
    s.loop.advance(200);
    expect([gained().error, revoked().error?.code]).toEqual([undefined, "INVALID_PARAMETER"]);
    expect(owner.call("lock.inspect", { name: "y" }).ok.holders).toHaveLength(1);
  });

  test.each<[string, (key: string) => Request]>([
    ["release", key => ["lock.release", { key }]],
    ["break", key => ["lock.break", { key, force: true }]],
    ["deletion", key => ["kv.delete", { key }]],
    [
      "transaction",
      key => ["kv.txn", { success: [{ delete: { key: "42" } }, { delete: { key } }] }],
    ],
  ])("a key that a lock's lease gains during a %s stays", (_, ending) => {
    const { s, root, inside } = world();
    const { key, lease } = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
    s.loop.advance(200);
    const ended = inside.send(...ending(key.slice("team/".length)));
    const gained = root.send("kv.put", { key: "other", value: "", lease });
    s.loop.advance(200);
    expect([gained().error, ended().error?.code]).toEqual([undefined, "INVALID_PARAMETER"]);
    expect(root.call("kv.get", { key: "other" }).ok).toMatchObject({ lease });
  });

  test.each<Request>([
    ["lease.grant", {}],
    ["kv.put", { key: "k", value: "" }],
    ["kv.append", { prefix: "k", value: "" }],
    ["kv.txn", { success: [{ put: { key: "k", value: "", ...TTL } }] }],
    ["lock.acquire", { name: "x" }],
    ["election.campaign", { name: "x", value: "" }],
    ["queue.claim", { name: "q" }],
    ["slot.claim", { job: "j", slot: 1 }],
  ])("the lease of %s can be revoked in its namespace, through any node", (operation, params) => {
    const { s, root, inside } = world();
    inside.call("queue.push", { name: "q", value: "" });
    const created = inside.call(operation, operation === "kv.txn" ? params : { ...params, ...TTL });
    expect(created.error).toBeUndefined();
    const [{ lease }] = root.call("lease.list").ok.leases;
    expect(new Caller(s, "team", {}, 3).call("lease.revoke", { lease }).ok.revoked).toBe(true);
  });

  test.each<[string, (token: number) => Request]>([
    ["token", token => ["lock.break", { name: "x", token, force: true }]],
    ["key", token => ["lock.release", { key: `x/${`${token}`.padStart(20, "0")}` }]],
    ["deleted key", token => ["kv.delete", { key: `x/${`${token}`.padStart(20, "0")}` }]],
  ])("a multi-lock that receives the %s of an ending in progress stays", (_, ending) => {
    const { s, root, inside } = world();
    const { revision } = root.call("kv.put", { key: "a", value: "" }).ok;
    const ended = inside.send(...ending(revision + 1));
    root.send("lock.acquire", { names: ["team/x", "other"], ...TTL });
    s.loop.advance(300);
    expect(ended().error?.code).toBe("INVALID_PARAMETER");
    expect(root.call("lock.inspect", { name: "other" }).ok.holders).toHaveLength(1);
  });

  test("a lock with a lease from outside can be annotated", () => {
    const { root, inside } = world();
    const { token } = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
    inside.send("lock.annotate", { name: "x", token, progress: "1" });
    expect(inside.call("lock.annotate", { name: "x", token, progress: "2" }).error).toBeUndefined();
  });

  test("a run whose lease has a key outside is not stopped", () => {
    const { root, inside } = world();
    const { lease } = inside.call("slot.claim", { job: "j", slot: 1, ...TTL }).ok;
    root.call("kv.put", { key: "other", value: "", lease });
    expect(inside.call("job.stop", { job: "j" }).error.message).toContain("outside the namespace");
  });

  test("every new lease can be revoked", () => {
    const { inside } = world();
    for (let count = 0; count < 100; count++) {
      const { lease } = inside.call("lease.grant", TTL).ok;
      expect(inside.call("lease.revoke", { lease }).error).toBeUndefined();
    }
  });

  test("pipelined writes keep their order, and a transaction sees them", () => {
    const { s, inside } = world();
    const { lease } = inside.call("lease.grant", TTL).ok;
    inside.send("lease.revoke", { lease });
    inside.send("lease.grant", { lease, ...TTL });
    const acquired = inside.send("lock.acquire", { name: "x", lease });
    inside.send("kv.put", { key: "42", value: "first" });
    inside.send("kv.put", { key: "y", value: "" });
    inside.send("kv.delete", { key: "42" });
    const read = inside.send("kv.txn", { success: [{ range: { prefix: "" } }] });
    s.loop.advance(200);
    const keys = read().ok.results[0].range.records.map(({ key }: { key: string }) => key);
    expect(keys).toEqual([acquired().ok.key, "y"]);
  });

  test.each<Request>([
    ["lock.acquire", { name: "other" }],
    ["lock.acquire", { name: "team" }],
    ["kv.put", { key: "other", value: "" }],
    ["kv.txn", { success: [{ put: { key: "team/d/", value: "", directory: true, lease: "7a" } }] }],
    ["queue.claim", { name: "q" }],
    ["partition.join", { name: "other", count: 1 }],
  ])("a lease that was also used for %s %j is not revoked", (operation, params) => {
    const { root, inside } = world();
    const { lease } = root.call("lease.grant", { lease: "7a", ...TTL }).ok;
    root.call("queue.push", { name: "q", value: "" });
    root.call("lock.acquire", { name: "team/x", lease });
    const used = root.call(operation, operation === "kv.txn" ? params : { ...params, lease });
    expect(used.error).toBeUndefined();
    expect(inside.call("lease.revoke", { lease }).error.code).toBe("INVALID_PARAMETER");
    expect(root.call("lease.revoke", { lease }).ok.revoked).toBe(true);
  });

  test("a request and a lease that stay inside end as usual", () => {
    const { root, inside } = world();
    const acquire = () => inside.call("lock.acquire", { names: ["x", "y"], ...TTL }).ok;
    const endings: ((grant: { key: string; lease: string }) => Request)[] = [
      ({ key }) => ["lock.release", { key }],
      ({ key }) => ["lock.break", { key, force: true }],
      ({ key }) => ["kv.delete", { key }],
      ({ lease }) => ["lease.revoke", { lease }],
    ];
    for (const ending of endings) {
      const grant = acquire();
      inside.call("kv.put", { key: "z", value: "", lease: grant.lease });
      expect(inside.call(...ending(grant)).error).toBeUndefined();
      expect(root.call("kv.range", { prefix: "team/" }).ok.records).toEqual([]);
    }
  });

  test("an unknown token or a revoked lease gets the same response as outside", () => {
    const { root, inside } = world();
    const { lease } = inside.call("lease.grant", TTL).ok;
    inside.call("lease.revoke", { lease });
    const { revision } = root.call("kv.put", { key: "other", value: "" }).ok;
    const requests: Request[] = [
      ["lock.release", { name: "x", token: revision }],
      ["lease.revoke", { lease }],
    ];
    for (const request of requests) {
      const [here, there] = [inside, root].map(caller => caller.call(...request));
      expect([here?.ok, here?.error?.code]).toEqual([there?.ok, there?.error?.code]);
    }
  });
});

test("the lease of a lock outside is not lengthened", () => {
  const s = new Cluster(3);
  const { lease } = new Caller(s, "").call("lock.acquire", { name: "team", ttlMs: 5_000 }).ok;
  const { error } = new Caller(s, "team").call("lease.lengthen", { lease, ...TTL });
  expect(error.message).toContain("outside the namespace");
});

test("clearing spares a key outside that joins a lock's lease meanwhile", () => {
  const s = new Cluster(3);
  const root = new Caller(s, "");
  const { lease } = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
  new Caller(s, "team", {}, 2).send("namespace.clear", { force: true });
  const put = root.send("kv.put", { key: "other", value: "", lease });
  s.loop.advance(300);
  expect(put().error).toBeUndefined();
  expect(root.call("kv.get", { key: "other" }).ok).toMatchObject({ lease });
});

test("before finalizing, the writes behind a failed barrier fail with it", () => {
  const s = MixedCluster.upgraded();
  const inside = new Caller(s, "team", {}, 2);
  s.log(2).lagging = true;
  new Caller(s, "").call("kv.put", { key: "other", value: "" });
  const responses = ["42", "x"].map(key => inside.send("kv.put", { key, value: "" }));
  responses.push(inside.send("kv.txn", { success: [{ range: { prefix: "" } }] }));
  s.loop.advance(30_000);
  s.log(2).lagging = false;
  s.log(2).catchUp();
  s.loop.advance(200);
  expect(responses.map(response => response().error.code)).toEqual(Array(3).fill("UNAVAILABLE"));
  expect(inside.call("kv.put", { key: "y", value: "" }).error).toBeUndefined();
  expect(inside.call("kv.range").ok.records).toMatchObject([{ key: "y" }]);
});

test("a write that waits for its barrier while the upgrade is finalized carries its namespace", () => {
  const s = MixedCluster.upgraded();
  const [root, inside] = [new Caller(s, ""), new Caller(s, "team", {}, 2)];
  const { expectUntouched } = tie(root, "a multi-lock");
  s.log(2).lagging = true;
  root.send("cluster.finalize", {});
  s.loop.advance(1_500);
  const responses = ["x/", "y/"].map(prefix => inside.send("kv.delete", { prefix, locks: true }));
  s.loop.advance(100);
  s.log(2).lagging = false;
  s.log(2).catchUp();
  s.loop.advance(300);
  const [tied, free] = responses.map(response => response());
  expect(tied?.error.message).toContain("also holds something outside");
  expect(free?.ok).toMatchObject({ deleted: 0 });
  expectUntouched();
});

describe("before finalizing", () => {
  function world() {
    const s = MixedCluster.upgraded();
    return { s, root: new Caller(s, ""), inside: new Caller(s, "team", {}, 2) };
  }

  test("a lease that could not be revoked is not granted", () => {
    const { root, inside } = world();
    const { error } = inside.call("lease.grant", { lease: "7b", ...TTL });
    expect(error.message).toContain("choosing the ID of a lease in a namespace needs");
    expect(root.call("lease.list").ok.leases).toEqual([]);
  });

  test("clearing deletes nothing if a lock has a lease from outside", () => {
    const { root, inside } = world();
    root.call("lock.acquire", { name: "team/x", ...TTL });
    inside.call("lock.acquire", { name: "a", ...TTL });
    const { error } = inside.call("namespace.clear", { force: true });
    expect(error).toMatchObject({ code: "NAMESPACE_IN_USE", details: { locks: 2 } });
    expect(error.message).toContain("lock x could also end");
  });

  test.each(["", "team"])("stopping a run of %j spares a lock outside on its lease", claimedIn => {
    const { s, root, inside } = world();
    const job = claimedIn === "" ? "team/j" : "j";
    const { lease } = new Caller(s, claimedIn).call("slot.claim", { job, slot: 1, ...TTL }).ok;
    root.call("lock.acquire", { name: "other", lease });
    const { error } = inside.call("job.stop", { job: "j", graceMs: 0 });
    expect(error.message).toContain("also holds something outside");
    s.loop.advance(3_000);
    expect(root.call("lock.inspect", { name: "other" }).ok.holders).toHaveLength(1);
  });

  test("a missing key is not deleted if an etcd client could create it as a request", () => {
    const { root, inside } = world();
    const { lease } = root.call("lease.grant", TTL).ok;
    const { error } = inside.call("kv.txn", { success: [{ delete: { key: lease } }] });
    expect(error.message).toContain("could end a lock");
  });

  test("a missing key that cannot become a request can be deleted", () => {
    const { inside } = world();
    const { key } = inside.call("lock.acquire", { name: "x", ...TTL }).ok;
    inside.call("lock.release", { key });
    for (const missing of [key, "4/2"])
      expect(inside.call("kv.delete", { key: missing }).ok).toMatchObject({ deleted: 0 });
  });

  test("a lock on a session from outside can be deleted and cleared", () => {
    const { s, root, inside } = world();
    const { lease } = root.call("lease.grant", TTL).ok;
    const { key } = inside.call("lock.acquire", { name: "x", lease }).ok;
    expect(inside.call("kv.delete", { key }).ok).toMatchObject({ deleted: 1 });
    inside.call("lock.acquire", { name: "y", lease });
    const cleared = inside.send("namespace.clear", { force: true });
    s.loop.advance(300);
    expect(cleared().error).toBeUndefined();
    expect(root.call("kv.range", { prefix: "team/" }).ok.records).toEqual([]);
  });

  test("a follower that has not applied a request from outside can annotate or release it", () => {
    const { s, root, inside } = world();
    const { lease } = root.call("lease.grant", TTL).ok;
    s.log(2).lagging = true;
    const { token } = root.call("lock.acquire", { name: "team/x", ...TTL }).ok;
    root.call("kv.put", { key: `team/y/${lease}`, value: "", lease });
    const annotated = inside.send("lock.annotate", { name: "x", token, progress: "1" });
    const released = inside.send("lock.release", { key: `y/${lease}` });
    s.loop.advance(200);
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(200);
    expect([annotated().error, released().error]).toEqual([undefined, undefined]);
    expect(released().ok.released).toBe(true);
  });

  test("a shorter lease ID that starts with the namespace's mark is from outside", () => {
    const { root, inside } = world();
    const lease = inside.call("lease.grant", TTL).ok.lease.slice(0, 13);
    root.call("lease.grant", { lease, ...TTL });
    expect(inside.call("lease.revoke", { lease }).error.message).toContain(
      "not created with the same path",
    );
  });

  test("a run with a lease from outside is not stopped", () => {
    const { root, inside } = world();
    root.call("slot.claim", { job: "team/j", slot: 1, ...TTL });
    expect(inside.call("job.stop", { job: "j" }).error.message).toContain("use the full name");
  });

  test("a run of the namespace can be stopped", () => {
    const { inside } = world();
    inside.call("slot.claim", { job: "j", slot: 1, ...TTL });
    expect(inside.call("job.stop", { job: "j" }).ok.stopping).toEqual([1]);
  });
});

test("after finalizing, a lease ID in a namespace fits a JSON number", () => {
  const { lease } = new Caller(new Cluster(3), "team").call("lease.grant", TTL).ok;
  expect(Number.parseInt(lease, 16)).toBeLessThan(2 ** 53);
});
