/** Rights on running nodes: who is who, and what becomes of what is under way when one is taken. */
import type { ResultOf } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { ADMIN_TOKEN, type Client, Cluster } from "../../cluster.js";

const TTL = 10_000;
const ROOT = { user: "root", password: "secret of root" };
const ANA = { user: "ana", password: "secret of ana" };
const EVERYWHERE = { prefix: "" };

/** A cluster whose members have agreed on the format that has users; root is one. */
function upgraded(nodes: number): Cluster {
  const s = new Cluster(nodes);
  s.loop.runUntil(() => s.code(s.client().call("user.add", ROOT)) === "ok", 5_000);
  return s;
}

/** Rights are enforced; ana may read and take locks below `open/`. */
function enforced(nodes = 3): { s: Cluster; root: Client } {
  const s = upgraded(nodes);
  const anybody = s.client();
  s.result(anybody.call("user.add", ANA));
  s.result(anybody.call("role.add", { role: "r" }));
  const verbs = ["read", "lock"] as const;
  s.result(anybody.call("role.grant", { role: "r", verbs, prefix: "open/" }));
  s.result(anybody.call("user.grant", { user: "ana", role: "r" }));
  s.result(anybody.call("auth.configure", { mode: "on" }));
  return { s, root: s.known(ROOT) };
}

const acquire = (client: Client, name: string) =>
  client.call("lock.acquire", { name, ttlMs: TTL, waitMs: -1 });

describe("a client", () => {
  it("is who its password, token, session or certificate says, at every node", () => {
    const { s, root } = enforced();
    const { token } = s.result(root.call("token.create", { user: "ana", label: "ci" }));
    const session = s.result(s.client(2).call("auth.login", ANA));
    const proofs = [ANA, { token }, { token: session.token }, { certificate: "ana" }];
    const by = ["password", "token", "token", "certificate"];
    for (const node of [1, 2, 3])
      expect(proofs.map(proof => s.result(s.known(proof, node).call("auth.whoami", {})))).toEqual(
        by.map(one => ({ user: "ana", by: one, roles: ["r"] })),
      );
    const admin = s.result(s.known({ token: ADMIN_TOKEN }, 2).call("auth.whoami", {}));
    expect(admin).toMatchObject({ roles: ["root"] });
  });

  it("without a right hears which prefix an administrator has to name", () => {
    const { s } = enforced();
    const refused = acquire(s.known(ANA), "jobs/1");
    expect(s.code(refused)).toBe("PERMISSION_DENIED");
    const message = expect.stringContaining("grant it for the prefix jobs/1/");
    expect(refused.outcome).toMatchObject({ failure: { message } });
  });

  it("that is nobody hears why, from each node, and is served nothing", () => {
    const { s } = enforced();
    const wrong = [
      { token: "hfk_x" },
      { certificate: "zoe" },
      { user: "ana", password: "x" },
      { user: "zoe", password: "x" },
    ];
    const clients = [s.client(2), ...wrong.map(proof => s.known(proof, 2))];
    for (const client of clients) {
      expect(s.code(client.call("kv.get", { key: "open/a" }))).toBe("NOT_AUTHENTICATED");
      expect(s.code(client.call("lease.grant", { ttlMs: TTL }))).toBe("NOT_AUTHENTICATED");
      expect(s.result(client.call("auth.whoami", {})).roles).toEqual([]);
    }
    const messages = clients.map(client => {
      const asked = client.call("kv.get", { key: "open/a" });
      s.code(asked);
      return asked.outcome?.ok === false ? asked.outcome.failure.message : "";
    });
    expect(new Set(messages).size).toBe(5);
    // Whether there is such a user is not told.
    expect(messages[3]?.replace("ana", "zoe")).toBe(messages[4]);
  });

  it("that is not known here gets the node's status although there is no leader", () => {
    const s = new Cluster(3);
    s.logs.depose();
    s.loop.settle();
    const proofs = [{ token: "hfk_x" }, { certificate: "zoe" }, ANA];
    const sinceMs = s.loop.monotonicMs();
    const asked = proofs.map(proof => s.known(proof, 2).call("cluster.status", {}));
    s.loop.settle();
    expect(s.loop.monotonicMs() - sinceMs).toBeLessThan(1_000);
    expect(asked.map(({ outcome }) => outcome)).toEqual(
      proofs.map(() => ({ ok: true, result: expect.objectContaining({ state: "no-quorum" }) })),
    );
  });

  it("waits after a wrong password, and nobody else does", () => {
    const { s } = enforced(1);
    const login = (address: string, password: string) => {
      const client = s.client();
      client.connection.caller = { user: 0, credential: 0, name: "", address, revision: 0 };
      return s.code(client.call("auth.login", { user: "ana", password }));
    };
    expect(login("10.0.0.1", "x")).toBe("NOT_AUTHENTICATED");
    expect(login("10.0.0.1", ANA.password)).toBe("TOO_MANY_LOGINS");
    expect(login("10.0.0.2", ANA.password)).toBe("ok");
    s.loop.advance(1_000);
    expect(login("10.0.0.1", "x")).toBe("NOT_AUTHENTICATED");
    s.loop.advance(1_000);
    expect(login("10.0.0.1", "y")).toBe("TOO_MANY_LOGINS");
    s.loop.advance(1_000);
    expect(login("10.0.0.1", ANA.password)).toBe("ok");
  });

  it("gets the session that others with the same password get in the same moment", () => {
    const { s } = enforced(1);
    const logins = Array.from({ length: 300 }, () => s.client().call("auth.login", ANA));
    expect(new Set(s.results(...logins).map(({ token }) => token)).size).toBe(1);
  });

  it("keeps its session while it uses it", () => {
    const { s } = enforced(1);
    const { token, ttlMs } = s.result(s.client().call("auth.login", ANA));
    const code = () => s.code(s.known({ token }).call("kv.range", { prefix: "open/" }));
    for (let i = 0; i < 4; i++) {
      s.loop.advance(ttlMs * 0.7);
      expect(code()).toBe("ok");
    }
    s.loop.advance(ttlMs + 1_000);
    expect(code()).toBe("NOT_AUTHENTICATED");
  });
});

