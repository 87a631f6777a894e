/**
 * Two teams share the prefix `shared/` and nothing else. The second team makes every call that
 * returns data, and must learn no name, value or error of the first team.
 */
import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { afterEach, describe, expect, test, vi } from "vitest";
import { LeaseRpc } from "../../../../src/replica/features/leases/lease-rpc.js";
import { ADMIN_TOKEN, type Client, Cluster } from "../../cluster.js";
import { writeFormat } from "../../older-format.js";

const TTL_MS = 600_000;
const SECRET = /secret/i;
const SHARED = "shared/db";
const CLIENT = "0123456789abcdef";

afterEach(() => void vi.restoreAllMocks());

class World extends Cluster {
  readonly root = this.known({ token: ADMIN_TOKEN });

  constructor() {
    super(2);
    this.loop.advance(1_000);
    this.do("user.add", { user: "root" });
    this.do("user.grant", { user: "root", role: "root" });
    for (const user of ["a", "b"]) {
      this.do("user.add", { user });
      this.do("role.add", { role: user });
      this.do("user.grant", { user, role: user });
      for (const prefix of [`${user}/`, "shared/"])
        this.do("role.grant", { role: user, prefix, verbs: ["read", "write", "configure"] });
    }
    this.do("auth.configure", { mode: "on" });
    this.loop.advance(100);
  }

  // biome-ignore lint/suspicious/noExplicitAny: the results of all operations
  do(operation: OperationName, params: object, client = this.root): any {
    return this.result(client.call(operation, params as never));
  }

  /** Makes the second node skip the entries that it lags behind by. */
  installSnapshot(): void {
    const count = this.log(1).snapshots.length;
    this.log(1).host.snapshotWanted();
    this.loop.runUntil(() => this.log(1).snapshots[count]?.done === true, 30_000);
    this.log(2).jump(this.log(1));
    this.loop.advance(100);
    this.log(2).lagging = false;
  }

  /** Each connection has a token of its own. */
  login(user: string, node = 1): Client & { tokenId: number } {
    const { token, id } = this.do("token.create", { user });
    return Object.assign(this.known({ token }, node), { tokenId: id });
  }

  /** Creates one object of each kind under the team's prefix, with as many problems as possible. */
  fill(team: string, word: string) {
    const client = this.login(team);
    const own = (operation: OperationName, params: object) => this.do(operation, params, client);
    const name = (kind: string) => `${team}/${word}-${kind}`;
    const { lease } = own("lease.grant", { ttlMs: TTL_MS, owner: `${word}-host` });
    own("kv.put", { key: name("key"), value: word, lease });
    own("diagnosis.expect", { kind: "lock", name: name("lock"), holdMs: 1_000 });
    own("diagnosis.mute", { kind: "lock", name: name("muted"), forMs: TTL_MS, why: word });
    const held = own("lock.acquire", { name: name("lock"), lease });
    client.call("lock.acquire", { name: name("lock"), ttlMs: TTL_MS, waitMs: -1 });
    own("election.campaign", { name: name("election"), lease, value: word });
    own("job.define", { job: name("job"), cron: "0 3 29 2 *" });
    own("job.run", { job: name("job") });
    const run = own("job.claim", { job: name("job"), lease, waitMs: 5_000 });
    own("job.attach", { key: run.key, output: word });
    own("slot.finish", { key: run.key, outcome: "failed", note: word });
    own("partition.join", { name: name("set"), count: 2, lease });
    own("queue.push", { name: name("queue"), value: word, group: word });
    own("queue.claim", { name: name("queue"), lease });
    own("sequence.next", { name: name("sequence") });
    return { client, lease, held };
  }
}

/** Team a holds one shared lock together with a private lock, and waits for another such pair. */
function begin() {
  const s = new World();
  const { client, lease, held } = s.fill("a", "secret");
  s.fill("b", "own");
  const names = ["a/secret-part", SHARED];
  const { keys } = s.do("lock.acquire", { names, ttlMs: TTL_MS }, client);
  const pair = { names: ["a/secret-lock", "shared/next"], ttlMs: TTL_MS, waitMs: -1 };
  client.call("lock.acquire", pair);
  s.loop.advance(5_000);
  const { holders, waiters } = s.do("lock.inspect", { name: "shared/next" });
  const shared = [keys[1], [...holders, ...waiters][0].key].map(key => ({ key }));
  return { s, client, lease, held, shared };
}

