/** The comparison of the members' states, and what the operator learns of a difference. */
import { describe, expect, it } from "vitest";
import { nodeId } from "../../../src/base/ids.js";
import type { LogMember } from "../../../src/log/port/index.js";
import { NODE_REPORT } from "../../../src/replica/diagnosis/members/node-report.js";
import { StateComparison } from "../../../src/replica/diagnosis/members/state-comparison.js";
import { Cluster } from "../cluster.js";

const MINUTE = 60_000;

/** Each letter is a member: `v` for a voter and `l` for a learner. */
const membersOf = (roles: string): LogMember[] =>
  [...roles].map((role, at) => ({
    id: nodeId(at + 1),
    name: `n${at + 1}`,
    role: role === "v" ? "voter" : "learner",
    peerUrls: [],
    clientUrls: [],
  }));

/** Each list has one character per index from 1: a digest, or `-` if there is no fingerprint. */
function verdict(roles: string, lists: readonly string[], comparison = new StateComparison()) {
  const reports = lists.map((list, at) => {
    const all = [...list].map((digest, before) => ({ index: before + 1, digest }));
    return [nodeId(at + 1), { fingerprints: all.filter(({ digest }) => digest !== "-") }] as const;
  });
  comparison.update(membersOf(roles), new Map(reports));
  const { outvoted, undecided } = comparison.differences;
  const pairs = undecided.map(({ members }) => members.map(({ name }) => name).join("/"));
  return [...outvoted.map(({ member }) => member.name), ...pairs].join(" ");
}

describe("the comparison", () => {
  it.each([
    ["equal states", "vvv", ["ab", "ab", "a"], ""],
    ["states at different indexes", "vvv", ["a", "-b", "--c"], ""],
    ["a member without fingerprints", "vvv", ["a", "a", ""], ""],
    ["one different voter", "vvv", ["ab", "ax", "ab"], "n2"],
    ["a difference that has disappeared", "vvv", ["ab", "xb", "ab"], ""],
    ["a third voter that has not finished", "vvv", ["ab", "ax", "a"], "n1/n2"],
    ["two voters", "vv", ["a", "x"], "n1/n2"],
    ["three different states", "vvv", ["a", "x", "y"], "n1/n2 n1/n3 n2/n3"],
    ["two against two", "vvvv", ["a", "a", "x", "x"], "n1/n3 n1/n4 n2/n3 n2/n4"],
    ["two of five", "vvvvv", ["x", "a", "y", "a", "a"], "n1 n3"],
    ["two of five that are confirmed by no third", "vvvvv", ["x", "a", "a"], "n1/n2 n1/n3"],
    ["a different standby", "vl", ["a", "x"], "n2"],
    ["learners that agree with a minority", "vvvll", ["x", "a", "a", "x", "x"], "n1 n4 n5"],
    ["a learner that would break a tie", "vvl", ["a", "x", "a"], "n1/n2 n2/n3"],
  ])("judges %s", (_, roles, lists, expected) => {
    expect(verdict(roles, lists)).toBe(expected);
  });

  it("keeps a difference until the member is compared again or is removed", () => {
    const comparison = new StateComparison();
    expect(verdict("vvv", ["a", "a", "x"], comparison)).toBe("n3");
    expect(verdict("vvv", ["ab", "ab"], comparison)).toBe("n3");
    expect(verdict("vvv", ["ab", "ab", "--c"], comparison)).toBe("n3");
    expect(verdict("vvv", ["abc", "abc", "--c"], comparison)).toBe("");
    expect(verdict("vvv", ["abc", "abc", "--x"], comparison)).toBe("n3");
    expect(verdict("vv", ["abc", "abc"], comparison)).toBe("");
  });
});

/** An idle cluster whose last member has another value for a key. */
function diverged(nodes: number): Cluster {
  const s = new Cluster(nodes, { tickMs: 500 });
  s.result(s.client().call("kv.put", { key: "k", value: "right" }));
  s.loop.advance(100);
  Object.assign(s.machines.at(-1)?.state.kv.get("k") ?? {}, { value: "wrong" });
  s.loop.advance(2.1 * MINUTE);
  return s;
}

const findings = (s: Cluster, node = 1) =>
  s.result(s.client(node).call("diagnosis.list", {})).findings;
const metric = (s: Cluster, name: string) =>
  s.replicas.map(({ coordinator }) => coordinator.status().counters[name]);

describe("a member whose state differs", () => {
  it("is found although nobody asks, and each node warns once", () => {
    const s = diverged(3);
    const { index } = s.replicas[0]!.hash();
    expect(metric(s, "state_differs")).toEqual([0, 0, 1]);
    expect(metric(s, "compared_index")).toEqual([index, index, index]);
    s.loop.advance(2 * MINUTE);
    expect(s.warnings.filter(one => one.startsWith("n1"))).toEqual(
      ["n1", "n2"].map(
        other =>
          `n1: the states of the members ${other} and n3 differ at log index ${index}; run holdfast why to see which member to replace`,
      ),
    );
  });

  it("is named by every member, and keeps serving", () => {
    const s = diverged(3);
    for (const node of [1, 2, 3])
      expect(findings(s, node)).toMatchObject([
        {
          code: "state-differs",
          severity: "critical",
          kind: "member",
          name: "n3",
          advice: expect.stringMatching(/n1 and n2 are running, stop.*member remove n3,/),
        },
      ]);
    expect(s.code(s.client(3).call("kv.put", { key: "other", value: "" }))).toBe("ok");
  });

  it("is a finding about the cluster if there are two members", () => {
    const s = diverged(2);
    const cause = expect.stringContaining("The states of n1 and n2 are not all equal");
    expect(findings(s)).toMatchObject([{ code: "state-differs", kind: "cluster", cause }]);
    expect(metric(s, "state_differs")).toEqual([1, 1]);
  });
});

it("idle members with equal states stop asking each other", () => {
  const s = new Cluster(3, { tickMs: 500 });
  s.result(s.client().call("kv.put", { key: "k", value: "" }));
  s.loop.advance(3 * MINUTE);
  expect(metric(s, "compared_index")).not.toContain(0);
  let requests = 0;
  s.logs.askFate = (_from, _to, [, code]) => {
    if (code === NODE_REPORT.code) requests++;
    return "deliver";
  };
  s.loop.advance(3 * MINUTE);
  expect([requests, s.warnings]).toEqual([0, []]);
});
