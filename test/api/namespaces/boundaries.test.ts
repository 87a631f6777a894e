/** What a namespace does where it meets the rest of the cluster. */
import { expect, test } from "vitest";
import { RelativeTexts } from "../../../src/api/namespace/texts.js";
import { costOf } from "../../../src/api/overload/cost.js";
import { ADMIN_TOKEN, Cluster } from "../../replica/cluster.js";
import { Caller, type Message } from "./programs.js";

function world(hello = {}) {
  const s = new Cluster();
  const root = new Caller(s, "", { token: ADMIN_TOKEN, ...hello });
  return { s, root, inside: new Caller(s, "a/b", hello) };
}

test("a lock is the lock with the full name for everybody else", () => {
  const { s, root, inside } = world();
  const { key, token } = inside.call("lock.acquire", { name: "x", ttlMs: 60_000 }).ok;
  const acquire = (caller: Caller, name: string) =>
    caller.call("lock.acquire", { name, ttlMs: 60_000 }).error?.details.holders;
  expect(acquire(root, "a/b/x")).toMatchObject([{ key: `a/b/${key}`, token }]);
  expect(acquire(new Caller(s, "a"), "b/x")).toMatchObject([{ key: `b/${key}`, token }]);
  expect(acquire(root, "x")).toBeUndefined();
});

test("a client ID has separate stored responses in each namespace", () => {
  const hello = { client: "00112233445566aa" };
  const { s, root, inside } = world(hello);
  const next = (caller: Caller, name: string) => caller.call("sequence.next", { name }).ok.first;
  expect([next(root, "a/b/s"), next(inside, "s"), next(new Caller(s, "a", hello), "b/s")]).toEqual([
    1, 2, 3,
  ]);
  expect(next(new Caller(s, "a/b", hello), "s")).toBe(2);
});

test.each([
  ["kv.append", { prefix: "", value: "" }],
  ["kv.append", { prefix: "//", value: "" }],
  ["kv.txn", { success: [{ append: { prefix: "x", value: "", sequence: "" } }] }],
  ["lock.acquire", { name: "", ttlMs: 1_000 }],
  ["kv.compact", { revision: 1 }],
  ["role.grant", { role: "r", prefix: "", verbs: ["read"] }],
  ["role.revoke", { role: "r", prefix: "" }],
] as const)("%s %j is rejected", (op, params) => {
  expect(world().inside.call(op, params).error).toMatchObject({
    code: "INVALID_PARAMETER",
    message: expect.stringMatching(/namespace|empty/),
  });
});

test("the prefix counts towards the length of a name", () => {
  const { inside } = world();
  const push = (length: number) =>
    inside.call("queue.push", { name: "q".repeat(length), value: "" }).error;
  expect(push(252)).toBeUndefined();
  expect(push(253)).toMatchObject({ code: "KEY_TOO_LARGE", details: { limitBytes: 252 } });
});

test("a lease that is also used outside reveals no outside name", () => {
  const { root, inside } = world();
  const { lease } = inside.call("lease.grant", { ttlMs: 60_000 }).ok;
  expect(inside.call("lease.list").ok.leases).toEqual([]);
  const { key } = root.call("lock.acquire", { name: "x", lease }).ok;
  inside.call("kv.put", { key: "k", value: "", lease });
  expect(inside.call("lease.get", { lease }).ok).toMatchObject({ keys: ["k"], keyCount: 1 });
  expect(inside.call("lease.list").ok.leases).toMatchObject([{ lease, keyCount: 1 }]);
  root.call("lock.break", { key });
  expect(root.call("lease.keepalive", { lease }).ok.deadlines).toMatchObject([{ key }]);
  expect(inside.call("lease.keepalive", { lease }).ok.deadlines).toEqual([]);
  root.call("lock.break", { key, force: true });
  expect(inside.messages.filter(({ event }) => event !== undefined)).toEqual([]);
});

test("leases are filtered before they are paged", () => {
  const { s, inside } = world();
  const other = s.client();
  const ids = Array.from({ length: 1_200 }, (_, n) => (0x1000 + n).toString(16));
  s.results(...ids.map(lease => other.call("lease.grant", { lease, ttlMs: 60_000 })));
  inside.call("queue.push", { name: "q", value: "" });
  inside.call("queue.claim", { name: "q", lease: ids[700] });
  inside.call("partition.join", { name: "p", count: 1, lease: ids[1_199] });
  const page = (after?: string) => inside.call("lease.list", { limit: 1, after }).ok;
  expect(page()).toMatchObject({ leases: [{ lease: ids[700] }], more: true });
  expect(page(ids[700])).toMatchObject({ leases: [{ lease: ids[1_199] }], more: false });
});