it("an Idempotency-Key belongs to one user, also for keys with a TTL", () => {
  const { s, root } = enforced(1);
  s.result(root.call("role.grant", { role: "r", verbs: ["write"], prefix: "open/" }));
  const put = (client: Client, key: string) =>
    client.call("kv.put", { key, value: "", ttlMs: TTL }, { idempotencyKey: "order-17" });
  const codes = [put(root, "open/a"), put(s.known(ANA), "open/b")].map(asked => s.code(asked));
  expect(codes).toEqual(["ok", "ok"]);
});

describe("a right", () => {
  it("counts at every node as soon as it is given, and no more when it is taken", () => {
    const { s, root } = enforced();
    const ana = s.known(ANA, 3);
    const read = () => s.code(ana.call("kv.range", { prefix: "new/" }));
    for (let i = 0; i < 5; i++) {
      expect(read()).toBe("PERMISSION_DENIED");
      const range = { role: "r", prefix: "new/" };
      s.result(root.call("role.grant", { ...range, verbs: ["read"] }));
      expect(read()).toBe("ok");
      s.result(root.call("role.revoke", range));
    }
  });

  it("that is taken ends the watches that it allowed, and no others", () => {
    const { s, root } = enforced();
    const ana = s.known(ANA, 2);
    const watch = (prefix: string, call: number) =>
      s.result(ana.call("watch.start", { prefix }, { id: call }));
    s.result(root.call("role.grant", { role: "r", prefix: "also/", verbs: ["read"] }));
    watch("open/", 1);
    watch("also/", 2);
    expect(s.code(ana.call("watch.start", EVERYWHERE))).toBe("PERMISSION_DENIED");
    s.result(root.call("role.revoke", { role: "r", prefix: "open/" }));
    s.result(root.call("kv.put", { key: "open/a", value: "secret" }));
    s.result(root.call("kv.put", { key: "also/a", value: "told" }));
    s.loop.advance(1_000);
    expect(ana.of("end")).toMatchObject([{ id: 1, error: { code: "PERMISSION_DENIED" } }]);
    expect(JSON.stringify(ana.events)).toContain("told");
    expect(JSON.stringify(ana.events)).not.toContain("secret");
  });

  it("that is taken ends what waits for it, with the right that is missing", () => {
    const { s, root } = enforced();
    s.result(root.call("role.grant", { role: "r", prefix: "q/", verbs: ["work"] }));
    s.result(acquire(root, "open/l"));
    const ana = s.known(ANA, 2);
    const { lease } = s.result(ana.call("lease.grant", { ttlMs: TTL }));
    const waits = [
      acquire(ana, "open/l"),
      ana.call("lock.acquire", { name: "open/l", lease, waitMs: 3_600_000 }),
      ana.call("queue.claim", { name: "q", lease, waitMs: -1 }),
    ];
    s.loop.advance(1_000);
    expect(waits.map(({ outcome }) => outcome)).toEqual([null, null, null]);
    s.result(root.call("user.revoke", { user: "ana", role: "r" }));
    expect(waits.map(wait => s.code(wait))).toEqual(waits.map(() => "PERMISSION_DENIED"));
    expect(s.result(root.call("lock.inspect", { name: "open/l" })).waiterCount).toBe(0);
  });

  it("that is enforced leaves those who have not logged in a minute for what they hold", () => {
    const s = upgraded(3);
    const anybody = s.client(2);
    const { lease } = s.result(anybody.call("lease.grant", { ttlMs: TTL }));
    s.result(anybody.call("lock.acquire", { name: "open/l", lease }));
    s.result(anybody.call("auth.configure", { mode: "on" }));
    const root = s.known(ROOT);
    const keep = () => s.code(anybody.call("lease.keepalive", { leases: [lease] }));
    for (let i = 0; i < 11; i++) {
      s.loop.advance(5_000);
      expect(keep()).toBe("ok");
      expect(s.code(anybody.call("lock.acquire", { name: "open/m", lease }))).toBe(
        "NOT_AUTHENTICATED",
      );
    }
    s.loop.advance(5_000);
    expect(keep()).toBe("NOT_AUTHENTICATED");
    expect(s.result(acquire(root, "open/l"))).toMatchObject({ name: "open/l" });
  });

  it("that is taken is reported to a holder, who has a minute to release", () => {
    const { s, root } = enforced();
    const ana = s.known(ANA, 2);
    const { lease } = s.result(ana.call("lease.grant", { ttlMs: 3_600_000 }));
    s.result(ana.call("lock.acquire", { name: "open/l", lease }));
    const next = root.call("lock.acquire", { name: "open/l", ttlMs: 3_600_000, waitMs: -1 });
    s.result(root.call("user.revoke", { user: "ana", role: "r" }));
    s.loop.advance(50_000);
    const why = 'user ana has no right to "lock" any more';
    expect(ana.of("yield")).toMatchObject([{ name: "open/l", by: "the cluster", why }]);
    expect(next.outcome).toBeNull();
    s.loop.advance(11_000);
    expect(s.result(next)).toMatchObject({ name: "open/l" });
    expect(ana.of("lost")).toMatchObject([{ name: "open/l", reason: "broken", why }]);
    const broken = s.audit.filter(({ operation }) => operation === "lock.break");
    expect(broken).toMatchObject([{ caller: { name: "(cluster)" }, subject: { why } }]);
  });

  it("that is revoked is named in the lock's history if the holder releases in time", () => {
    const { s, root } = enforced();
    const ana = s.known(ANA, 2);
    const { lease } = s.result(ana.call("lease.grant", { ttlMs: 3_600_000 }));
    const grant = s.result(ana.call("lock.acquire", { name: "open/l", lease }));
    s.result(root.call("user.revoke", { user: "ana", role: "r" }));
    s.loop.advance(1_000);
    expect(ana.of("yield")).toMatchObject([{ breaks: true }]);
    s.result(ana.call("lock.release", { key: "key" in grant ? grant.key : "" }));
    expect(s.result(root.call("lock.inspect", { name: "open/l" })).recent).toMatchObject([
      { reason: "released", pendingBreak: { by: "the cluster" } },
    ]);
  });

  it("is missing where a lease is another user's, and where all leases are listed", () => {
    const { s, root } = enforced();
    const { lease } = s.result(root.call("lease.grant", { ttlMs: TTL }));
    const ana = s.known(ANA, 2);
    const denied = [
      ana.call("lease.get", { lease }),
      ana.call("lease.keepalive", { lease }),
      ana.call("lease.keepalive", { leases: [lease] }),
      ana.call("lease.revoke", { lease }),
      ana.call("lease.list", {}),
      ana.call("lock.acquire", { name: "open/l", lease }),
      ana.call("cluster.transfer", {}),
      ana.call("cluster.finalize", {}),
      ana.call("user.get", { user: "root" }),
      ana.call("token.create", { user: "root" }),
    ];
    expect(denied.map(asked => s.code(asked))).toEqual(denied.map(() => "PERMISSION_DENIED"));
    const own = s.result(ana.call("lease.grant", { ttlMs: TTL }));
    expect(s.code(ana.call("lease.keepalive", { lease: own.lease }))).toBe("ok");
    expect(s.result(ana.call("user.get", { user: "ana" })).roles).toEqual(["r"]);
  });
});

