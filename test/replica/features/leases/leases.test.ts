import { describe, expect, it } from "vitest";
import type { LeaseStatus } from "../../../../src/replica/coordinator/index.js";
import { type Client, Cluster } from "../../cluster.js";

const TTL = 1_000;

function granted(s: Cluster, client: Client): string {
  return s.result(client.call("lease.grant", { ttlMs: TTL })).lease;
}

describe("grants", () => {
  it("repeated under its key, a grant returns the remaining time, not the full TTL", () => {
    const s = new Cluster(3);
    const again = (node: number) =>
      s.result(s.client(node).call("lease.grant", { ttlMs: 10_000 }, { idempotencyKey: "k" }));
    const { lease, remainingMs } = again(2);
    expect(remainingMs).toBe(10_000);
    s.loop.advance(6_000);
    for (const node of [1, 2, 3]) {
      const told = again(node);
      expect(told.lease).toBe(lease);
      expect(told.remainingMs).toBeGreaterThan(3_800);
      expect(told.remainingMs).toBeLessThanOrEqual(4_000);
    }
  });
});

describe("keep-alives", () => {
  it("one is answered only after a heartbeat round begun after its arrival", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.log(1).heldConfirmations = [];
    const call = client.call("lease.keepalive", { lease, stamp: 77 });
    s.loop.advance(50);
    expect(call.outcome).toBeNull();
    for (const confirm of s.log(1).heldConfirmations ?? []) confirm();
    expect(s.result(call)).toEqual({ lease, ttlMs: TTL, remainingMs: TTL, stamp: 77 });
  });

  it("all of an event-loop iteration share one round and, from a follower, one request", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const leases = Array.from({ length: 10 }, () => client.call("lease.grant", { ttlMs: TTL }));
    const ids = s.results(...leases).map(({ lease }) => lease);
    // The follower first learns which version its leader runs.
    s.loop.advance(50);
    let asks = 0;
    s.logs.askFate = () => {
      asks++;
      return "deliver";
    };
    s.results(...ids.map(lease => client.call("lease.keepalive", { lease })));
    expect(asks).toBe(1);
    expect(s.log(1).confirmations).toBe(1);
  });

  it("a leader cut off from its quorum answers none", () => {
    const s = new Cluster(3);
    const client = s.client(1);
    const lease = granted(s, client);
    s.logs.isolate(s.log(1));
    expect(s.code(client.call("lease.keepalive", { lease }))).toBe("UNAVAILABLE");
  });

  it("a round that was confirmed in an earlier term extends nothing", () => {
    const s = new Cluster(3);
    const client = s.client(1);
    const lease = granted(s, client);
    s.log(1).heldConfirmations = [];
    const call = client.call("lease.keepalive", { lease });
    s.loop.settle();
    const [confirm] = s.log(1).heldConfirmations ?? [];
    s.logs.elect(s.log(2));
    s.loop.settle();
    confirm!();
    s.loop.settle();
    expect(call.outcome).toBeNull();
    // The request is repeated to the new leader, which confirms.
    expect(s.code(call)).toBe("ok");
    expect(s.log(2).confirmations).toBe(1);
  });

  it("several leases in one call: each has its remaining time or the reason of its end", () => {
    const s = new Cluster(3);
    const client = s.client(3);
    const alive = granted(s, client);
    const revoked = granted(s, client);
    s.result(client.call("lease.revoke", { lease: revoked }));
    const call = client.call("lease.keepalive", { leases: [alive, revoked, "abc"], stamp: 5 });
    expect(s.result(call)).toEqual({
      paceMs: 500,
      leases: [
        { lease: alive, ttlMs: TTL, remainingMs: TTL },
        { lease: revoked, ended: { reason: "revoked" } },
        { lease: "abc", ended: { reason: "forgotten" } },
      ],
      stamp: 5,
    });
    expect(s.code(client.call("lease.keepalive", { lease: revoked }))).toBe("LEASE_ENDED");
    expect(s.code(client.call("lease.keepalive", { lease: "abc" }))).toBe("NO_SUCH_LEASE");
  });
});

describe("the leases in a client's hello", () => {
  const standings = (s: Cluster, client: Client, leases: readonly string[]) => {
    const told: (readonly LeaseStatus[] | null)[] = [];
    client.connection.leaseStatuses(leases, standing => told.push(standing));
    expect(told).toEqual([]);
    s.loop.runUntil(() => told.length > 0, 30_000);
    return told[0];
  };

  it("each has its remaining time or the reason of its end, also one that is named twice", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const alive = granted(s, client);
    const revoked = granted(s, client);
    s.result(client.call("lease.revoke", { lease: revoked }));
    const { barriers } = s.log(2);
    const remainingMs = expect.closeTo(TTL, -2);
    expect(standings(s, client, [alive, revoked, "abc", alive])).toEqual([
      { lease: alive, remainingMs },
      { lease: revoked, ended: { reason: "revoked" } },
      { lease: "abc", ended: { reason: "forgotten" } },
      { lease: alive, remainingMs },
    ]);
    expect(s.log(2).barriers).toBe(barriers + 1);
    expect(standings(s, client, [revoked])).toMatchObject([{ ended: {} }]);
  });

  it.each(["its first lease has ended", "it came with a lease that had ended"])(
    "a client's answers are kept by a lease that lives, also when %s",
    how => {
      const s = new Cluster(3, {}, { requestClientKeptMs: 5_000 });
      const before = s.client(1);
      const first = granted(s, before);
      const end = () => s.result(s.client(1).call("lease.revoke", { lease: first }));
      const client = s.client(2);
      if (how.startsWith("its first")) client.connection.attachLeases([first]);
      end();
      if (how.startsWith("it came")) {
        client.connection.attachLeases([first]);
        standings(s, client, [first]);
      }
      s.result(client.call("lease.grant", { ttlMs: 60_000 }));
      const context = { request: { client: "00000000000000c1", number: 1, low: 1 } };
      const append = () =>
        s.result(client.call("kv.append", { prefix: "p", value: "" }, context)).key;
      const key = append();
      s.loop.advance(10_000);
      for (let n = 0; n < 2; n++) s.result(before.call("kv.put", { key: "k", value: "" }));
      expect(append()).toBe(key);
    },
  );

  it("without a leader nothing is reported, and a closed connection gets no callback", () => {
    const s = new Cluster(3);
    const client = s.client(2);
    const lease = granted(s, client);
    s.logs.depose();
    expect(standings(s, client, [lease])).toBeNull();
    const told: unknown[] = [];
    client.connection.leaseStatuses([lease], standing => told.push(standing));
    client.connection.close(false);
    s.loop.advance(10_000);
    expect(told).toEqual([]);
  });
});
