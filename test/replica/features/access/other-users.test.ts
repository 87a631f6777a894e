/**
 * A second user tries every operation on the locks, waits, leases, items and runs of a first user.
 * The second user has every verb except those that are meant to reach other users' work.
 */
import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import type { CallContext } from "../../../../src/replica/coordinator/index.js";
import { ADMIN_TOKEN, type Client, Cluster } from "../../cluster.js";

const TTL_MS = 600_000;
const [LOCK, JOB, QUEUE, SET] = ["app/lock", "app/job", "app/queue", "app/set"];
const WAITING = { name: LOCK, ttlMs: TTL_MS, waitMs: 500_000 };
const SAME_KEY: CallContext = { idempotencyKey: "order-42" };

class World extends Cluster {
  readonly root = this.known({ token: ADMIN_TOKEN });
  readonly tokens: Record<string, string> = {};
  readonly ana: Client;

  constructor(verbsOfBob = ["read", "lock", "append"]) {
    super(2);
    this.loop.advance(1_000);
    for (const [user, verbs] of Object.entries({ root: [], ana: ["write"], bob: verbsOfBob })) {
      this.do("user.add", { user });
      if (user !== "root") {
        this.do("role.add", { role: user });
        this.do("role.grant", { role: user, prefix: "app/", verbs });
      }
      this.do("user.grant", { user, role: user });
      this.tokens[user] = this.do("token.create", { user }).token;
    }
    this.do("auth.configure", { mode: "on" });
    this.loop.advance(100);
    this.ana = this.known({ token: this.tokens.ana! });
  }

  // biome-ignore lint/suspicious/noExplicitAny: the results of all operations
  do(operation: OperationName, params: object, client = this.root): any {
    return this.result(client.call(operation, params as never));
  }

  /** A connection like that of an HTTP request, whose abort makes the node clean up. */
  bob(): Client {
    const client = this.caller(2);
    client.connection.caller = this.known({ token: this.tokens.bob! }, 2).connection.caller;
    return client;
  }

  /** Lets the first user take one of everything. */
  take() {
    const own = (operation: OperationName, params: object) => this.do(operation, params, this.ana);
    const { lease } = own("lease.grant", { ttlMs: TTL_MS });
    const held = own("lock.acquire", { name: LOCK, lease });
    const wait = this.ana.call("lock.acquire", WAITING, SAME_KEY);
    own("job.define", { job: JOB, cron: "0 3 29 2 *" });
    own("job.run", { job: JOB });
    const run = own("job.claim", { job: JOB, lease, waitMs: 5_000 });
    own("partition.join", { name: SET, count: 2, lease });
    own("queue.push", { name: QUEUE, value: "mail", dedupeKey: "k" });
    const [item] = own("queue.claim", { name: QUEUE, lease }).items;
    const [waiter] = own("lock.inspect", { name: LOCK }).waiters;
    const keys: { key: string }[] = [held, waiter, run].map(({ key }) => ({ key }));
    const grants = [...keys, ...[held, run].map(({ name, token }) => ({ name, token }))];
    const [{ id: tokenId }] = own("token.list", {}).tokens;
    this.loop.advance(2_000);
    const claim = { name: QUEUE, token: item.token };
    return { lease, held, waiter, wait, run, item, claim, keys, grants, tokenId };
  }

  /** Everything that the first user would miss. */
  belongings({ lease, keys, held, run, wait }: Taken) {
    const { remainingMs, ...attached } = this.do("lease.get", { lease }, this.ana);
    return {
      isRenewed: remainingMs > TTL_MS - 1_900,
      keys: attached.keys,
      versions: keys.map(key => this.do("kv.get", key).version),
      holders: [held, run].map(({ name }) => {
        const [{ key, asked, progress }] = this.do("lock.inspect", { name }, this.ana).holders;
        return { key, asked, progress };
      }),
      claimed: this.do("queue.inspect", { name: QUEUE }).claimed,
      workers: this.do("partition.inspect", { name: SET }).workers,
      events: this.ana.events.length,
      wait: wait.outcome,
    };
  }
}

type Taken = ReturnType<World["take"]>;
/** Returns the parameters of the calls to try. */
type Attempts = (of: Taken) => object[];

const each = (targets: object[], ...more: object[]) =>
  targets.flatMap(target => more.map(fields => ({ ...target, ...fields })));
const job = JOB;