type Known = Pick<ReturnType<typeof begin>, "lease" | "shared">;
const lists = () => [{}, { prefix: "" }, { prefix: "a" }, { onlyVisible: true, prefix: "" }];
const paged = () => [...lists(), { limit: 1 }, { after: "a/" }];
const named = () => [{ name: SHARED }, { name: "shared/next" }, { name: "a" }];
const jobs = () => [{ job: SHARED }, { job: "a" }];
const none = () => [{}];
const everything = () => [{ prefix: "" }, { prefix: "shared/" }, { key: "\0", toEnd: true }];

/** The parameters contain only what team b can see or guess. */
const CALLS: Partial<Record<OperationName, (known: Known) => object[]>> = {
  "kv.get": ({ shared }) => shared,
  "kv.range": everything,
  "watch.start": () => everything().map(span => ({ ...span, fromRevision: 1 })),
  "lease.get": ({ lease }) => [{ lease }],
  "lease.list": none,
  "lock.acquire": () =>
    [SHARED, "shared/next"].map(name => ({ name, ttlMs: TTL_MS, waitMs: 3_000, position: true })),
  "lock.wait": ({ shared }) => shared.map(key => ({ ...key, waitMs: 3_000, position: true })),
  "lock.break": ({ shared }) => shared,
  "lock.check": ({ shared }) => shared,
  "lock.inspect": named,
  "lock.list": () => [...paged(), { orderBy: "wait" }, { owner: "x", limit: 1 }],
  "slot.list": jobs,
  "slot.jobs": paged,
  "job.claim": () => [{ job: SHARED, ttlMs: TTL_MS, waitMs: 1_000 }],
  "job.get": jobs,
  "job.list": paged,
  "job.runs": jobs,
  "job.preview": jobs,
  "job.output": () => [{ job: "a", slot: 1 }],
  "election.campaign": () => [{ name: "shared/next", ttlMs: TTL_MS, waitMs: 1_000 }],
  "election.leader": named,
  "election.observe": named,
  "election.list": () => [{}, { prefix: "a" }],
  "partition.observe": ({ lease }) => [{ name: SHARED, lease }],
  "partition.list": paged,
  "partition.inspect": named,
  "queue.claim": () => [{ name: SHARED, ttlMs: TTL_MS, waitMs: 1_000 }],
  "queue.inspect": named,
  "queue.list": () => [...paged(), { workers: true }],
  "queue.groups": named,
  "queue.tenants": named,
  "queue.items": named,
  "queue.find": () => named().map(params => ({ ...params, dedupeKey: "k" })),
  "sequence.get": named,
  "sequence.list": paged,
  "diagnosis.list": none,
  "diagnosis.explain": named,
  "diagnosis.find": () => [{ text: "a/" }, { text: "e" }],
  "diagnosis.history": none,
  "diagnosis.expectations": () => [{ kind: "lock" }, { kind: "lock", limit: 1 }],
  "diagnosis.mutes": () => [{}, { limit: 1 }],
  "client.list": () => [{}, { name: SHARED }, { search: "host" }],
  "live.next": () => [{ reads: [{ operation: "lock.list" }, { operation: "job.list" }] }],
  "namespace.inspect": none,
  "activity.lock": named,
  "activity.queue": named,
  "cluster.status": none,
  "cluster.members": none,
  "cluster.releases": none,
  "recovery.get": none,
  "auth.status": none,
  "auth.whoami": none,
  "user.get": () => [{ user: "a" }],
  "user.list": none,
  "role.get": () => [{ role: "a" }],
  "role.list": none,
  "token.list": () => [{}, { user: "a" }],
};

test("every operation that reads, streams or waits is tried", () => {
  const needed = Object.entries(OPERATION_TABLE).filter(
    ([, { kind, wait }]) => kind !== "write" || wait !== "prompt",
  );
  expect(needed.map(([name]) => name).filter(name => !(name in CALLS))).toEqual([]);
});

test.each(Object.entries(CALLS))("%s reveals nothing of the other team", (operation, attempts) => {
  const { s, client, held, ...known } = begin();
  const b = s.login("b", 2);
  const calls = attempts(known).map((params, id) =>
    b.call(operation as OperationName, params as never, { id }),
  );
  s.loop.advance(4_000);
  s.do("lock.release", { key: held.key }, client);
  s.do("kv.put", { key: "a/secret-key", value: "later" }, client);
  s.do("kv.delete", { prefix: "a/", locks: true }, client);
  s.loop.advance(1_000);
  const outcomes = calls.map(({ outcome }) => outcome);
  expect(outcomes).not.toContain(null);
  expect(JSON.stringify([outcomes, b.events])).not.toMatch(SECRET);
});

