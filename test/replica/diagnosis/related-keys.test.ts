/** What a lock's inspection and explanation say about the keys with the lock's name. */
import type { ParamsOf } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { type Client, Cluster } from "../cluster.js";

const ROOT = { user: "root", password: "root" };
const ANA = { user: "ana", password: "ana" };
const value = "a secret";
const ttlMs = 120_000;
type Permission = Omit<ParamsOf<"role.grant">, "role">;

function start(nodes = 1) {
  const s = new Cluster(nodes);
  s.loop.advance(3_000);
  // The last node is a follower, if there is one, so it must ask the leader for the remaining TTLs.
  const client = s.client(nodes);
  const put = (key: string, more: Partial<ParamsOf<"kv.put">> = {}, by = client) =>
    s.result(by.call("kv.put", { key, value, ...more }));
  const append = (prefix: string, more: { ttlMs?: number; lease?: string } = {}, by = client) => {
    const success = [{ append: { prefix, value, ...more } }];
    const [step] = s.result(by.call("kv.txn", { success })).results;
    return step !== undefined && "append" in step ? step.append.key : "";
  };
  const lease = (owner: string, by = client): string =>
    s.result(by.call("lease.grant", { ttlMs, owner })).lease;
  const inspect = (name: string, by = client) => s.result(by.call("lock.inspect", { name }));
  const explain = (name: string, by = client) => s.result(by.call("diagnosis.explain", { name }));
  const find = (text: string, by = client) => s.result(by.call("diagnosis.find", { text }));
  const tryLock = (name: string): string => s.code(client.call("lock.acquire", { name, ttlMs }));
  const restrict = (...permissions: Permission[]): { root: Client; ana: Client } => {
    for (const user of [ROOT, ANA]) s.result(client.call("user.add", user));
    s.result(client.call("user.grant", { user: "root", role: "root" }));
    s.result(client.call("role.add", { role: "r" }));
    for (const one of permissions) s.result(client.call("role.grant", { role: "r", ...one }));
    s.result(client.call("user.grant", { user: "ana", role: "r" }));
    s.result(client.call("auth.configure", { mode: "on" }));
    return { root: s.known(ROOT), ana: s.known(ANA) };
  };
  return { s, put, append, lease, inspect, explain, find, tryLock, restrict };
}

describe("a key", () => {
  it("is reported with its lease and remaining TTL, and does not delay the lock", () => {
    const { s, put, inspect, explain, find, tryLock } = start(3);
    put("nightly", { prevExist: false, ttlMs });
    s.loop.advance(30_000);
    const results = [inspect("nightly"), explain("nightly")];
    for (const { relatedKeys } of results) {
      expect(relatedKeys).toMatchObject({ exact: { key: "nightly", ttlMs } });
      expect(relatedKeys?.exact?.remainingMs).toBeCloseTo(90_000, -4);
    }
    expect(JSON.stringify(results)).not.toContain(value);
    expect(explain("nightly")).toMatchObject({ uses: [], needsPerson: false });
    expect(explain("nightly").answer).toMatch(
      /^This name is a key with lease \w+ \(TTL 2 min, expires in \d.*\)\. holdfast lock does not wait for this key\. No lock, .* has this name\.$/,
    );
    expect(find("nightly").hasRelatedKeys).toBe(true);
    expect(find("night").hasRelatedKeys).toBeUndefined();
    expect(tryLock("nightly")).toBe("ok");
    expect(explain("nightly").answer).toMatch(/^It has been held .* This name is also a key with/);
  });

  it("may have no lease", () => {
    const { put, explain } = start();
    const { revision } = put("config");
    const { relatedKeys, answer } = explain("config");
    expect(relatedKeys).toEqual({ exact: { key: "config", createRevision: revision } });
    expect(answer).toContain("a key with no lease.");
  });

  it("names its lock if it is a lock request", () => {
    const { append, lease, explain } = start();
    const { answer } = explain(append("jobs", { lease: lease("web1") }));
    expect(answer).toMatch(/the key of a request for the lock jobs, with lease \w+ of web1 /);
    expect(answer).not.toContain("does not wait");
  });
});

