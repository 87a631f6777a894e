/** What clients see while a large delete is applied over many event-loop iterations. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Writer } from "../../../src/base/codec.js";
import { nodeId } from "../../../src/base/ids.js";
import { ModeCheck } from "../../../src/replica/features/access/mode-check.js";
import { LeaseRpc } from "../../../src/replica/features/leases/lease-rpc.js";
import type { ReplicaLimits } from "../../../src/replica/index.js";
import { Gate } from "../../../src/replica/kernel/gate/gate.js";
import { RPC, writeRpc } from "../../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { ADMIN_TOKEN, Cluster } from "../cluster.js";

const LOCKS = 100;

/** Returns a cluster whose nodes have all deleted some of the locks. A step takes 1 ms. */
function halfDeleted(
  locks = LOCKS,
  prepare: (s: Cluster) => void = () => {},
  limits: Partial<ReplicaLimits> = {},
) {
  const s = new Cluster(3, { commandSliceSteps: 1, ...limits });
  prepare(s);
  const client = (node = 1) => s.known({ token: ADMIN_TOKEN }, node);
  const [owner, holders] = [client(), [client(1), client(2)]];
  const acquire = (n: number) => owner.call("lock.acquire", { name: `a/${n}`, ttlMs: 60_000 });
  const grants = s.results(...Array.from({ length: locks }, (_, n) => acquire(n)));
  const { lease } = s.result(owner.call("lease.grant", { ttlMs: 1_000 }));
  const deletion = client().call("kv.delete", { prefix: "a/", locks: true });
  const isHalfDone = (): boolean =>
    s.replicas.every(({ coordinator }) => coordinator.keysIn({ prefix: "a/" }) < locks - 5);
  const begin = (): void => void s.loop.runUntil(isHalfDone, 900);
  return {
    s,
    owner,
    holders,
    lease,
    deletion,
    begin,
    ended: (grants[0] as { lease: string }).lease,
  };
}

const enableAccessControl = (s: Cluster): void => {
  const admin = s.known({ token: ADMIN_TOKEN });
  const root = { user: "root", password: "long enough" };
  s.loop.runUntil(() => s.code(admin.call("user.add", root)) === "ok", 5_000);
  s.result(admin.call("auth.configure", { mode: "on" }));
};

test.each([
  ["without", undefined],
  ["with", enableAccessControl],
])("keep-alives are answered during the delete, %s access control", (_, prepare) => {
  const { s, holders, lease, deletion, begin } = halfDeleted(LOCKS, prepare);
  begin();
  for (const holder of holders)
    expect(s.result(holder.call("lease.keepalive", { lease }))).toMatchObject({ ttlMs: 1_000 });
  expect(deletion.outcome).toBeNull();
  expect(s.result(deletion).deleted).toBe(LOCKS);
});

test("with access control, an unknown lease does not delay the others in a keep-alive", () => {
  const { s, holders, lease, deletion, begin } = halfDeleted(LOCKS, enableAccessControl);
  begin();
  const alone = holders[1]!.call("lease.keepalive", { leases: ["dead"] });
  const renewed = s.result(holders[1]!.call("lease.keepalive", { leases: ["dead", lease] }));
  expect(renewed).toMatchObject({ leases: [{ lease: "dead" }, { lease, ttlMs: 1_000 }] });
  expect(renewed).toHaveProperty("leases.0", { lease: "dead" });
  expect([deletion.outcome, alone.outcome]).toEqual([null, null]);
  expect(s.result(alone)).toMatchObject({ leases: [{ lease: "dead", ended: {} }] });
});

test.each(["deliver", "lose"] as const)(
  "an unknown lease passes the delete only if the leader confirms the access control mode (%s)",
  fate => {
    const { s, holders, begin } = halfDeleted();
    s.logs.askFate = (_from, _to, [, code]) => (code === RPC.enforcedRevision ? fate : "deliver");
    begin();
    const request = vi.spyOn(LeaseRpc.prototype, "request");
    onTestFinished(() => request.mockRestore());
    holders[1]!.call("lease.keepalive", { leases: ["dead"] });
    s.loop.advance(20);
    expect(request).toHaveBeenCalledTimes(fate === "deliver" ? 1 : 0);
  },
);

test("an unknown lease does not delay the others if the leader does not confirm the mode", () => {
  const { s, holders, lease, deletion, begin } = halfDeleted();
  s.logs.askFate = (_from, _to, [, code]) => (code === RPC.enforcedRevision ? "lose" : "deliver");
  begin();
  const renewed = s.result(holders[1]!.call("lease.keepalive", { leases: ["dead", lease] }));
  expect((renewed as { leases: unknown }).leases).toEqual([
    { lease: "dead" },
    expect.objectContaining({ ttlMs: 1_000 }),
  ]);
  expect(deletion.outcome).toBeNull();
});