describe("the audit log", () => {
  it.each(["queue.dropkeys", "sequence.dropkeys"] as const)(
    "records %s with its reason",
    operation => {
      const { s, root } = enforced();
      s.loop.advance(1_000);
      const subject = { name: "orders", by: "root@ops1", why: "out of memory" };
      s.result(root.call(operation, subject));
      expect(s.audit.at(-1)).toMatchObject({ operation, subject });
    },
  );

  it("has changes, breaks and refusals, without values and secrets", () => {
    const { s, root } = enforced();
    const ana = s.known(ANA, 2);
    const value = "value of ana";
    for (let i = 0; i < 3; i++) s.code(ana.call("kv.put", { key: "a", value }));
    const held = s.result(acquire(root, "open/l")) as ResultOf<"lock.wait">;
    s.result(root.call("lock.break", { key: held.key, why: "stuck" }));
    const said = { by: "root@ops1", why: "orders of a test" };
    s.result(root.call("queue.purge", { name: "orders", ...said }));
    expect(s.audit.at(-1)).toMatchObject({ operation: "queue.purge", subject: said });
    const { token } = s.result(root.call("token.create", { user: "ana" }));
    const told = s.audit.map(({ operation, result, caller }) => [operation, result, caller.name]);
    expect(told.slice(-4)).toEqual([
      ["kv.put", "PERMISSION_DENIED", "ana"],
      ["lock.break", "done", "root"],
      ["queue.purge", "done", "root"],
      ["token.create", "done", "root"],
    ]);
    expect(told).toContainEqual(["user.add", "done", ""]);
    const text = JSON.stringify(s.audit);
    for (const secret of [value, token, ROOT.password, ANA.password])
      expect(text).not.toContain(secret);
    s.loop.advance(60_000);
    s.code(s.known(ANA, 2).call("kv.put", { key: "a", value }));
    expect(s.audit.at(-1)).toMatchObject({ operation: "kv.put", untold: 2 });
  });

  it("has what would be refused, while everything is allowed", () => {
    const s = upgraded(1);
    const anybody = s.client();
    s.result(anybody.call("auth.configure", { mode: "report" }));
    s.result(anybody.call("kv.put", { key: "a", value: "b" }));
    s.result(anybody.call("kv.get", { key: "a" }));
    expect(s.audit.slice(-2)).toMatchObject([
      { operation: "kv.put", result: "WOULD_BE_DENIED", subject: { key: "a" } },
      { operation: "kv.get", result: "WOULD_BE_DENIED", subject: { key: "a" } },
    ]);
  });
});
