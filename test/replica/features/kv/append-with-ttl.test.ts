import { expect, it } from "vitest";
import { ADMIN_TOKEN, type Client, Cluster } from "../../cluster.js";

const TTL = 10_000;

const append = (client: Client, more: object = {}, context: object = {}) =>
  client.call("kv.append", { prefix: "line", value: "v", ttlMs: TTL, ...more }, context);

const line = (s: Cluster): unknown[] =>
  s.result(s.client().call("kv.range", { prefix: "line/" })).records.map(({ key }) => key);

it("a participant that stops renewing leaves the line, and the others keep their order", () => {
  const s = new Cluster(3);
  const [, ...alive] = [1, 2, 3].map(node => s.result(append(s.client(node))));
  s.loop.advance(TTL - 1_000);
  expect(line(s)).toHaveLength(3);
  for (const { lease } of alive) s.result(s.client().call("lease.keepalive", { lease: lease! }));
  s.loop.advance(3_000);
  expect(line(s)).toEqual(alive.map(({ key }) => key));
});

it.each([
  ["an Idempotency-Key", { idempotencyKey: "one" }],
  ["a request ID", { request: { client: "7f3a51c09be2d488", number: 1, low: 1 } }],
])("a retry with %s returns the first key, and its lease while the key has it", (_what, id) => {
  const s = new Cluster(3);
  const first = s.result(append(s.client(1), {}, id));
  expect(s.result(append(s.client(2), {}, id))).toEqual(first);
  expect(line(s)).toEqual([first.key]);
  s.result(s.client().call("kv.put", { key: first.key, value: "other", ttlMs: TTL }));
  expect(s.result(append(s.client(3), {}, id))).toEqual({ ...first, lease: undefined });
  s.loop.advance(TTL + 2_000);
  expect(s.result(append(s.client(3), {}, id))).toEqual({ ...first, lease: undefined });
  expect(line(s)).toEqual([]);
});

it("obeys heldBy", () => {
  const s = new Cluster(1);
  const grant = s.result(s.client().call("lock.acquire", { name: "guard", ttlMs: TTL }));
  const { key } = grant as { key: string };
  expect(s.code(append(s.client(), { heldBy: { key } }))).toBe("ok");
  s.result(s.client().call("lock.release", { key }));
  expect(s.code(append(s.client(), { heldBy: { key } }))).toBe("NOT_HELD");
  expect(line(s)).toHaveLength(1);
});

it("needs only the permission to append, also to renew and revoke its lease", () => {
  const s = new Cluster(1);
  s.loop.advance(1_000);
  const root = s.known({ token: ADMIN_TOKEN });
  for (const user of ["root", "ana"]) s.result(root.call("user.add", { user }));
  s.result(root.call("role.add", { role: "r" }));
  s.result(root.call("role.grant", { role: "r", prefix: "line", verbs: ["append"] }));
  s.result(root.call("user.grant", { user: "ana", role: "r" }));
  s.result(root.call("auth.configure", { mode: "on" }));
  const ana = s.known({ certificate: "ana" });
  expect(s.code(append(ana, { prefix: "other" }))).toBe("PERMISSION_DENIED");
  const lease = s.result(append(ana)).lease!;
  expect(s.code(ana.call("lease.keepalive", { lease }))).toBe("ok");
  expect(s.result(ana.call("lease.revoke", { lease }))).toMatchObject({ revoked: true });
});
