/** The chain of waits in an explanation, and partition sets in the list of locks. */
import type { ParamsOf } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { ADMIN_TOKEN, type Client, Cluster } from "../cluster.js";

const ANA = { user: "ana", password: "ana" };
const ROOT = { user: "root", password: "root" };

function start() {
  const s = new Cluster(1);
  s.loop.advance(3_000);
  const lease = (owner: string): string =>
    s.result(s.client().call("lease.grant", { ttlMs: 600_000, owner })).lease;
  const admin = s.known({ token: ADMIN_TOKEN });
  const request = (name: string, on: string): void => {
    admin.call("lock.acquire", { name, lease: on, waitMs: -1 });
    s.loop.advance(100);
  };
  /** The holder of each lock waits for the next lock, and another client waits for the first. */
  const chain = (...names: string[]): void => {
    const holders = names.map(name => lease(`holder of ${name}`));
    for (const [at, name] of names.entries()) request(name, holders[at] ?? "");
    for (const [at, name] of names.entries()) request(name, holders[at - 1] ?? lease("last"));
  };
  const restrictTo = (prefix: string): Client => {
    for (const user of [ROOT, ANA]) s.result(s.client().call("user.add", user));
    s.result(s.client().call("user.grant", { user: "root", role: "root" }));
    s.result(s.client().call("role.add", { role: "r" }));
    s.result(s.client().call("role.grant", { role: "r", verbs: ["read"], prefix }));
    s.result(s.client().call("user.grant", { user: "ana", role: "r" }));
    s.result(s.client().call("auth.configure", { mode: "on" }));
    return s.known(ANA);
  };
  const blockers = (name: string, client = s.client()) =>
    s.result(client.call("diagnosis.explain", { name })).blockers;
  return { s, lease, request, chain, restrictTo, blockers };
}

describe("the chain of waits", () => {
  it("has at most five steps, and is absent for a holder that does not wait", () => {
    const { chain, blockers } = start();
    chain(..."abcdefg");
    expect(blockers("a")?.map(({ name }) => name)).toEqual([..."abcde"]);
    expect(blockers("f")).toEqual([
      {
        name: "f",
        owner: "holder of f",
        waitsFor: { kind: "lock", name: "g", waitingMs: expect.any(Number) },
      },
    ]);
    expect(blockers("g")).toBeUndefined();
  });

  it("passes each lock of a cycle once", () => {
    const { lease, request, blockers } = start();
    const [one, two] = [lease("web1"), lease("web2")];
    request("a", one);
    request("b", two);
    request("b", one);
    request("a", two);
    expect(blockers("a")?.map(({ waitsFor }) => waitsFor?.name)).toEqual(["b", "a"]);
  });

  it("stops before a lock that the caller may not see", () => {
    const { chain, restrictTo, blockers } = start();
    chain("open/1", "secret", "open/2");
    expect(blockers("open/1", restrictTo("open/"))).toEqual([
      { name: "open/1", owner: "holder of open/1" },
    ]);
  });
});

describe("pages of locks", () => {
  it("omits elections on request, also from the total", () => {
    const { s, lease, request } = start();
    request("deploy", lease("web1"));
    s.result(s.client().call("election.campaign", { name: "boss", lease: lease("a"), value: "a" }));
    s.loop.advance(2_000);
    const list = (omitElections: boolean) =>
      s.result(s.client().call("lock.list", { orderBy: "wait", omitElections }));
    expect(list(true)).toMatchObject({ locks: [{ name: "deploy" }], total: 1 });
    expect(list(false).total).toBe(2);
  });

  it("skips holders and waiters separately", () => {
    const { s, lease } = start();
    for (const owner of "abcde")
      s.client().call("lock.acquire", {
        name: "pool",
        permits: 2,
        lease: lease(owner),
        owner,
        waitMs: -1,
      });
    s.loop.advance(1_000);
    const owners = (skip: number) => {
      const page = s.result(s.client().call("lock.inspect", { name: "pool", limit: 2, skip }));
      return [page.holders, page.waiters].map(list => list.map(({ owner }) => owner).join(""));
    };
    expect([0, 1, 2, 3, 1_000_000].map(owners)).toEqual([
      ["ab", "cd"],
      ["b", "de"],
      ["", "e"],
      ["", ""],
      ["", ""],
    ]);
  });
});

describe("a list with folded sets", () => {
  function withSet() {
    const stage = start();
    const { s, lease, request } = stage;
    const worker = lease("worker");
    for (const name of ["feeds/0", "feeds/1", "feeds/1/x", "feeds/2", "feeds/3"])
      request(name, worker);
    s.result(s.client().call("partition.join", { name: "feeds", count: 3, lease: worker }));
    request("feeds/1", lease("next"));
    s.loop.advance(2_000);
    const list = (params: ParamsOf<"lock.list">, client = s.client()) =>
      s.result(client.call("lock.list", { orderBy: "wait", foldSets: true, ...params }));
    return { ...stage, list };
  }

  it("counts a set as one entry, at the position of its longest wait", () => {
    const { list } = withSet();
    const set = { name: "feeds", lockCount: 3, awaitedCount: 1 };
    expect(list({ limit: 1 })).toMatchObject({ locks: [{ name: "feeds/1", set }], total: 3 });
    const rest = list({ skip: 1 });
    expect(rest.locks.map(({ name }) => name)).toEqual(["feeds/1/x", "feeds/3"]);
    expect(rest.more).toBe(false);
    expect(list({ foldSets: false }).total).toBe(5);
  });

  it("lists a single matching lock as itself", () => {
    const { locks } = withSet().list({ search: "feeds/2" });
    expect(locks.map(({ name, set }) => [name, set])).toEqual([["feeds/2", undefined]]);
  });

  it("keeps a set whose first lock was released after the survey", () => {
    const { s, lease, request, list } = withSet();
    const leaving = lease("leaving");
    request("mails/0", leaving);
    const staying = lease("staying");
    request("mails/1", staying);
    s.result(s.client().call("partition.join", { name: "mails", count: 2, lease: staying }));
    s.loop.advance(2_000);
    expect(list({ search: "mails" }).locks).toMatchObject([{ name: "mails/0" }]);
    s.result(s.client().call("lease.revoke", { lease: leaving }));
    expect(list({ search: "mails" }).locks).toMatchObject([{ name: "mails/1" }]);
  });

  it("does not reveal a set that the caller may not see", () => {
    const { s, list, restrictTo } = withSet();
    const ana = restrictTo("feeds/1/");
    const more = { role: "r", verbs: ["read" as const], prefix: "feeds/2/" };
    s.result(s.known(ROOT).call("role.grant", more));
    const { locks } = list({}, ana);
    expect(locks.map(({ name }) => name)).toEqual(["feeds/1", "feeds/1/x", "feeds/2"]);
    expect(locks.filter(({ set }) => set !== undefined)).toEqual([]);
  });
});
