/** An upgrade can be rolled back until an administrator finalizes it. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../../src/base/ids.js";
import { RPC } from "../../../../src/replica/kernel/rpc/wire.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../../src/state/index.js";
import { MixedCluster } from "../../mixed-cluster.js";
import { writeFormat } from "../../older-format.js";
import { RestoredCluster, restoredFrom, saved } from "../recovery/restored-cluster.js";

const finalize = (s: MixedCluster, node = 2) => s.client(node).call("cluster.finalize", {});
const statusOf = (s: MixedCluster, node = 2) =>
  s.result(s.client(node).call("cluster.releases", {}));

function failureOf(s: MixedCluster, node = 2) {
  const asked = finalize(s, node);
  s.code(asked);
  return asked.outcome?.ok === false ? asked.outcome.failure : null;
}

/** Calls `act` when the leader begins its own round of questions. */
function whenLeaderAsks(s: MixedCluster, act: () => void): void {
  const { askFate } = s.logs;
  s.logs.askFate = (from, to, question) => {
    if (from === s.log(1) && question[1] === RPC.entryFormat) {
      s.logs.askFate = askFate;
      act();
    }
    return askFate(from, to, question);
  };
}

/** The last member is a standby. */
function withStandby(nodes: number): MixedCluster {
  const s = MixedCluster.upgraded(nodes);
  const standby = { role: "learner", standby: true } as const;
  for (const log of s.logs.logs) {
    const members = log.members().map(one => (one.id === nodes ? { ...one, ...standby } : one));
    log.members = () => members;
  }
  return s;
}

function expectStillPending(s: MixedCluster): void {
  s.old.clear();
  s.down.clear();
  expect(s.put(2)).toEqual([BASE_ENTRY_FORMAT]);
}

test("the status lists the members' releases, and the way back", () => {
  const s = MixedCluster.upgraded(4);
  s.old.add(1);
  s.down.add(3);
  const { members, ...status } = statusOf(s);
  expect(status).toMatchObject({ format: 12, isPending: true, oldestRelease: "0.12.0" });
  expect(status.enables).toContainEqual(expect.stringMatching(/waits for its dead item/));
  expect(members.map(({ name, version, newestFormat }) => [name, version, newestFormat])).toEqual([
    ["n1", "0.0.0", BASE_ENTRY_FORMAT],
    ["n2", "0.0.0", ENTRY_FORMAT],
    ["n3", undefined, undefined],
    ["n4", "0.0.0", ENTRY_FORMAT],
  ]);
});

test("the pending step shows in the node's status and metrics, but is no finding", () => {
  const s = MixedCluster.upgraded();
  const shown = () => {
    const { upgrade_pending, log_format } = s.replicas[1]!.coordinator.status().counters;
    const { isUpgradePending } = s.result(s.client(2).call("cluster.status", {}));
    return [isUpgradePending, upgrade_pending, log_format];
  };
  expect(shown()).toEqual([true, 1, BASE_ENTRY_FORMAT]);
  s.loop.advance(600_000);
  expect(s.result(s.client().call("diagnosis.list", {})).findings).toEqual([]);
  s.result(finalize(s));
  expect(shown()).toEqual([undefined, 0, ENTRY_FORMAT]);
});

test("a node without state does not call the step pending", () => {
  const s = new MixedCluster([]);
  expect(s.result(s.client().call("cluster.status", {})).isUpgradePending).toBeUndefined();
});

test.each([1, 2])("finalizing through node %i is audited, and can be repeated", node => {
  const s = MixedCluster.upgraded();
  expect(s.result(finalize(s, node))).toMatchObject({ format: ENTRY_FORMAT, wasPending: true });
  s.down.add(3);
  expect(s.result(finalize(s, node))).toMatchObject({ format: ENTRY_FORMAT, wasPending: false });
  expect(statusOf(s)).toMatchObject({ isPending: false, enables: [] });
  const event = { operation: "cluster.finalize", result: "done" };
  expect(s.audit).toMatchObject([event, event]);
});

test("a cluster on the base format keeps it under a new leader, and lists only later features", () => {
  const s = MixedCluster.upgraded();
  s.logs.elect(s.log(2));
  expect(s.put(2)).toEqual([BASE_ENTRY_FORMAT]);
  const status = statusOf(s);
  expect(status).toMatchObject({ format: 12, isPending: true, oldestRelease: "0.12.0" });
  expect(status.enables.join()).not.toContain("revoked token");
});

test.each([
  [BASE_ENTRY_FORMAT, BASE_ENTRY_FORMAT - 1, "ok", BASE_ENTRY_FORMAT],
  [BASE_ENTRY_FORMAT, BASE_ENTRY_FORMAT, "ok", BASE_ENTRY_FORMAT],
  [BASE_ENTRY_FORMAT, ENTRY_FORMAT, "ok", ENTRY_FORMAT],
  [BASE_ENTRY_FORMAT, ENTRY_FORMAT + 1, "INVALID_PARAMETER", BASE_ENTRY_FORMAT],
  [ENTRY_FORMAT, ENTRY_FORMAT + 1, "INVALID_PARAMETER", ENTRY_FORMAT],
])("on format %i, finalizing to %i returns %s and leaves format %i", (from, to, code, format) => {
  const s = MixedCluster.upgraded(3, from);
  expect(s.code(s.client(2).call("cluster.finalize", { to }))).toBe(code);
  expect(s.put().at(-1)).toBe(format);
});