describe("a list without a prefix", () => {
  test.each([
    ["lock.list", {}, "b/own-lock"],
    ["lock.list", { limit: 1, after: "b/own-election" }, "b/own-lock"],
    ["slot.jobs", {}, "b/own-job"],
    ["job.list", {}, "b/own-job"],
    ["partition.list", {}, "b/own-set"],
    ["queue.list", {}, "b/own-queue"],
    ["sequence.list", {}, "b/own-sequence"],
    ["diagnosis.expectations", { kind: "lock" }, "b/own-lock"],
    ["diagnosis.mutes", { limit: 1 }, "b/own-muted"],
  ] as const)("%s %j shows the caller's names", (operation, params, name) => {
    const { s } = begin();
    expect(JSON.stringify(s.do(operation, params, s.login("b")))).toContain(`"${name}"`);
  });

  test("pages through the visible locks of an owner", () => {
    const s = new World();
    const names = ["a/1", "b/1", "b/2", "b/3", "c/1", "shared/1"];
    for (const name of names)
      s.do("lock.acquire", { name, ttlMs: TTL_MS, owner: name === "b/2" ? "y" : "x" });
    const b = s.login("b");
    const found: string[] = [];
    for (let page = { more: true, next: "" }; page.more; ) {
      const { locks, ...place } = s.do("lock.list", { owner: "x", limit: 1, after: page.next }, b);
      found.push(...locks.map(({ name }: { name: string }) => name));
      page = place;
    }
    expect(found).toEqual(["b/1", "b/3", "shared/1"]);
  });

  test.each([
    ["job.list", { prefix: "" }],
    ["job.list", { onlyVisible: false }],
    ["kv.range", { prefix: "" }],
    ["kv.range", { key: "\0", toEnd: true }],
  ] as const)("%s %j asks for everything, and is advised to name a prefix", (operation, params) => {
    const s = new World();
    const asked = s.login("b").call(operation, params);
    expect(s.code(asked)).toBe("PERMISSION_DENIED");
    expect(JSON.stringify(asked.outcome)).toMatch(/for all keys; name a prefix/);
  });
});

test("a team that forgets the slash of its prefix is told to add it", () => {
  const s = new World();
  const asked = s.login("b").call("lock.list", { prefix: "b" });
  expect(s.code(asked)).toBe("PERMISSION_DENIED");
  expect(JSON.stringify(asked.outcome)).toContain("a longer prefix such as b/,");
});