/** Each of these calls must be denied. */
const DENIED: Partial<Record<OperationName, Attempts>> = {
  "kv.put": of => [
    ...each(of.keys, { value: "x" }, { keepValue: true, keepLease: true }),
    { key: `${LOCK}/${of.lease}`, value: "", lease: of.lease },
  ],
  "kv.append": ({ lease }) => [{ prefix: LOCK, value: "", lease }],
  "kv.delete": of => [...of.keys, { prefix: "app/" }],
  "kv.compact": of => [{ revision: of.held.token }],
  "kv.txn": of => [
    ...of.keys.map(key => ({ success: [{ delete: key }] })),
    { success: [{ ack: of.claim }] },
  ],
  "lease.keepalive": ({ lease }) => [{ lease }, { leases: [lease] }],
  "lease.lengthen": ({ lease }) => [{ lease, ttlMs: 86_400_000 }],
  "lease.revoke": ({ lease }) => [{ lease }],
  "lease.get": ({ lease }) => [{ lease }],
  "lock.acquire": ({ lease }) => [{ name: "app/other", lease }],
  "lock.wait": of => each(of.keys, {}, { waitMs: 1 }, { minRemainingMs: TTL_MS + 1 }),
  "lock.release": of => each(of.grants, {}, { toKey: of.waiter.key }),
  "lock.annotate": of => each(of.grants, { progress: "x" }),
  "lock.yield": of => [...of.grants, { name: LOCK }],
  "lock.break": of => each(of.grants, {}, { force: true }),
  "lock.configure": () => [{ name: LOCK, maxHoldMs: 1 }],
  "slot.claim": ({ lease }) => [{ job: "app/other", slot: 1, lease }],
  "slot.finish": of => each(of.grants, { outcome: "done" }),
  "slot.forget": () => [{ job }],
  "job.report": ({ lease }) => [{ job, lease, everyMs: 60_000 }],
  "job.claim": ({ lease }) => [{ job, lease }],
  "job.stop": of => [{ job }, { job, slot: of.run.slot }],
  "job.forget": () => [{ job }],
  "job.attach": of => [{ key: of.run.key, output: "x" }],
  "election.campaign": ({ lease }) => [{ name: "app/other", lease }],
  "election.proclaim": of => each(of.grants, { value: "x" }),
  "election.resign": of => of.grants,
  "partition.join": ({ lease }) =>
    each([{ name: SET }, { name: "app/other" }], { count: 2, lease }),
  "partition.leave": ({ lease }) => [{ name: SET, lease }],
  "partition.forget": () => [{ name: SET }],
  "queue.claim": ({ lease }) => [{ name: QUEUE, lease }],
  "queue.extend": of => [of.claim],
  "queue.ack": of => [of.claim],
  "queue.nack": of => [of.claim],
  "queue.requeue": of => [{ name: QUEUE, ids: [of.item.id] }],
  "queue.purge": of => [{ name: QUEUE, ids: [of.item.id] }],
  "queue.cancel": () => [{ name: QUEUE, dedupeKey: "k", includeRunning: true }],
  "queue.dropkeys": () => [{ name: QUEUE }],
  "sequence.dropkeys": () => [{ name: "app/n" }],
  "queue.configuretenants": () => [{ name: QUEUE, label: "tenant" }],
  "queue.limittenant": () => [{ name: QUEUE, tenant: "t", paused: true }],
  "queue.configure": () => [{ name: QUEUE, maxRunMs: 1_000 }],
  "sequence.next": of => [{ name: "app/n", item: { queue: QUEUE, token: of.item.token } }],
  "diagnosis.expect": () => [{ kind: "lock", name: LOCK, permanent: true }],
  "diagnosis.mute": () => [{ kind: "lock", name: LOCK, forMs: 60_000, why: "x" }],
  "diagnosis.unmute": () => [{ kind: "lock", name: LOCK }],
  "recovery.update": () => [{ quietMs: 0, releaseSequences: true }],
  "auth.configure": () => [{ mode: "off" }],
  "user.remove": () => [{ user: "ana" }],
  "user.password": () => [{ user: "ana", password: "a new password" }],
  "user.grant": () => [{ user: "bob", role: "ana" }],
  "user.revoke": () => [{ user: "ana", role: "ana" }],
  "role.remove": () => [{ role: "ana" }],
  "role.grant": () => [{ role: "ana", prefix: "app/", verbs: ["read"] }],
  "role.revoke": () => [{ role: "ana", prefix: "app/" }],
  "token.create": () => [{ user: "ana" }],
  "token.revoke": of => [{ id: of.tokenId }],
};

/** The second user may make these calls, but they must not affect the first user's work. */
const HARMLESS: Partial<Record<OperationName, Attempts>> = {
  "lease.grant": ({ lease }) => [{ lease, ttlMs: 1_000 }],
  "lock.acquire": () => [WAITING],
  "lock.check": of => of.grants,
  "slot.claim": of => [{ job, slot: of.run.slot, ttlMs: TTL_MS, retry: true }],
  "job.define": () => [{ job, cron: "0 4 29 2 *", maxRunMs: 1_000 }],
  "job.claim": () => [{ job, ttlMs: TTL_MS }],
  "job.pause": () => [{ job }],
  "job.resume": () => [{ job }],
  "job.run": () => [{ job }],
  "job.request": of => [{ job, slot: of.run.slot }],
  "job.stop": () => [{ job, requested: true }],
  "job.describe": () => [{ job, description: "x" }],
  "queue.push": () => [{ name: QUEUE, value: "x" }],
  "auth.logout": () => [{}],
};

