/** How replicas add a standby, and what they report about it. */
import type { ResultOf } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { logIndex, nodeId } from "../../../../src/base/ids.js";
import type { MemberChange } from "../../../../src/log/port/index.js";
import { Cluster } from "../../cluster.js";

const FAR = nodeId(4);
const ADD = { name: "far", peerUrls: ["http://far:2380"], standby: true };
const MARK = { member: "n4", standby: true };

/** Four replicas, of which the first is the leader and the last is a standby. */
function withStandby(): { s: Cluster; asked: MemberChange[] } {
  const s = new Cluster(4);
  const asked: MemberChange[] = [];
  const far = { role: "learner", standby: true, clientUrls: ["http://far:2379"] } as const;
  for (const log of s.logs.logs) {
    const members = log.members().map(one => (one.id === FAR ? { ...one, ...far } : one));
    log.members = () => members;
  }
  const leader = s.log(1);
  const status = leader.status.bind(leader);
  leader.status = () => ({
    ...status(),
    followers: [2, 3, 4].map(n => ({
      id: s.log(n).status().nodeId,
      match: logIndex(s.log(n).status().lastIndex),
    })),
  });
  leader.onChange = change => {
    asked.push(change);
    return { ok: true, member: FAR };
  };
  s.loop.advance(3_000);
  return { s, asked };
}

function findings(s: Cluster, node = 2): ResultOf<"diagnosis.list">["findings"] {
  s.loop.advance(1_000);
  return s.result(s.client(node).call("diagnosis.list", {})).findings;
}

function write(s: Cluster, seconds: number): void {
  const client = s.client();
  for (let second = 0; second < seconds; second++) {
    s.result(client.call("kv.put", { key: "a", value: `${second}` }));
    s.loop.advance(1_000);
  }
}

describe("a request for a standby", () => {
  test("reaches the leader through a follower, and returns the marked member", () => {
    const { s, asked } = withStandby();
    s.result(s.client(2).call("cluster.add", ADD));
    const { members } = s.result(s.client(2).call("cluster.update", MARK));
    expect(asked).toEqual([
      { kind: "add", ...ADD },
      { kind: "standby", member: FAR },
    ]);
    expect(members.filter(one => "standby" in one)).toMatchObject([
      { name: "n4", role: "learner", standby: true },
    ]);
  });
});

test("a failed transfer to a standby does not advise a promotion", () => {
  const { s } = withStandby();
  s.log(1).onTransfer = () => ({ ok: false, refusal: "not-a-voter" });
  const call = s.client().call("cluster.transfer", { to: "n4" });
  expect(s.code(call)).toBe("NOT_A_VOTER");
  expect(call.outcome).toMatchObject({
    failure: { message: "n4 is a standby, so it cannot lead; choose a voter" },
  });
});

describe("the diagnosis", () => {
  test("reports nothing for a standby that has everything, however long ago", () => {
    const { s } = withStandby();
    write(s, 2);
    s.log(4).lagging = true;
    s.loop.advance(120_000);
    expect(findings(s)).toEqual([]);
    expect(s.replicas[0]?.coordinator.standbyMetrics()).toEqual([
      { name: "n4", isConnected: true, behindMs: 0 },
    ]);
  });

  test("reports a lag of 15 s with its size, until the standby has caught up", () => {
    const { s } = withStandby();
    s.log(4).lagging = true;
    write(s, 10);
    expect(findings(s)).toEqual([]);
    // The leader thins its samples during this time.
    write(s, 589);
    expect(findings(s)).toMatchObject([
      {
        code: "standby-behind",
        severity: "warning",
        name: "n4",
        cause: expect.stringMatching(/writes of the last 10 min \(599 log entries\)/),
      },
    ]);
    expect(s.replicas[0]?.coordinator.standbyMetrics()[0]?.behindMs).toBeCloseTo(601_000, -3);
    expect(s.replicas[1]?.coordinator.standbyMetrics()[0]?.behindMs).toBeNull();
    s.log(4).lagging = false;
    write(s, 1);
    expect(findings(s)).toEqual([]);
  });

  test("reports a standby that is gone for 15 s, and what a takeover would lose", () => {
    const { s } = withStandby();
    s.logs.isolate(s.log(4));
    s.loop.advance(10_000);
    expect(findings(s)).toEqual([]);
    s.loop.advance(10_000);
    const away = (cause: RegExp) => [
      { code: "standby-away", severity: "warning", cause: expect.stringMatching(cause) },
    ];
    expect(findings(s)).toMatchObject(away(/from the leader for 2\d s.*any later write/));
    write(s, 5);
    const found = findings(s);
    expect(found).toMatchObject(away(/writes of the last [56].* \(5 log entries\)/));
    expect(JSON.stringify(found)).not.toMatch(/promot/i);
  });

  test("tells a standby without voters how to take over", () => {
    const { s } = withStandby();
    s.logs.isolate(s.log(4));
    s.log(4).see({ ...s.log(4).leadership(), leader: null });
    s.loop.advance(20_000);
    expect(findings(s, 4)).toMatchObject([
      { code: "no-majority", advice: expect.stringContaining("--force-new-cluster") },
    ]);
  });
});
