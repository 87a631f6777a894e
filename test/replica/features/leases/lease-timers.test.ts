import { describe, expect, it, vi } from "vitest";
import { RPC } from "../../../../src/replica/kernel/rpc/wire.js";
import { SINCE, StateMachine } from "../../../../src/state/index.js";
import { type Asked, type Client, Cluster } from "../../cluster.js";
import { MixedCluster } from "../../mixed-cluster.js";

const TTL = 1_000;

function granted(s: Cluster, client: Client): string {
  return s.result(client.call("lease.grant", { ttlMs: TTL })).lease;
}

type Held = { readonly key: string; readonly lease: string };

/** The key of a grant of that lock. */
function heldKey(s: Cluster, client: Client, name: string, lease: string): string {
  const grant = s.result(client.call("lock.acquire", { name, lease }));
  if (!("key" in grant)) throw new Error("not granted");
  return grant.key;
}

describe("lease timers", () => {
  it("a lease ends after its TTL, not before, and the connection that attached it is notified", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.loop.advance(TTL - 20);
    expect(client.of("leaseEnded")).toEqual([]);
    s.loop.advance(100);
    expect(client.of("leaseEnded")).toEqual([{ event: "leaseEnded", lease, reason: "expired" }]);
  });

  it("kept alive, it does not expire", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    for (let i = 0; i < 10; i++) {
      s.loop.advance(TTL / 2);
      s.result(client.call("lease.keepalive", { lease }));
    }
    expect(client.of("leaseEnded")).toEqual([]);
  });

  it("one whose expiry was skipped is left alone for as long as the state says", () => {
    const s = new Cluster(1);
    const client = s.client();
    const [lease, other] = [granted(s, client), granted(s, client)];
    const isPostponed = vi.spyOn(StateMachine.prototype, "isExpiryPostponed");
    isPostponed.mockImplementation(id => id === lease);
    s.loop.advance(5 * TTL);
    expect(client.of("leaseEnded")).toEqual([
      { event: "leaseEnded", lease: other, reason: "expired" },
    ]);
    expect(
      s
        .commandsCommitted()
        .flat()
        .filter(kind => kind === "lease.expire"),
    ).toHaveLength(1);
    isPostponed.mockRestore();
    s.loop.advance(2_000);
    expect(client.of("leaseEnded")).toMatchObject([{ lease: other }, { lease }]);
  });

  it("leases due together are ended by one command", () => {
    const s = new Cluster(1);
    const client = s.client();
    s.results(...Array.from({ length: 100 }, () => client.call("lease.grant", { ttlMs: TTL })));
    s.loop.advance(TTL + 100);
    expect(
      s
        .commandsCommitted()
        .flat()
        .filter(kind => kind === "lease.expire"),
    ).toHaveLength(1);
    expect(client.of("leaseEnded")).toHaveLength(100);
  });

  it("leases that are due end one after the other if they have too many keys for one command", () => {
    const s = new Cluster(1, {}, { maxKeysPerCommand: 2 });
    const client = s.client();
    const leases = s.results(
      ...Array.from({ length: 5 }, () => client.call("lease.grant", { ttlMs: TTL })),
    );
    leases.forEach(({ lease }, n) => {
      for (const key of [`a${n}`, `b${n}`]) client.call("kv.put", { key, value: "", lease });
    });
    s.loop.advance(TTL + 200);
    expect(client.of("leaseEnded")).toHaveLength(5);
    const ends = s.commandsCommitted().flat();
    expect(ends.filter(kind => kind === "lease.expire")).toHaveLength(5);
  });

  it("a leader that was paused for many TTLs expires nothing when it resumes", () => {
    const s = new Cluster(1);
    const client = s.client();
    const lease = granted(s, client);
    s.loop.stall(20 * TTL);
    s.loop.advance(TTL / 2);
    expect(s.code(client.call("lease.keepalive", { lease }))).toBe("ok");
    expect(client.of("leaseEnded")).toEqual([]);
    s.loop.advance(2 * TTL);
    expect(client.of("leaseEnded")).toHaveLength(1);
  });

  it("a leader that is busy for most of a second again and again expires a lease on time", () => {
    const s = new Cluster(1);
    const client = s.client();
    s.result(client.call("lease.grant", { ttlMs: 5_000 }));
    for (let busyMs = 0; busyMs < 5_600; busyMs += 700) {
      expect(client.of("leaseEnded")).toEqual([]);
      s.loop.stall(700);
      s.loop.settle();
    }
    s.loop.advance(50);
    expect(client.of("leaseEnded")).toHaveLength(1);
  });

  it("a busy leader reads the waiting keep-alives before it expires a lease", () => {
    const s = new Cluster(1);
    const client = s.client();
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 5_000 }));
    s.loop.advance(4_900);
    // Both are late: the status request, and the keep-alive that was sent after it.
    let answer: ReturnType<typeof client.call<"lease.keepalive">> | null = null;
    s.loop.after(21, () => {
      answer = client.call("lease.keepalive", { lease });
    });
    s.loop.stall(900);
    s.loop.advance(100);
    expect(s.code(answer!)).toBe("ok");
    expect(client.of("leaseEnded")).toEqual([]);
  });

  it("a new leader gives every lease its full TTL", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    granted(s, client);
    s.loop.advance(TTL - 100);
    s.logs.elect(s.log(3));
    s.loop.advance(TTL - 100);
    expect(client.of("leaseEnded")).toEqual([]);
    s.loop.advance(200);
    expect(client.of("leaseEnded")).toHaveLength(1);
  });

  it("an expiry proposed by a deposed leader is not proposed again in another term", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.logs.autoCommit = false;
    s.loop.advance(TTL + 100);
    expect(s.log(1).appends.length).toBeGreaterThan(1);
    s.logs.elect(s.log(3));
    s.logs.autoCommit = true;
    s.loop.advance(TTL / 2);
    expect(s.commandsCommitted().flat()).not.toContain("lease.expire");
    expect(s.code(client.call("lease.keepalive", { lease }))).toBe("ok");
  });

  it("an expiry with an unknown outcome is not proposed again while its term lasts", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const first = s.result(client.call("lease.grant", { ttlMs: TTL, lease: "a1" }));
    s.logs.autoCommit = false;
    s.loop.advance(TTL + 100);
    // After it has ended, the same id is granted again; both entries are committed long afterwards.
    const again = client.call("lease.grant", { ttlMs: 30 * TTL, lease: first.lease });
    s.loop.advance(10 * TTL);
    s.logs.commit();
    s.logs.autoCommit = true;
    s.loop.advance(100);
    const ends = s
      .commandsCommitted()
      .flat()
      .filter(kind => kind === "lease.expire");
    expect(ends).toHaveLength(1);
    expect(again.outcome).not.toBeNull();
    expect(s.code(client.call("lease.get", { lease: first.lease }))).toBe("ok");
    expect(client.of("leaseEnded")).toHaveLength(1);
  });

  // Between the proposal and its entry the lease can be revoked and granted again under its id.
  it("an expiry applies to the lease for which it was proposed, and to none with the same id created in between", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    s.result(client.call("lease.grant", { ttlMs: TTL, lease: "a1" }));
    s.logs.autoCommit = false;
    // Both are in the log, but not applied, when the leader finds that the first one has expired.
    client.call("lease.revoke", { lease: "a1" });
    const again = client.call("lease.grant", { ttlMs: 30 * TTL, lease: "a1" });
    s.loop.advance(3 * TTL);
    s.logs.commit();
    s.logs.autoCommit = true;
    s.loop.advance(TTL);
    expect(s.commandsCommitted().flat()).toContain("lease.expire");
    expect(s.code(again)).toBe("ok");
    expect(s.code(client.call("lease.get", { lease: "a1" }))).toBe("ok");
  });

  it("an expiry that waited long for its place in the log, and did not get it, is proposed again", () => {
    const s = new Cluster(1);
    const client = s.client();
    const lease = granted(s, client);
    s.logs.autoCommit = false;
    // With many proposals pending, group commit delays a single command.
    for (let n = 0; n < 10; n++) client.call("kv.put", { key: `k${n}`, value: "" });
    s.loop.advance(20 * TTL);
    s.log(1).refuseAppends = true;
    s.logs.commit();
    s.loop.advance(100);
    s.log(1).refuseAppends = false;
    s.logs.autoCommit = true;
    s.loop.advance(TTL);
    expect(client.of("leaseEnded")).toEqual([{ event: "leaseEnded", lease, reason: "expired" }]);
  });

  it("a keep-alive of a lease whose expiry is in progress is answered when its outcome is known", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.logs.autoCommit = false;
    s.loop.advance(TTL + 100);
    const call = client.call("lease.keepalive", { lease });
    s.loop.advance(200);
    expect(call.outcome).toBeNull();
    s.logs.commit();
    expect(s.code(call)).toBe("LEASE_ENDED");
  });

  it("a lease that was kept alive together with one whose expiry is in progress is extended all the same", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const late = granted(s, client);
    s.loop.advance(TTL / 2);
    const inTime = granted(s, client);
    s.logs.autoCommit = false;
    s.loop.advance(TTL / 2 + 100);
    const call = client.call("lease.keepalive", { leases: [late, inTime] });
    s.loop.advance(10);
    expect(call.outcome).not.toBeNull();
    expect(s.result(call)).toEqual({
      leases: [{ lease: late }, { lease: inTime, ttlMs: TTL, remainingMs: TTL }],
      paceMs: 500,
    });
    s.loop.advance(TTL - 100);
    s.logs.autoCommit = true;
    s.logs.commit();
    s.loop.advance(10);
    expect(client.of("leaseEnded").map(({ lease }) => lease)).toEqual([late]);
  });

  it.each([1, 2])("keep-alives at node %i do not wait for another client's expiry", node => {
    const s = new Cluster(3);
    const [stranger, holder] = [s.client(node), s.client(node)];
    const late = granted(s, stranger);
    const { lease } = s.result(holder.call("lease.grant", { ttlMs: 60_000 }));
    s.logs.autoCommit = false;
    s.loop.advance(TTL + 100);
    const undecided = stranger.call("lease.keepalive", { lease: late });
    for (let n = 0; n < 30; n++) {
      const healthy = holder.call("lease.keepalive", { lease });
      s.loop.advance(10);
      expect(healthy.outcome).not.toBeNull();
      expect(s.result(healthy)).toMatchObject({ remainingMs: 60_000 });
    }
    expect(undecided.outcome).toBeNull();
    s.logs.commit();
    expect(s.code(undecided)).toBe("LEASE_ENDED");
  });

  it("a lease whose keep-alive arrived in time does not expire during the round", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.loop.advance(TTL - 50);
    s.log(1).heldConfirmations = [];
    const call = client.call("lease.keepalive", { lease });
    s.loop.advance(500);
    expect(s.commandsCommitted().flat()).not.toContain("lease.expire");
    for (const confirm of s.log(1).heldConfirmations ?? []) confirm();
    s.log(1).heldConfirmations = null;
    expect(s.code(call)).toBe("ok");
    s.loop.advance(TTL - 50);
    expect(client.of("leaseEnded")).toEqual([]);
  });

  it("an append that was refused is retried", () => {
    const s = new Cluster(1);
    const client = s.client();
    granted(s, client);
    s.log(1).refuseAppends = true;
    s.loop.advance(TTL + 500);
    expect(client.of("leaseEnded")).toEqual([]);
    s.log(1).refuseAppends = false;
    s.loop.advance(100);
    expect(client.of("leaseEnded")).toHaveLength(1);
  });

  it("any node returns the remaining time of a lease, from the leader", () => {
    const s = new Cluster(3);
    const client = s.client(3);
    const lease = granted(s, client);
    s.loop.advance(400);
    const got = s.result(client.call("lease.get", { lease }));
    expect(got.remainingMs).toBeGreaterThan(500);
    expect(got.remainingMs).toBeLessThanOrEqual(620);
    expect(got).toMatchObject({ keys: [], keyCount: 0 });
    const { leases } = s.result(client.call("lease.list", {}));
    expect(leases.map(({ lease: id }) => id)).toEqual([lease]);
  });

  it("the loss of a grant is pushed before the end of its lease", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.result(client.call("lock.acquire", { name: "a", lease }));
    s.result(s.client(1).call("lease.revoke", { lease }));
    s.loop.settle();
    expect(client.events.map(({ event }) => event)).toEqual(["lost", "leaseEnded"]);
    expect(client.of("lost")[0]).toMatchObject({ name: "a", lease, reason: "revoked" });
  });

  it.each([1, 2])(
    "a grant that another connection of node %i released is a loss, reported at once",
    node => {
      const s = new Cluster(3);
      const client = s.client(2);
      const lease = granted(s, client);
      const key = heldKey(s, client, "a", lease);
      const other = s.client(node);
      s.result(other.call("lock.release", { key }, { idempotencyKey: "k" }));
      s.loop.settle();
      expect(client.events).toMatchObject([{ event: "lost", key, lease, reason: "released" }]);
      expect(other.events).toEqual([]);
    },
  );

  it("other grants on the lease of a released grant are lost, also for the connection that released it", () => {
    const s = MixedCluster.upgraded(3, SINCE.unsharedPrivateLeases - 1);
    const [owner, guest] = [s.client(), s.client()];
    const own = s.result(owner.call("lock.acquire", { name: "a", ttlMs: TTL })) as Held;
    const key = heldKey(s, guest, "b", own.lease);
    s.result(owner.call("lock.release", { key: own.key }));
    const lost = { event: "lost", lease: own.lease, reason: "released" };
    expect(owner.events).toMatchObject([{ ...lost, key }]);
    expect(guest.events).toMatchObject([
      { ...lost, key },
      { ...lost, key: own.key },
    ]);
  });

  it("a grant that came too late to be delivered is released without an event", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, s.client(1));
    const asked = client.call("lock.acquire", { name: "a", lease, minRemainingMs: 2 * TTL });
    expect(s.code(asked)).toBe("NOT_HELD");
    expect(s.code(client.call("lock.acquire", { name: "a", lease }))).toBe("ok");
    expect(client.events).toEqual([]);
  });

  it.each([
    ["is committed", "NOT_HELD"],
    ["is never committed", "OUTCOME_UNKNOWN"],
  ])("a grant that came too late is reported as released only when that %s", (how, code) => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, s.client(1));
    const asked = client.call("lock.acquire", { name: "a", lease, minRemainingMs: 2 * TTL });
    s.loop.runUntil(() => s.commandsCommitted().flat().includes("lock.acquire"), 1_000);
    s.logs.autoCommit = false;
    s.loop.advance(100);
    expect(asked.outcome).toBeNull();
    if (how === "is committed") s.logs.commit();
    expect(s.code(asked)).toBe(code);
  });

  it("a grant with a private lease is not delivered either with less remaining time than requested", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const asked = client.call("lock.acquire", { name: "a", ttlMs: TTL, minRemainingMs: 2 * TTL });
    expect(s.code(asked)).toBe("NOT_HELD");
    const lease = granted(s, client);
    expect(s.code(client.call("lock.acquire", { name: "a", lease }))).toBe("ok");
  });

  it("a grant is not delivered if its remaining time cannot be confirmed", () => {
    const s = new Cluster(3);
    const { lease } = s.result(s.client(1).call("lease.grant", { ttlMs: 60_000 }));
    s.logs.askFate = (_from, _to, question) => (question[1] === RPC.remaining ? "lose" : "deliver");
    const client = s.client(2);
    const asked = client.call("lock.acquire", { name: "a", lease, minRemainingMs: 1 });
    expect(s.code(asked)).toBe("NOT_HELD");
  });

  it("a release by its owner is no loss", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    const grant = s.result(client.call("lock.acquire", { name: "a", lease }));
    if (!("key" in grant)) throw new Error("not granted");
    s.result(client.call("lock.release", { key: grant.key }));
    s.loop.settle();
    expect(client.events).toEqual([]);
  });

  it("a snapshot that skipped the end of a grant notifies its holder, whose lease lives on", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    const client = s.client(2);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    const [gone = "", stays = ""] = ["a", "b"].map(name => heldKey(s, client, name, lease));
    s.log(2).lagging = true;
    s.result(s.client(1).call("kv.delete", { key: gone }));
    s.result(s.client(1).call("kv.put", { key: "c", value: "", lease }));
    s.loop.advance(1_000);
    expect(client.events).toEqual([]);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(client.events).toMatchObject([{ event: "lost", key: gone, lease, reason: "deleted" }]);
    expect(s.result(client.call("lock.check", { key: stays }))).toMatchObject({ held: true });
  });

  it("an end that a snapshot skipped and the state has forgotten since is reported all the same", () => {
    const s = new Cluster(2, { snapshotAfterBytes: 1 }, { endedEntriesKept: 0 });
    const client = s.client(2);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    const key = heldKey(s, client, "a", lease);
    s.log(2).lagging = true;
    s.result(s.client(1).call("kv.delete", { key }));
    s.result(s.client(1).call("kv.put", { key: "c", value: "" }));
    s.loop.advance(1_000);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(client.events).toMatchObject([{ event: "lost", key, lease, reason: "forgotten" }]);
  });

  it("a grant that a snapshot ended together with its lease is reported before the lease", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    const client = s.client(2);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    const key = heldKey(s, client, "a", lease);
    s.log(2).lagging = true;
    s.result(s.client(1).call("lease.revoke", { lease }));
    s.loop.advance(1_000);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(client.events).toMatchObject([
      { event: "lost", key, reason: "revoked" },
      { event: "leaseEnded", lease, reason: "revoked" },
    ]);
  });

  it("a lease that a node does not know yet is not reported as ended by an older snapshot", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    s.log(2).lagging = true;
    s.result(s.client(1).call("kv.put", { key: "c", value: "" }));
    s.loop.advance(1_000);
    const older = s.log(1).snapshots.length;
    const { lease } = s.result(s.client(1).call("lease.grant", { ttlMs: 60_000 }));
    const client = s.client(2);
    client.connection.attachLeases([lease]);
    s.log(1).snapshots.splice(older);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(client.events).toEqual([]);
    s.result(s.client(1).call("lease.revoke", { lease }));
    s.loop.settle();
    expect(client.events).toMatchObject([{ event: "leaseEnded", lease, reason: "revoked" }]);
  });

  it("a connection that has seen many leases end is notified of the next one's losses", () => {
    const s = new Cluster(1, { maxLeasesPerConnection: 2 });
    const client = s.client();
    const { key: first } = s.result(client.call("lock.acquire", { name: "a", ttlMs: TTL })) as Held;
    s.result(client.call("lock.release", { key: first }));
    s.result(client.call("lease.revoke", { lease: granted(s, client) }));
    for (const name of ["b", "c"]) {
      const lease = granted(s, client);
      const key = heldKey(s, client, name, lease);
      s.result(s.client().call("lease.revoke", { lease }));
      expect(client.events.slice(-2)).toMatchObject([
        { event: "lost", key, reason: "revoked" },
        { event: "leaseEnded", lease, reason: "revoked" },
      ]);
    }
  });

  it("a connection with the maximum number of leases gets no other, and a named error", () => {
    const s = new Cluster(1, { maxLeasesPerConnection: 2 });
    const client = s.client();
    const [first] = [granted(s, client), granted(s, client)];
    expect(s.code(client.call("lease.grant", { ttlMs: TTL }))).toBe("TOO_MANY_REQUESTS");
    const own = client.call("lock.acquire", { name: "a", ttlMs: TTL });
    expect(s.code(own)).toBe("TOO_MANY_REQUESTS");
    const { lease: other } = s.result(s.client().call("lease.grant", { ttlMs: TTL }));
    const foreign = client.call("lock.acquire", { name: "a", lease: other });
    expect(s.code(foreign)).toBe("TOO_MANY_REQUESTS");
    const run = { job: "report", slot: 1 };
    const claims = [
      client.call("slot.claim", { ...run, ttlMs: TTL }),
      client.call("slot.claim", { ...run, lease: other }),
    ];
    for (const claim of claims) expect(s.code(claim)).toBe("TOO_MANY_REQUESTS");
    expect(s.commandsCommitted().flat()).toHaveLength(3);
    expect(s.code(client.call("lock.acquire", { name: "a", lease: first }))).toBe("ok");
  });

  it("the remaining time of a lease is also returned over a connection to which none is attached", () => {
    const s = new Cluster(3);
    const shared = s.caller(2);
    const { lease } = s.result(shared.call("lease.grant", { ttlMs: 10_000 }));
    const left = (call: Asked<"lock.acquire"> | Asked<"slot.claim">): number =>
      (s.result<"lock.acquire" | "slot.claim">(call) as { remainingMs: number }).remainingMs;
    s.loop.advance(4_000);
    expect(left(shared.call("lock.acquire", { name: "a", lease }))).toBeCloseTo(6_000, -2);
    s.result(shared.call("lease.keepalive", { lease }));
    s.loop.advance(1_000);
    expect(left(shared.call("lock.acquire", { name: "b", lease }))).toBeCloseTo(9_000, -2);
    const run = { job: "report", slot: 1 };
    expect(left(shared.call("slot.claim", { ...run, lease }))).toBeCloseTo(9_000, -2);
  });

  it("a grant repeated after its lease has ended counts against no limit of the connection", () => {
    const s = new Cluster(1, { maxLeasesPerConnection: 1 });
    const client = s.client();
    const context = { request: { client: "00000000000000c1", number: 1, low: 1 } };
    const { lease } = s.result(s.client().call("lease.grant", { ttlMs: TTL }, context));
    s.result(s.client().call("lease.revoke", { lease }));
    expect(s.result(client.call("lease.grant", { ttlMs: TTL }, context)).remainingMs).toBe(0);
    expect(s.code(client.call("lease.grant", { ttlMs: TTL }))).toBe("ok");
  });

  it("cluster time is paused without a leader and never goes back", () => {
    const s = new Cluster(3);
    const put = () => s.result(s.client(1).call("kv.put", { key: "k", value: "" }));
    const time = () => s.replicas[0]!.coordinator.status().clusterTimeMs;
    put();
    s.loop.advance(5_000);
    put();
    const before = time();
    expect(before).toBeGreaterThanOrEqual(5_000);
    s.logs.depose();
    s.loop.advance(60_000);
    s.logs.elect(s.log(2));
    s.loop.settle();
    put();
    expect(time()).toBeGreaterThanOrEqual(before);
    expect(time()).toBeLessThan(before + 5_000);
  });
});

// A reason without a code would stop the leader when another node asks for it.