test("a keep-alive does not pass the delete on a node that cannot check permissions", () => {
  const { s, holders, lease, begin } = halfDeleted();
  begin();
  const refusal = vi.spyOn(ModeCheck.prototype, "refusalOf");
  onTestFinished(() => refusal.mockRestore());
  refusal.mockReturnValue({ code: "UNAVAILABLE", message: "behind" });
  expect(s.code(holders[1]!.call("lease.keepalive", { lease }))).toBe("UNAVAILABLE");
});

test("a lease that the delete ends does not delay the other leases of a keep-alive", () => {
  const { s, owner, lease, ended, deletion, begin } = halfDeleted();
  begin();
  const renewed = s.result(owner.call("lease.keepalive", { leases: [ended, lease] }));
  expect(renewed).toMatchObject({ leases: [{ lease: ended }, { lease, ttlMs: 1_000 }] });
  expect(deletion.outcome).toBeNull();
});

test("reads, copies, metrics and events wait for the whole delete", () => {
  const { s, owner, holders, deletion, begin } = halfDeleted();
  const { coordinator } = s.replicas[1]!;
  const { revision } = coordinator.position();
  begin();
  const seen: unknown[] = [];
  coordinator.whenReadable(() => seen.push(coordinator.keysIn({ prefix: "a/" })));
  coordinator.copyState(true, copy => seen.push("revision" in copy && copy.revision));
  const read = holders[1]!.call("kv.range", { prefix: "a/", consistency: "serializable" });
  s.loop.advance(20);
  expect([read.outcome, seen, owner.events]).toEqual([null, [], []]);
  expect(coordinator.position().revision).toBe(revision);
  expect(s.result(read).records).toEqual([]);
  expect(seen).toEqual([0, s.result(deletion).revision]);
  expect(owner.of("lost").length).toBeGreaterThanOrEqual(LOCKS);
});

test("the writes of a client that disconnects during the delete are applied in order", () => {
  const { s, owner, holders, deletion, begin } = halfDeleted();
  begin();
  const writes = ["1", "2"].map(value => owner.call("kv.put", { key: "a/late", value }));
  owner.connection.close(false);
  s.result(deletion);
  s.loop.advance(50);
  const { records } = s.result(holders[0]!.call("kv.range", { prefix: "a/" }));
  expect(records).toMatchObject([{ value: "2" }]);
  expect(writes.map(({ outcome }) => outcome)).toEqual([null, null]);
});

test("a lease survives a delete that takes longer than its TTL, and expires afterwards", () => {
  const other = { lease: "a", ttlMs: 60_000 };
  const { s, owner, lease, deletion } = halfDeleted(250, s => {
    s.result(s.client().call("lease.grant", other));
  });
  const sinceMs = s.loop.monotonicMs();
  // The keep-alives of another lease make the leader read its clock between slices.
  for (let left = 100; deletion.outcome === null && left > 0; left--) {
    owner.call("lease.keepalive", { lease: other.lease });
    s.loop.advance(50);
  }
  expect(s.loop.monotonicMs() - sinceMs).toBeGreaterThan(1_200);
  s.loop.advance(300);
  expect(s.commandsCommitted().flat()).not.toContain("lease.expire");
  s.loop.advance(1_000);
  expect(s.result(owner.call("lease.get", { lease }))).toMatchObject({ ended: {} });
});

test("a node that is stopped during the delete finishes the delete first", () => {
  const { s, begin } = halfDeleted();
  begin();
  const replica = s.replicas[1]!;
  let keys: number | null = null;
  replica.stop(() => {
    keys = replica.coordinator.keysIn({ prefix: "a/" });
  });
  s.loop.runUntil(() => keys !== null, 5_000);
  expect(keys).toBe(0);
});

test.each(["stop", "prepareStop"] as const)("%s finishes if the node then fails", method => {
  const { s, begin } = halfDeleted();
  begin();
  let finished = 0;
  s.replicas[1]![method](() => finished++);
  expect(() => s.log(2).host.fatal({ code: "X", message: "disk" } as never)).toThrow("disk");
  s.loop.advance(50);
  expect(finished).toBe(1);
});

test.each([
  ["calls", { maxPendingProposals: 120 }, 120, 1],
  ["bytes", { maxPendingProposalBytes: 35_000 }, 3, 10_000],
])(
  "the %s that wait for the delete are limited, also after a disconnect",
  (_, limits, fit, size) => {
    const { s, owner, holders, deletion, begin } = halfDeleted(LOCKS, undefined, limits);
    begin();
    const put = (n: number) => ({ key: `b/${n}`, value: "v".repeat(size) });
    for (let n = 0; n < fit; n++) owner.call("kv.put", put(n));
    owner.connection.close(false);
    expect(s.code(holders[0]!.call("kv.put", put(fit)))).toBe("OVERLOADED");
    expect(deletion.outcome).toBeNull();
    s.result(deletion);
    s.loop.advance(50);
    expect(s.replicas[0]!.coordinator.keysIn({ prefix: "b/" })).toBe(fit);
  },
);