describe("sequenced keys", () => {
  it("are listed in order, without the other keys below the name", () => {
    const { put, append, inspect, explain, tryLock } = start(3);
    const keys = [append("line", { ttlMs }), append("line")];
    for (const other of ["line/config", "line/0000x", "line/0000abcdefghijklmnop"]) put(other);
    append(keys[0] ?? "");
    expect(inspect("line").relatedKeys).toEqual({
      sequenced: {
        name: "line",
        first: [
          expect.objectContaining({ key: keys[0], position: 1, remainingMs: expect.any(Number) }),
          { key: keys[1], position: 2, createRevision: expect.any(Number) },
        ],
        count: 2,
        requestCount: 0,
        more: false,
      },
    });
    expect(explain("line").answer).toMatch(
      /^This name is a directory of 2 sequenced keys\. The first key has lease \w+ \(TTL 2 min, expires in .*\)\. holdfast lock does not wait for these keys\./,
    );
    expect(tryLock("line")).toBe("ok");
  });

  it("that were appended with an existing lease are the lock's own requests", () => {
    const { append, lease, inspect, explain, tryLock } = start();
    append("line", { lease: lease("web1") });
    expect(tryLock("line")).toBe("LOCK_HELD");
    expect(inspect("line").relatedKeys).toBeUndefined();
    const key = append("line", { ttlMs });
    expect(inspect("line").relatedKeys?.sequenced?.first).toMatchObject([{ key, position: 2 }]);
    expect(explain("line").answer).toContain("1 sequenced key, besides 1 lock request.");
  });

  it("are counted up to a limit", () => {
    const { append, inspect, explain } = start();
    for (let made = 0; made < 1_000; made++) append("line");
    expect(inspect("line").relatedKeys?.sequenced).toMatchObject({ count: 1_000, more: false });
    append("line");
    const { relatedKeys, answer } = explain("line");
    expect(relatedKeys?.sequenced).toMatchObject({ count: 1_000, more: true });
    expect(relatedKeys?.sequenced?.first).toHaveLength(10);
    expect(answer).toContain("at least 1000 sequenced keys");
  });
});

it.each([
  ["a/", "a"],
  ["a", "/a"],
  ["a/", "/a"],
  ["/a/", "/a"],
])("the name %s finds the keys of %s", (asked, stored) => {
  const { put, append, explain } = start();
  put(stored);
  append(stored);
  const { relatedKeys, answer } = explain(asked);
  expect(relatedKeys).toMatchObject({ exact: { key: stored }, sequenced: { name: stored } });
  expect(answer).toContain(`${stored} is a key with`);
});

describe("with access control", () => {
  it.each<[string, Permission[]]>([
    ["no permission to read", [{ verbs: ["lock", "write"], prefix: "" }]],
    [
      "permission to read other keys",
      [
        { verbs: ["lock"], prefix: "a/" },
        { verbs: ["read"], prefix: "a/x" },
      ],
    ],
  ])("a user with %s gets the same results as without the keys", (_title, permissions) => {
    const { s, put, append, inspect, explain, find, restrict } = start();
    const { root, ana } = restrict(...permissions);
    const seen = () => [{ ...inspect("a", ana), revision: 0 }, explain("a", ana), find("a", ana)];
    const before = seen();
    for (const name of ["a", "/a"]) {
      put(name, { ttlMs }, root);
      put(`${name}/config`, {}, root);
      append(name, { ttlMs }, root);
    }
    s.loop.advance(2_000);
    expect(seen()).toEqual(before);
    expect(inspect("a", root).ignored).toHaveLength(2);
  });

  it("the key and the directory each need their own permission", () => {
    const { put, append, inspect, restrict } = start();
    const { root, ana } = restrict({ verbs: ["read"], prefix: "a/" });
    put("a", {}, root);
    const key = append("a", {}, root);
    const { relatedKeys = {}, ignored } = inspect("a", ana);
    expect([Object.keys(relatedKeys), ignored]).toEqual([["sequenced"], [key]]);
  });

  it("a search offers no name whose lock the user may not inspect", () => {
    const { put, find, restrict } = start();
    const { root, ana } = restrict({ verbs: ["read"], key: "a" });
    put("a", {}, root);
    expect(find("a", ana).hasRelatedKeys).toBeUndefined();
  });

  it("the owner of another user's lease is omitted", () => {
    const { put, lease, inspect, restrict } = start();
    const { root, ana } = restrict({ verbs: ["read", "write"], prefix: "" });
    put("theirs", { lease: lease("web1", root) }, root);
    put("own", { lease: lease("web2", ana) }, ana);
    const owners = (by: Client) =>
      ["theirs", "own"].map(name => inspect(name, by).relatedKeys?.exact?.owner);
    expect(owners(ana)).toEqual([undefined, "web2"]);
    expect(owners(root)).toEqual(["web1", "web2"]);
  });
});
