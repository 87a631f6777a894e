/** The cluster ID that a node shows to clients. */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import { afterEach, expect, test, vi } from "vitest";
import type { Replica } from "../../../src/replica/index.js";
import { ClusterId } from "../../../src/replica/kernel/cluster-id.js";
import { ENTRY_FORMAT, SINCE } from "../../../src/state/index.js";
import { Cluster } from "../cluster.js";
import { FakeLog } from "../fake-log.js";
import { RestoredCluster, restoredFrom, saved } from "../features/recovery/restored-cluster.js";
import { MixedCluster } from "../mixed-cluster.js";

const DERIVED = "00000000000000aa";
const OLDER = SINCE.randomClusterIds - 1;

afterEach(() => void vi.restoreAllMocks());

const idsOf = ({ replicas }: { replicas: readonly Replica[] }): string[] =>
  replicas.map(({ coordinator }) => coordinator.status().clusterId);

function sharedId(s: { replicas: readonly Replica[] }): string {
  const [id = "", ...others] = new Set(idsOf(s));
  expect(others).toEqual([]);
  return id;
}

function restore(s: Cluster, laterMs: number, nodes = 3): RestoredCluster {
  const wallMs = s.loop.wallMs();
  const state = restoredFrom(saved(s.machines[0]!.snapshot(), wallMs));
  return new RestoredCluster(state, wallMs + laterMs, Array(nodes).fill(0));
}

test.each([1, 3])("a new cluster of %i generates an ID, and keeps it under a new leader", size => {
  const s = new MixedCluster([], size);
  s.loop.advance(100);
  const id = sharedId(s);
  expect([DERIVED, NO_CLUSTER_ID]).not.toContain(id);
  s.logs.elect(s.log(size));
  s.loop.advance(1_000);
  expect(s.machines[0]?.state.clusterId).toBe(id);
});

test("the status, a backup and the findings all show that ID", () => {
  const s = new Cluster(3);
  const id = sharedId(s);
  expect(s.result(s.client(2).call("cluster.status", {})).clusterId).toBe(id);
  const copied = vi.fn();
  s.replicas[1]?.coordinator.copyState(true, copied);
  s.logs.depose();
  s.loop.advance(30_000);
  expect(copied.mock.calls).toMatchObject([[{ clusterId: id }]]);
  const { findings } = s.result(s.client(2).call("diagnosis.list", {}));
  expect(findings).toContainEqual(expect.objectContaining({ kind: "cluster", name: id }));
});

test("requests wait for the ID of a new cluster, so that an early write cannot prevent it", () => {
  const s = new MixedCluster([]);
  s.down.add(3);
  const calls = [1, 2].flatMap(node => [
    s.client(node).call("kv.put", { key: "k", value: "v" }),
    s.client(node).call("kv.range", { prefix: "k" }),
  ]);
  s.loop.advance(1_000);
  expect(calls.map(({ outcome }) => outcome)).toEqual([null, null, null, null]);
  expect(sharedId(s)).toBe(NO_CLUSTER_ID);
  s.down.clear();
  expect(calls.map(call => s.code(call))).toEqual(["ok", "ok", "ok", "ok"]);
  expect([DERIVED, NO_CLUSTER_ID]).not.toContain(sharedId(s));
});

test("a new cluster whose member never replies serves under the derived ID, and keeps it", () => {
  const s = new MixedCluster([]);
  s.down.add(3);
  s.loop.advance(3_100);
  expect(sharedId(s)).toBe(DERIVED);
  s.down.clear();
  expect(s.put().at(-1)).toBe(ENTRY_FORMAT);
  expect(s.machines[0]?.state.clusterId).toBe("derived");
});

test("finalizing keeps the derived ID, and a later restore replaces it", () => {
  const s = MixedCluster.upgraded(3, OLDER);
  expect(sharedId(s)).toBe(DERIVED);
  s.result(s.client().call("cluster.finalize", {}));
  s.put();
  expect(s.machines[0]?.state.clusterId).toBe("derived");
  const restored = restore(s, 1_000).elect();
  restored.result(restored.call("kv.range", { prefix: "k" }));
  expect([DERIVED, NO_CLUSTER_ID]).not.toContain(sharedId(restored));
});

test("each restore of a backup has no ID until its leader has written a new one", () => {
  const s = new Cluster(3);
  const ids = [1_000, 2_000].map(laterMs => {
    const restored = restore(s, laterMs);
    expect(sharedId(restored)).toBe(NO_CLUSTER_ID);
    const { coordinator } = restored.elect().replicas[1]!;
    restored.loop.settle();
    expect(coordinator.status()).toMatchObject({ state: "starting", clusterId: NO_CLUSTER_ID });
    restored.loop.advance(1_000);
    return sharedId(restored);
  });
  expect(new Set([...ids, sharedId(s), DERIVED, NO_CLUSTER_ID]).size).toBe(5);
});

test("a restored backup of an older format shows the derived ID, as an older release does", () => {
  const restored = restore(MixedCluster.upgraded(3, OLDER), 1_000);
  expect(sharedId(restored)).toBe(DERIVED);
  restored.elect().result(restored.call("kv.put", { key: "k", value: "v" }));
  expect(restored.machines[0]?.entryFormat).toBe(OLDER);
});

test.each([
  { voters: 1, shows: "no ID, because a takeover may be among them", isShown: false },
  { voters: 3, shows: "its ID without a quorum", isShown: true },
])("one of $voters voters with unapplied entries shows $shows", ({ voters, isShown }) => {
  const s = new Cluster(1);
  const state = saved(s.machines[0]!.snapshot(), s.loop.wallMs());
  const { status } = FakeLog.prototype;
  vi.spyOn(FakeLog.prototype, "status").mockImplementation(function (this: FakeLog) {
    return { ...status.call(this), lastIndex: 1_000 as never };
  });
  const restarted = new RestoredCluster(state, s.loop.wallMs(), Array(voters).fill(0));
  expect(sharedId(restarted)).toBe(isShown ? sharedId(s) : NO_CLUSTER_ID);
});

test("a voter with a learner shows no ID while it replays the entries before a takeover", () => {
  const members = [
    { id: 1, role: "voter" },
    { id: 2, role: "learner" },
  ];
  const log = { status: () => ({ nodeId: 1, lastIndex: 9 }), members: () => members };
  const machine = { finishedIndex: 5, possiblyHalfApplied: { clusterId: "lost" } };
  const id = new ClusterId(log as never, () => machine as never);
  expect(id.get()).toBe(NO_CLUSTER_ID);
  id.started();
  expect(id.get()).toBe(NO_CLUSTER_ID);
  Object.assign(machine, { finishedIndex: 9, possiblyHalfApplied: { clusterId: "new" } });
  expect(id.get()).toBe("new");
});