test("the version of a key is available during the delete, for the release of a lock", () => {
  const { s, owner, begin } = halfDeleted(LOCKS, s => {
    s.result(s.client().call("kv.put", { key: "b", value: "" }));
  });
  begin();
  const version = s.replicas[0]!.coordinator.versionToDelete("b", owner.connection.caller);
  expect(version?.modRevision).toBeGreaterThan(0);
});

test("a connection that opens and closes during the delete leaves nothing at the gate", () => {
  const { s, lease, deletion, begin } = halfDeleted();
  begin();
  const admit = vi.spyOn(Gate.prototype, "admit");
  const connection = s.replicas[0]!.coordinator.connect(() => {});
  connection.attachLeases([lease]);
  connection.leaseStatuses([lease], () => {});
  connection.watchProgress(() => {});
  connection.close(false);
  const gate = admit.mock.contexts[0] as Gate;
  admit.mockRestore();
  // Reports whether input is waiting at the moment when the gate opens.
  const open = gate.open.bind(gate);
  const waiting: boolean[] = [];
  gate.open = () => {
    open();
    waiting.push(gate.holdsClients);
  };
  s.result(deletion);
  expect(waiting).toEqual([false]);
});

test("the leases of a connection count towards the bytes that wait for the delete", () => {
  const { s, lease, begin } = halfDeleted(LOCKS, undefined, { maxPendingProposalBytes: 35_000 });
  begin();
  const client = s.client();
  client.connection.attachLeases(new Array<string>(1_500).fill(lease));
  expect(s.code(client.call("kv.put", { key: "b", value: "" }))).toBe("OVERLOADED");
});

test("the requests of other nodes that wait for the delete are limited", () => {
  const { s, deletion, begin } = halfDeleted(LOCKS, undefined, { maxPendingProposals: 120 });
  begin();
  const request = new Writer(nodeBytes, 16);
  writeRpc(request, RPC.status);
  const bytes = request.finish();
  let answers = 0;
  const count = (answer: Uint8Array): void => {
    if (answer.length > 0) answers++;
  };
  for (let n = 0; n < 200; n++) s.log(1).host.onRequest(nodeId(2), bytes, count);
  s.result(deletion);
  expect(answers).toBeGreaterThan(100);
  expect(answers).toBeLessThanOrEqual(120);
});

test("forwarded writes that the leader had no room for between slices are applied later, in order", () => {
  const limits = { maxPendingProposalBytes: 35_000 };
  const { s, deletion } = halfDeleted(LOCKS, undefined, limits);
  for (const node of [2, 3]) s.log(node).lagging = true;
  s.loop.advance(20);
  const writes = [2, 3].flatMap(node => {
    const client = s.client(node);
    return ["1", "2", "3"].map(digit => {
      s.loop.advance(2);
      return client.call("kv.put", { key: `b/${node}`, value: digit.repeat(10_000) });
    });
  });
  s.loop.advance(5);
  expect(deletion.outcome).toBeNull();
  for (const node of [2, 3]) s.log(node).lagging = false;
  s.results(...writes);
  const { records } = s.result(s.client().call("kv.range", { prefix: "b/" }));
  const last = { value: "3".repeat(10_000), version: 3 };
  expect(records).toMatchObject([last, last]);
});

test.each([
  ["before the break is committed", true],
  ["during the delete", false],
])("a break just before the delete does not block a keep-alive sent %s", (_, isEarly) => {
  const s = new Cluster(3, { commandSliceSteps: 1 });
  const [owner, holder, operator] = [s.client(), s.client(), s.client()];
  const acquire = (n: number) => owner.call("lock.acquire", { name: `a/${n}`, ttlMs: 60_000 });
  s.results(...Array.from({ length: LOCKS }, (_, n) => acquire(n)));
  const { lease } = s.result(holder.call("lease.grant", { ttlMs: 5_000 }));
  const grant = s.result(holder.call("lock.acquire", { name: "other", lease }));
  s.logs.autoCommit = false;
  operator.call("lock.break", { key: (grant as { key: string }).key, force: true });
  const deletion = owner.call("kv.delete", { prefix: "a/", locks: true });
  const keepAlive = () => holder.call("lease.keepalive", { lease });
  const early = isEarly ? keepAlive() : null;
  s.loop.advance(10);
  s.logs.commit();
  s.loop.advance(10);
  expect(s.code(early ?? keepAlive())).toBe("ok");
  expect(deletion.outcome).toBeNull();
});