describe("the events of a lease", () => {
  const breakLock = (s: World, client: Client, name: string) => {
    const { key } = s.do("lock.acquire", { name, lease: "1" }, client);
    s.do("lock.yield", { key, why: "secret" });
    s.do("lock.break", { key, force: true, why: "secret" });
    s.loop.advance(100);
  };

  test.each([
    ["another user", true, false],
    ["a client without credentials", false, false],
    ["another user whose node learns of the lease from a snapshot", true, true],
  ])("do not reach %s that has named the ID in advance", (_, hasToken, isSkipped) => {
    const s = new World();
    const early = hasToken ? s.login("b", 2) : s.client(2);
    const [a, second] = [s.login("a"), s.login("a", 2)];
    for (const one of [early, second]) one.connection.attachLeases(["1"]);
    s.log(2).lagging = isSkipped;
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, a);
    if (isSkipped) s.installSnapshot();
    breakLock(s, a, "a/secret");
    s.do("lease.revoke", { lease: "1" });
    s.loop.advance(100);
    expect(early.events).toEqual([]);
    expect(second.events.map(({ event }) => event)).toEqual(["yield", "lost", "leaseEnded"]);
  });

  test("stop when a snapshot shows that another user has reused the ID", () => {
    const s = new World();
    const [a, b] = [s.login("a"), s.login("b", 2)];
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, b);
    s.log(2).lagging = true;
    s.do("lease.revoke", { lease: "1" });
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, a);
    s.installSnapshot();
    breakLock(s, a, "a/secret");
    expect(b.events).toEqual([{ event: "leaseEnded", lease: "1", reason: "forgotten" }]);
  });

  test("are not named by a keep-alive that was admitted before the lease existed", () => {
    const s = new World();
    const [a, b] = [s.login("a"), s.login("b", 2)];
    const request = LeaseRpc.prototype.request;
    let send = (): void => {};
    vi.spyOn(LeaseRpc.prototype, "request").mockImplementationOnce(function (
      this: LeaseRpc,
      ...all
    ) {
      send = () => void request.apply(this, all);
      return true;
    });
    const asked = b.call("lease.keepalive", { lease: "1" });
    s.loop.advance(100);
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, a);
    a.call("lock.break", { key: s.do("lock.acquire", { name: "a/secret", lease: "1" }, a).key });
    s.loop.advance(100);
    send();
    expect(s.code(asked)).toBe("UNAVAILABLE");
  });

  test("reach the holder of an anonymous lease after enforcement has begun", () => {
    const s = new World();
    s.do("auth.configure", { mode: "off" });
    const holder = s.client();
    const { key } = s.do("lock.acquire", { name: "a/lock", ttlMs: TTL_MS }, holder);
    s.do("auth.configure", { mode: "on" });
    s.do("lock.break", { key, force: true });
    s.loop.advance(100);
    expect(holder.of("lost")).toMatchObject([{ key }]);
  });

  test.each([false, true])(
    "reach an administrator who holds a lock with that lease (token revoked: %s)",
    isRevoked => {
      const s = new World();
      const admin = s.login("root");
      s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, s.login("a"));
      s.do("lock.acquire", { name: "a/lock", lease: "1" }, admin);
      if (isRevoked) s.do("token.revoke", { id: admin.tokenId });
      s.do("lease.revoke", { lease: "1" });
      s.loop.advance(100);
      expect(admin.events.map(({ event }) => event)).toEqual(["lost", "leaseEnded"]);
    },
  );

  test("tell a revoked token nothing about a grant that it was waiting for", () => {
    const s = new World();
    const [stolen, a] = [s.login("a"), s.login("a")];
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, stolen);
    const { key } = s.do("lock.acquire", { name: "a/lock", ttlMs: TTL_MS });
    const request = { name: "a/lock", lease: "1", waitMs: -1 };
    const asked = stolen.call("lock.acquire", request, { idempotencyKey: "1" });
    s.loop.advance(100);
    s.do("token.revoke", { id: stolen.tokenId });
    s.do("lock.acquire", { name: "a/secret", lease: "1" }, a);
    s.do("lock.release", { key });
    expect(s.code(asked)).toBe("OUTCOME_UNKNOWN");
    s.do("lease.revoke", { lease: "1" });
    s.loop.advance(100);
    expect(stolen.events).toMatchObject([{ event: "leaseEnded" }]);
  });

  test("tell a revoked token about its own holds, but not about later holds", () => {
    const s = new World();
    const [stolen, a] = [s.login("a"), s.login("a")];
    s.do("lease.grant", { lease: "1", ttlMs: TTL_MS }, stolen);
    const { key } = s.do("lock.acquire", { name: "a/known", lease: "1" }, stolen);
    const claim = (name: string, client: Client) => {
      s.do("queue.push", { name, value: "" });
      s.do("queue.claim", { name, lease: "1" }, client);
    };
    claim("a/known-queue", stolen);
    s.do("token.revoke", { id: stolen.tokenId });
    breakLock(s, a, "a/secret");
    claim("a/secret-queue", a);
    s.do("role.revoke", { role: "a", prefix: "a/" });
    s.do("lock.break", { key, force: true });
    s.loop.advance(70_000);
    expect(stolen.of("yield")).toMatchObject([{ key }]);
    expect(stolen.of("lost")).toMatchObject([{ key }]);
    expect(stolen.of("itemLost")).toMatchObject([{ name: "a/known-queue" }]);
    expect(a.of("itemLost")).toHaveLength(2);
    expect(JSON.stringify(stolen.events)).not.toMatch(SECRET);
  });
});