test("under a leader that keeps an older format, finalizing to the base format changes nothing", () => {
  writeFormat(8);
  const s = MixedCluster.upgraded();
  expect(s.code(s.client(2).call("cluster.finalize", { to: 12 }))).toBe("INVALID_PARAMETER");
  expect(s.put()).toEqual([8]);
});

test("the leader confirms the format that a node of the previous release requests", () => {
  const s = MixedCluster.upgraded();
  const replies: number[][] = [];
  const request = Uint8Array.of(1, RPC.openFormat, BASE_ENTRY_FORMAT);
  s.log(1).host.onRequest(nodeId(2), request, reply => replies.push([...reply]));
  expect(s.put()).toEqual([BASE_ENTRY_FORMAT]);
  // The entry is appended, and no member is missing.
  expect(replies).toEqual([[1, 0]]);
});

test("concurrent requests both succeed, and no later entry has the older format", () => {
  const s = MixedCluster.upgraded();
  s.logs.autoCommit = false;
  const asked = [finalize(s, 2), finalize(s, 3)];
  s.loop.advance(100);
  const put = s.client().call("kv.put", { key: "k", value: "" });
  s.loop.advance(100);
  s.logs.autoCommit = true;
  s.logs.commit();
  expect([...asked, put].map(one => s.code(one))).toEqual(["ok", "ok", "ok"]);
  const formats = s.logs.committed.map(({ payload }) => payload[0]).filter(Boolean);
  expect(formats).toEqual(formats.toSorted((a, b) => a! - b!));
});

test("a member that lags does not promise a rollback that has ended", () => {
  const s = MixedCluster.upgraded();
  s.log(3).lagging = true;
  s.result(finalize(s));
  const asked = s.client(3).call("cluster.releases", {});
  s.loop.advance(100);
  s.log(3).lagging = false;
  s.logs.deliver();
  expect(s.result(asked).isPending).toBe(false);
});

describe("finalizing fails, and is not remembered,", () => {
  test("if the leader is too old and a standby is unreachable", () => {
    const s = withStandby(4);
    s.old.add(1);
    s.down.add(4);
    expect(failureOf(s)).toMatchObject({
      code: "MEMBERS_NOT_UPGRADED",
      message: expect.stringContaining("n1 runs 0.0.0, which is too old; n4 is unreachable"),
      details: { tooOld: ["n1"], unreachable: ["n4"] },
    });
    expectStillPending(s);
  });

  test.each(["old", "down"] as const)("if a standby is %s when the leader asks", state => {
    const s = withStandby(3);
    whenLeaderAsks(s, () => s[state].add(3));
    expect(failureOf(s)?.details).toMatchObject({ unreachable: ["n3"] });
    expectStillPending(s);
  });

  test("if a member is added while the leader asks", () => {
    const s = MixedCluster.upgraded();
    const members = s.log(1).members();
    whenLeaderAsks(s, () => {
      s.log(1).members = () => [...members, { ...members[0]!, id: nodeId(9), name: "n9" }];
    });
    expect(failureOf(s)?.details).toMatchObject({ unreachable: ["n9"] });
    expect(s.formats).toEqual([BASE_ENTRY_FORMAT]);
  });

  test("if one reply is so late that the other replies may be outdated", () => {
    const s = MixedCluster.upgraded();
    const { request } = s.log(1);
    s.log(1).request = (node, question, done) =>
      request(node, question, answer => s.loop.after(node === 3 ? 2_000 : 0, () => done(answer)));
    expect(failureOf(s)?.details).toMatchObject({ unreachable: ["n3"] });
    expectStillPending(s);
  });

  test("if the leader changes while it asks", () => {
    const s = MixedCluster.upgraded();
    whenLeaderAsks(s, () => s.loop.after(0, () => [3, 1].map(node => s.logs.elect(s.log(node)))));
    expect(failureOf(s)?.code).toBe("UNAVAILABLE");
    expectStillPending(s);
  });

  test("if the log rejects the entry", () => {
    const s = MixedCluster.upgraded();
    whenLeaderAsks(s, () => Object.assign(s.log(1), { refuseNext: 1 }));
    expect(failureOf(s)?.code).toBe("UNAVAILABLE");
    expectStillPending(s);
  });

  test("if the next leader drops the entry", () => {
    const s = MixedCluster.upgraded();
    s.logs.autoCommit = false;
    const asked = finalize(s);
    s.loop.runUntil(() => s.logs.uncommitted.length > 0, 1_000);
    s.logs.autoCommit = true;
    s.logs.elect(s.log(1));
    expect(s.code(asked)).toBe("OUTCOME_UNKNOWN");
    expectStillPending(s);
  });
});

test("finalizing does not write the first entry after a restore, whose time must be checked", () => {
  const s = MixedCluster.upgraded();
  const wallMs = s.loop.wallMs();
  const state = restoredFrom(saved(s.machines[0]!.snapshot(), wallMs));
  const restored = new RestoredCluster(state, wallMs, [0, 0, 0]).elect();
  restored.loop.runUntil(() => restored.logs.logs[0]!.leadership().serving, 1_000);
  expect(restored.machines[0]?.awaitsJump).toBe(true);
  const replies: Uint8Array[] = [];
  const request = Uint8Array.of(1, RPC.openFormat, ENTRY_FORMAT);
  restored.logs.logs[0]?.host.onRequest(nodeId(2), request, reply => replies.push(reply));
  restored.loop.runUntil(() => replies.length > 0, 1_000);
  restored.loop.advance(10_000);
  expect([replies.length, restored.machines[0]?.entryFormat]).toEqual([1, BASE_ENTRY_FORMAT]);
});
