/** When a member of a new cluster begins to report that it is ready. */
import { afterEach, expect, test, vi } from "vitest";
import { EntryFormat } from "../../../../src/replica/kernel/proposals/entry-format.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT, StateMachine } from "../../../../src/state/index.js";
import { COMMAND_CODEC } from "../../../../src/state/machine/command/table.js";
import type { Cluster } from "../../cluster.js";
import { FakeCluster, FakeLog } from "../../fake-log.js";
import { MixedCluster } from "../../mixed-cluster.js";
import { writeFormat } from "../../older-format.js";

afterEach(() => void vi.restoreAllMocks());

const stateOf = (s: Cluster, node: number) => s.replicas[node - 1]!.coordinator.status().state;
const states = (s: Cluster) => s.replicas.map((_, at) => stateOf(s, at + 1));
const READY = ["ready", "ready", "ready"];
const STARTING = ["starting", "starting", "starting"];

test.each([
  [1, 1],
  [3, 1],
  [3, 3],
  [5, 4],
])(
  "in a new cluster of %i, member %i accepts the newest features once it is ready",
  (size, node) => {
    const s = new MixedCluster([], size);
    expect(s.loop.runUntil(() => stateOf(s, node) === "ready", 100)).toBe(true);
    expect(s.machines[node - 1]?.entryFormat).toBe(ENTRY_FORMAT);
    expect(s.code(s.client(node).call("queue.configuretenants", { name: "q", label: "t" }))).toBe(
      "ok",
    );
  },
);

test("a follower waits for its own copy of the format", () => {
  const s = new MixedCluster([]);
  s.log(3).lagging = true;
  s.loop.advance(500);
  expect(states(s)).toEqual(["ready", "ready", "starting"]);
});

test("the status says what the member still waits for", () => {
  const s = new MixedCluster([]);
  s.down.add(3);
  s.loop.advance(100);
  expect(s.result(s.client(2).call("cluster.status", {}))).toMatchObject({
    state: "starting",
    waitingFor: "the new cluster to choose its log format",
  });
  expect(s.replicas[1]?.coordinator.status().awaitsFirstEntries).toBe(true);
});

test("a member that is connected but does not reply delays readiness by 3 s, under any leader", () => {
  const s = new MixedCluster([]);
  s.down.add(3);
  s.loop.advance(2_900);
  s.logs.elect(s.log(2));
  expect(states(s)).toEqual(STARTING);
  s.loop.advance(100);
  expect(states(s)).toEqual(READY);
});

test("the wait begins with the first leader, not with the start or a failed election", () => {
  const elect = vi.spyOn(FakeCluster.prototype, "elect").mockImplementation(() => {});
  const s = new MixedCluster([]);
  s.down.add(3);
  for (const log of s.logs.logs) log.host.leadershipChanged(log.leadership());
  s.loop.advance(10_000);
  expect(stateOf(s, 1)).toBe("no-quorum");
  elect.mockRestore();
  s.logs.elect(s.log(1));
  s.loop.advance(500);
  expect(states(s)).toEqual(STARTING);
});

test("an absent member does not delay readiness, and the error names it as a possible cause", () => {
  const s = new MixedCluster([]);
  s.log(3).isolated = true;
  s.loop.advance(100);
  expect([stateOf(s, 1), stateOf(s, 2)]).toEqual(["ready", "ready"]);
  vi.spyOn(COMMAND_CODEC, "newer").mockReturnValue("prev");
  const call = s.client(2).call("kv.put", { key: "k", value: "", prev: true });
  expect(() => s.result(call)).toThrow("A new cluster may be waiting for an absent member");
  s.log(3).isolated = false;
  expect([stateOf(s, 1), stateOf(s, 2)]).toEqual(["ready", "ready"]);
});

test("a member with the previous release delays readiness by at most 3 s", () => {
  const s = new MixedCluster([3]);
  s.loop.advance(100);
  expect(s.formats).toEqual([BASE_ENTRY_FORMAT]);
  s.loop.advance(3_000);
  expect(states(s)).toEqual(READY);
});

test("a member also waits if a first leader of the previous release begins with format 8", () => {
  writeFormat(8);
  vi.spyOn(EntryFormat.prototype, "isChoosing", "get").mockReturnValue(false);
  const s = new MixedCluster([1]);
  s.client().call("kv.put", { key: "k", value: "v" });
  s.loop.runUntil(() => s.machines[1]?.entryFormat === 8, 1_000);
  expect([s.machines[1]?.entryFormat, stateOf(s, 2)]).toEqual([8, "starting"]);
});

test("a member that starts with a log in the base format does not wait", () => {
  vi.spyOn(StateMachine.prototype, "entryFormat", "get").mockReturnValue(BASE_ENTRY_FORMAT);
  vi.spyOn(StateMachine.prototype, "isEmpty", "get").mockReturnValue(false);
  expect(states(new MixedCluster([]))).toEqual(READY);
});

test("a member that joins a cluster on the base format does not wait", () => {
  const { status } = FakeLog.prototype;
  vi.spyOn(FakeLog.prototype, "status").mockImplementation(function (this: FakeLog) {
    return { ...status.call(this), isNewMember: this.id === 2 };
  });
  const s = new MixedCluster([3]);
  s.result(s.client().call("kv.put", { key: "k", value: "v" }));
  s.loop.advance(100);
  expect(states(s)).toEqual(["starting", "ready", "starting"]);
});