test("a wait with a revoked token is no longer told who holds the lock", () => {
  const s = new World();
  const stolen = s.login("a");
  const acquire = { name: "a/lock", ttlMs: TTL_MS, waitMs: -1 };
  const { key } = s.do("lock.acquire", acquire);
  s.root.call("lock.acquire", { ...acquire, owner: "secret" });
  s.loop.advance(100);
  const asked = stolen.call("lock.acquire", { ...acquire, waitMs: 10_000, position: true });
  s.loop.advance(2_000);
  s.do("token.revoke", { id: stolen.tokenId });
  s.do("lock.release", { key });
  expect(s.code(asked)).toBe("NOT_AUTHENTICATED");
  expect(stolen.of("position").map(({ position }) => position)).toEqual([2]);
  expect(JSON.stringify([stolen.events, asked.outcome])).not.toMatch(SECRET);
});

test("a wait for another user's request gets no grant in the entry that revokes it", () => {
  const s = new World();
  const acquire = { name: SHARED, ttlMs: TTL_MS, waitMs: -1 };
  const { key } = s.do("lock.acquire", acquire);
  s.login("a").call("lock.acquire", acquire);
  s.loop.advance(100);
  const [waiter] = s.do("lock.inspect", { name: SHARED }).waiters;
  // A wait would otherwise write the key itself, and that write would be denied.
  s.do("kv.put", { key: waiter.key, value: "", keepValue: true, keepLease: true });
  const asked = s.login("b").call("lock.wait", { key: waiter.key });
  s.loop.advance(100);
  s.root.call("role.revoke", { role: "b", prefix: "shared/" });
  s.root.call("lock.release", { key });
  expect(s.code(asked)).toBe("PERMISSION_DENIED");
});

describe("a client ID", () => {
  const as = (number: number, low = 1) => ({ request: { client: CLIENT, number, low } });
  const next = (s: World, client: Client, context: object) =>
    s.result(client.call("sequence.next", { name: "shared/n" }, context));

  test("has separate responses for each user", () => {
    const s = new World();
    const [a, b] = [s.login("a"), s.login("b")];
    const put = { key: "a/key", value: "secret", prev: true };
    s.result(a.call("kv.put", put, as(1)));
    expect(s.code(b.call("kv.put", put, as(1)))).toBe("PERMISSION_DENIED");
    s.result(b.call("kv.put", { key: "b/key", value: "" }, as(100, 100)));
    expect(s.code(a.call("kv.put", put, as(2)))).toBe("ok");
  });

  test("is common to all users while the log has the format of release 0.6.0", () => {
    writeFormat(7);
    const s = new World();
    const first = next(s, s.login("a"), as(1));
    expect(next(s, s.login("b"), as(1))).toEqual(first);
  });

  test.each(["on", "off"])("does not execute a retry as another user again (mode %s)", mode => {
    const s = new World();
    const [a, b] = [s.login("a"), s.login("b")];
    const params = { name: "shared/n" };
    next(s, a, as(1));
    s.do("auth.configure", { mode });
    const before = s.do("sequence.get", params);
    expect(s.code(b.call("sequence.next", params, as(1)))).toBe("REQUEST_EXPIRED");
    expect(s.do("sequence.get", params).nextNumber).toBe(before.nextNumber);
    expect(s.code(b.call("sequence.next", params, as(2)))).toBe("ok");
  });

  test("cannot be blocked by another user's denied copy of a request", () => {
    const s = new World();
    const put = { key: "a/key", value: "" };
    expect(s.code(s.login("b").call("kv.put", put, as(1)))).toBe("PERMISSION_DENIED");
    expect(s.code(s.login("a").call("kv.put", put, as(1)))).toBe("ok");
  });

  test("executes a retry once, across a change of the token or of the mode", () => {
    const s = new World();
    const [a, b] = [s.login("a"), s.login("b")];
    const first = next(s, a, as(1));
    expect(next(s, s.login("a", 2), as(1))).toEqual(first);
    s.do("auth.configure", { mode: "off" });
    expect(next(s, a, as(1))).toEqual(first);
    const [ofA, ofB] = [next(s, a, as(2)), next(s, b, as(3))];
    s.do("auth.configure", { mode: "on" });
    expect([next(s, a, as(2)), next(s, b, as(3))]).toEqual([ofA, ofB]);
  });

  test("keeps one waiting claim when its request is sent again", () => {
    const s = new World();
    const claim = { name: "a/queue", ttlMs: TTL_MS, waitMs: -1 };
    const first = s.login("a").call("queue.claim", claim, as(1));
    s.loop.advance(100);
    s.login("a", 2).call("queue.claim", claim, as(1));
    expect(s.code(first)).toBe("OUTCOME_UNKNOWN");
  });
});