/** These writes have no parameter that could name a user's work. */
const UNRELATED: readonly OperationName[] = [
  ...(["sequence.set", "sequence.drop", "auth.login", "user.add", "role.add"] as const),
  ...(["cluster.add", "cluster.promote", "cluster.remove", "cluster.update"] as const),
  "cluster.transfer",
  "cluster.finalize",
  // Its permissions are tested in ../namespaces, because it needs a namespace.
  "namespace.clear",
];

test("every operation that writes is tried", () => {
  const listed = [...Object.keys({ ...DENIED, ...HARMLESS }), ...UNRELATED];
  const writes = Object.entries(OPERATION_TABLE).filter(([, { kind }]) => kind === "write");
  expect(writes.map(([name]) => name).filter(name => !listed.includes(name))).toEqual([]);
});

/** Makes each call with and without an idempotency key, and then abandons it. */
function attempt(operation: string, attempts: Attempts, lags: boolean): Set<string> {
  const s = new World();
  const { caller } = s.bob().connection;
  s.log(2).lagging = lags;
  const taken = s.take();
  const before = s.belongings(taken);
  expect(before).toMatchObject({ isRenewed: false, claimed: 1, wait: null });
  const calls = attempts(taken).flatMap((params, at) =>
    [{}, at === 0 ? SAME_KEY : { idempotencyKey: `key-${at}` }].map(context => {
      const bob = s.caller(2);
      bob.connection.caller = caller;
      return { bob, asked: bob.call(operation as OperationName, params as never, context) };
    }),
  );
  s.loop.advance(50);
  s.log(2).lagging = false;
  s.log(2).catchUp();
  s.loop.advance(200);
  for (const { asked } of calls) asked.call.cancel();
  const codes = calls.map(({ asked }) => s.code(asked));
  for (const { bob } of calls) bob.connection.close(true);
  s.loop.advance(1_200);
  expect(s.belongings(taken)).toEqual(before);
  return new Set(codes);
}

describe.each([
  ["is up to date", false],
  ["does not know the first user's work yet", true],
])("on a node that %s", (_, lags) => {
  test.each(Object.entries(DENIED))("%s is denied", (operation, attempts) => {
    expect([...attempt(operation, attempts, lags)]).toEqual(["PERMISSION_DENIED"]);
  });

  test.each(Object.entries(HARMLESS))("%s does no harm", (operation, attempts) => {
    expect([...attempt(operation, attempts, lags)]).not.toContain("PERMISSION_DENIED");
  });
});

test("a copy of an acquire whose token was revoked does not release the grant", () => {
  const s = new World();
  const { lease } = s.do("lease.grant", { ttlMs: TTL_MS }, s.ana);
  const { key } = s.do("lock.acquire", { name: LOCK, ttlMs: TTL_MS });
  const request = { name: LOCK, lease, waitMs: -1, minRemainingMs: TTL_MS - 1_000 };
  s.ana.call("lock.acquire", request, SAME_KEY);
  s.loop.advance(2_000);
  s.do("token.revoke", { id: s.do("token.list", { user: "ana" }).tokens[0].id });
  const rotated = s.known({ token: s.do("token.create", { user: "ana" }).token }, 2);
  const retry = rotated.call("lock.acquire", request, SAME_KEY);
  s.loop.advance(100);
  s.do("lock.release", { key });
  expect(s.code(retry)).toBe("ok");
  s.loop.advance(100);
  expect(s.do("lock.inspect", { name: LOCK }).holders).toMatchObject([{ lease }]);
});

describe("lock.wait with the break permission", () => {
  test("fails when the permission is revoked, and then cancels nothing", () => {
    const s = new World(["lock", "break"]);
    const { waiter, wait } = s.take();
    const asked = s.bob().call("lock.wait", { key: waiter.key, waitMs: 1_000 });
    s.loop.advance(100);
    expect(asked.outcome).toBeNull();
    s.do("role.grant", { role: "bob", prefix: "app/", verbs: ["lock"] });
    s.loop.advance(2_000);
    expect([s.code(asked), wait.outcome]).toEqual(["PERMISSION_DENIED", null]);
  });

  test("neither renews the other user's lease nor receives its events", () => {
    const s = new World(["write"]);
    const taken = s.take();
    const { key } = taken.held;
    const bob = s.known({ token: s.tokens.bob! });
    expect(s.code(bob.call("lock.wait", { key }))).toBe("ok");
    expect(s.code(bob.call("lock.wait", { key, minRemainingMs: TTL_MS }))).toBe(
      "INVALID_PARAMETER",
    );
    expect(s.belongings(taken).isRenewed).toBe(false);
    s.do("lease.revoke", { lease: taken.lease });
    s.loop.advance(100);
    expect(bob.events).toEqual([]);
  });
});