test("mutes of the cluster keep their names, and the cursor of mutes is relative", () => {
  const { root, inside } = world();
  const mute = { forMs: 60_000, why: "known" };
  root.call("diagnosis.mute", { kind: "lock", name: "outside", ...mute });
  inside.call("diagnosis.mute", { kind: "member", name: "n1", ...mute });
  for (const name of ["x", "y"]) inside.call("diagnosis.mute", { kind: "lock", name, ...mute });
  inside.call("diagnosis.mute", { kind: "queue", name: "q", ...mute });
  const pages: Message[] = [];
  do pages.push(inside.call("diagnosis.mutes", { limit: 1, after: pages.at(-1)?.next }).ok);
  while (pages.at(-1).next !== undefined && pages.length < 9);
  expect(pages.map(({ mutes }) => mutes[0].name)).toEqual(["x", "y", "n1", "q"]);
  expect(JSON.stringify(pages)).not.toContain("a/b");
  expect(root.call("diagnosis.mutes").ok.mutes).toContainEqual(
    expect.objectContaining({ kind: "member", name: "n1" }),
  );
});

test("a list of leases is expensive in a namespace, however short its page", () => {
  const cost = (isInNamespace: boolean) =>
    costOf("lease.list", { limit: 1 }, undefined, isInNamespace);
  expect([cost(false), cost(true)?.isRead]).toEqual([null, true]);
});

test("a queue whose full name is the namespace's prefix is not listed", () => {
  const { root, inside } = world();
  for (const name of ["a/b/", "a/b/q"]) root.call("queue.push", { name, value: "" });
  expect(inside.call("queue.list").ok.queues).toMatchObject([{ name: "q" }]);
});

test("roles have full names, and a list without a prefix shows what the user may see", () => {
  const { s, root, inside } = world();
  for (const name of ["mine/q", "theirs/q"]) inside.call("queue.push", { name, value: "" });
  s.loop.runUntil(() => root.call("role.add", { role: "r" }).ok !== undefined, 5_000);
  root.call("role.grant", { role: "r", prefix: "a/b/mine/", verbs: ["read"] });
  for (const user of ["root", "ana"]) root.call("user.add", { user, password: "long enough" });
  root.call("user.grant", { user: "ana", role: "r" });
  const { token } = root.call("token.create", { user: "ana" }).ok;
  expect(inside.call("role.get", { role: "r" }).ok.permissions).toMatchObject([
    { prefix: "a/b/mine/" },
  ]);
  root.call("auth.configure", { mode: "on" });
  s.loop.advance(2_000);
  const ana = new Caller(s, "a/b", { token });
  expect(ana.call("queue.list").ok.queues).toMatchObject([{ name: "mine/q" }]);
  expect(ana.call("queue.list", { prefix: "" }).error).toMatchObject({
    code: "PERMISSION_DENIED",
    message: expect.stringContaining("begin with a/b/"),
    details: { prefix: "" },
  });
  const { details } = ana.call("kv.range", { key: "k", toEnd: true }).error;
  expect(details).toEqual({ user: "ana", verb: "read", key: "k", toEnd: true });
});

test.each([
  ["holdfast who a.b/x", "holdfast who x"],
  ["holdfast who a.b/a.b/x", "holdfast who a.b/x"],
  ["holdfast break 'a.b/x y' --key 'a.b/x y/1'", "holdfast break 'x y' --key 'x y/1'"],
  ["holdfast who 'a.b/it'\\''s --key a.b/x'", "holdfast who 'it'\\''s --key a.b/x'"],
  ["holdfast who aXb/x", "holdfast who aXb/x"],
  ["holdfast who a.b/--endpoints=other", undefined],
  ["holdfast who 'a.b/-x y'", undefined],
  ["holdfast who a.b/=ls", undefined],
  ["holdfast del a.b/", undefined],
])("the suggestion %s becomes %s", (full, relative) => {
  expect(new RelativeTexts("a.b/").command(full)).toBe(relative);
});

test("a sentence keeps the text of users, and loses the prefix of known names and commands", () => {
  const text = 'a/x failed: "no a/file". Use holdfast job show a/y, or holdfast who a/-z';
  expect(new RelativeTexts("a/").prose(text, ["a/x"])).toBe(
    'x failed: "no a/file". Use holdfast job show y, or holdfast who NAME',
  );
});
