/** Membership changes while the cluster runs: the real log over a disk and a network in memory. */

import { beforeEach, describe, expect, test } from "vitest";
import { type NodeId, nodeId } from "../../src/base/ids.js";
import { randomStream } from "../../src/base/random.js";
import type { ChangeOutcome, MemberChange, TransferOutcome } from "../../src/log/port/index.js";
import { Cluster, TEST_LIMITS, type TestNode } from "./cluster.js";

let cluster: Cluster;

beforeEach(() => {
  cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("before");
  cluster.untilAllHave("before");
  for (const node of cluster.nodes) servesLaggards(node);
});

const servesLaggards = (node: TestNode): void => {
  node.host.onWanted = () => void node.snapshot();
};
const idOf = (name: string): NodeId => {
  const member = cluster
    .leader()
    .running.members()
    .find(one => one.name === name);
  if (member === undefined) throw new Error(`no member ${name}`);
  return member.id;
};
const rolesOf = (node: TestNode): string =>
  node.running
    .members()
    .map(({ name, role }) => `${name} ${role}`)
    .sort()
    .join(", ");

function begin(change: MemberChange, on = cluster.leader()): () => ChangeOutcome | null {
  let outcome: ChangeOutcome | null = null;
  on.running.changeMembers(change, done => {
    expect(outcome, "answered once").toBeNull();
    outcome = done;
  });
  return () => outcome;
}

function change(what: MemberChange): ChangeOutcome {
  const outcome = begin(what);
  cluster.until(() => outcome() !== null, `an answer to ${what.kind}`);
  return outcome() as ChangeOutcome;
}

/** Retries on temporary refusals: another change in progress, a learner that is not known yet. */
function changed(what: () => MemberChange): void {
  cluster.until(() => change(what()).ok, "the change is made");
}

const add = (name: string): MemberChange => ({
  kind: "add",
  name,
  peerUrls: [`http://${name}:2380`],
});
const promote = (name: string, replacing: NodeId | null = null): MemberChange => ({
  kind: "promote",
  member: idOf(name),
  replacing,
});
const remove = (name: string): MemberChange => ({ kind: "remove", member: idOf(name) });

function join(name: string): TestNode {
  changed(() => add(name));
  const node = cluster.newcomer(name);
  node.start();
  servesLaggards(node);
  cluster.until(() => node.started !== null, `${name} starts`);
  expect(node.started?.failure).toBeNull();
  return node;
}

const failureOf = (node: TestNode): string | undefined =>
  node.host.failures[0]?.code ?? node.started?.failure?.code;

test("a member's URLs are changed, and stay until it answers at others", () => {
  const [follower] = cluster.followers() as [TestNode];
  const { name } = follower;
  const other = cluster.nodes.find(node => node !== follower) as TestNode;
  const update = (...peerUrls: string[]): MemberChange => ({
    kind: "update",
    member: idOf(name),
    peerUrls,
  });
  const urls = (): string[] =>
    cluster.nodes.map(({ running }) =>
      String(running.members().find(one => one.name === name)?.peerUrls),
    );
  const both = [`http://${name}:2380`, `http://${name}:2480`];
  changed(() => update(...both));
  cluster.until(() => urls().every(one => one === both.join()), "all have them");
  expect(change(update(`http://${other.name}:2380`))).toEqual({
    ok: false,
    refusal: "member-exists",
  });
  expect(change(update())).toEqual({ ok: false, refusal: "bad-member" });
  expect(change(update("n3"))).toEqual({ ok: false, refusal: "bad-member" });
  expect(urls()).toEqual(urls().map(() => both.join()));
  cluster.append("after");
  cluster.untilAllHave("after");
});

describe("an added member", () => {
  test("begins with a snapshot, follows as a learner, and votes once it is promoted", () => {
    const d = join("d");
    cluster.untilAllHave("before", [d]);
    expect(d.host.restores).toBe(1);
    expect(rolesOf(d)).toBe("a voter, b voter, c voter, d learner");
    changed(() => promote("d"));
    cluster.until(() => rolesOf(d) === "a voter, b voter, c voter, d voter", "d knows it votes");
    cluster.append("after");
    cluster.untilAllHave("after");
    cluster.assertAgreement();
    // With two of four dead there is no quorum; when one of them is back, d's vote makes one.
    const [x, y] = cluster.nodes.filter(node => node.name !== "d") as [TestNode, TestNode];
    x.kill();
    y.kill();
    cluster.advance(3_000);
    expect(cluster.serving()).toBeNull();
    x.start();
    cluster.append("with d");
    cluster.untilAllHave("with d");
  });

  test("may be started before it is added, and waits until a member knows it", () => {
    const d = cluster.newcomer("d");
    d.start();
    cluster.until(() => d.notes.length > 0, "d says what it waits for");
    expect(d.notes[0]).toContain("no member d has been added");
    const { waitingFor } = d.running.status();
    expect(waitingFor).toMatch(/^a member that knows this node: .*no member d has been added/);
    expect(d.started).toBeNull();
    expect(change(add("d")).ok).toBe(true);
    cluster.untilAllHave("before", [d]);
  });

  test("that is stopped while it waits stops at once", () => {
    const d = cluster.newcomer("d");
    d.start();
    cluster.until(() => d.notes.length > 0, "d waits");
    const stopped = d.stop();
    cluster.until(stopped, "d stops", 1_000);
  });

  test("that restarts before its first snapshot asks again, and gets the same id", () => {
    for (const node of cluster.nodes) node.host.onWanted = null;
    const d = join("d");
    cluster.advance(2_000);
    expect(d.host.last).toBe(0);
    const { nodeId } = d.running.status();
    d.crash();
    d.start();
    for (const node of cluster.nodes) servesLaggards(node);
    cluster.untilAllHave("before", [d]);
    expect(d.running.status().nodeId).toBe(nodeId);
  });

  test("and returns with an empty directory is refused: the first one may have voted", () => {
    const d = join("d");
    cluster.untilAllHave("before", [d]);
    changed(() => promote("d"));
    d.kill();
    d.wipe();
    d.start();
    cluster.until(() => failureOf(d) !== undefined, "d stops");
    expect(failureOf(d)).toBe("MEMBER_REPLACED");
  });

  test("and never started cannot be promoted", () => {
    changed(() => add("d"));
    expect(change(promote("d"))).toEqual({ ok: false, refusal: "learner-behind" });
  });

  test("does not prevent others from becoming active after a restart", () => {
    changed(() => add("d"));
    for (const node of cluster.nodes) node.kill();
    cluster.startAll();
    cluster.append("after the restart");
    cluster.untilAllHave("after the restart");
  });

  test("with a name or URL that is taken or invalid is refused", () => {
    const taken = { ok: false, refusal: "member-exists" };
    const bad = { ok: false, refusal: "bad-member" };
    expect(change(add("b"))).toEqual(taken);
    expect(change({ kind: "add", name: "d", peerUrls: ["http://b:2380"] })).toEqual(taken);
    expect(change({ kind: "add", name: "d", peerUrls: ["b:2380"] })).toEqual(bad);
    expect(change({ kind: "add", name: "d", peerUrls: [] })).toEqual(bad);
  });
});

describe("a member that was added without a name", () => {
  /** As its flags name them. */
  const names = ["a", "b", "c", "d"];
  const unnamed: MemberChange = { kind: "add", name: "", peerUrls: ["http://d:2380"] };

  test("is known by its URL, and keeps the name with which it is first started", () => {
    changed(() => unnamed);
    expect(rolesOf(cluster.leader())).toContain(" learner");
    const d = cluster.newcomer("d");
    d.start({ names });
    cluster.untilAllHave("before", [d]);
    const named = "a voter, b voter, c voter, d learner";
    cluster.until(() => cluster.nodes.every(node => rolesOf(node) === named), "all know its name");
    d.kill();
    d.start({ as: "e", names });
    cluster.until(() => failureOf(d) !== undefined, "d refuses another name");
    expect(d.started?.failure?.message).toContain("holds the data of member d, but --name is e");
  });

  test("is not admitted under the name of another member, until it has one of its own", () => {
    changed(() => unnamed);
    const d = cluster.newcomer("d");
    // As its flags give it: the name of another member, with its own URL.
    d.start({ as: "a", names: ["b", "c", "d"], nameAt: { d: "a" } });
    cluster.until(() => d.notes.length > 0, "d says what it waits for");
    expect(d.notes[0]).toContain("the name a belongs to another member");
    d.kill();
    d.start({ names });
    cluster.untilAllHave("before", [d]);
  });

  test("becomes a voter by itself if that was asked for, also when the leader changes before", () => {
    changed(() => ({ ...unnamed, becomesVoter: true }));
    expect(rolesOf(cluster.leader())).toContain(" learner");
    cluster.leader().kill();
    cluster.until(() => cluster.serving() !== null, "another node leads");
    cluster.startAll();
    cluster.newcomer("d").start({ names });
    const all = "a voter, b voter, c voter, d voter";
    cluster.until(() => cluster.nodes.every(node => rolesOf(node) === all), "d votes");
    expect(cluster.nodes.flatMap(({ notes }) => notes)).toContain(
      "promoting d to a voter: it has caught up",
    );
  });

  test("stays a learner otherwise", () => {
    changed(() => unnamed);
    const d = cluster.newcomer("d");
    d.start({ names });
    cluster.untilAllHave("before", [d]);
    cluster.advance(5_000);
    expect(rolesOf(d)).toBe("a voter, b voter, c voter, d learner");
  });
});

describe("a member that was down while others were added", () => {
  // Otherwise a member that was down while others were added could never catch up when one of those
  // leads.
  test("admits a leader that it does not know, and learns of it", () => {
    const [away] = cluster.followers() as [TestNode];
    away.kill();
    const d = join("d");
    cluster.untilAllHave("before", [d]);
    changed(() => promote("d"));
    cluster.leader().running.transferLeadership(idOf("d"), () => {});
    cluster.until(() => cluster.serving() === d, "d leads");
    cluster.append("by d");
    away.start();
    cluster.untilAllHave("by d", [away]);
    expect(rolesOf(away)).toBe("a voter, b voter, c voter, d voter");
  });

  test("follows them when all others that it knew are gone", () => {
    const [away] = cluster.followers() as [TestNode];
    away.kill();
    const d = join("d");
    cluster.untilAllHave("before", [d]);
    changed(() => promote("d"));
    const gone = cluster.nodes.filter(node => node !== away && node !== d);
    changed(() => remove((gone[0] as TestNode).name));
    cluster.leader().running.transferLeadership(idOf("d"), () => {});
    cluster.until(() => cluster.serving() === d, "d leads");
    (gone[1] as TestNode).kill();
    away.start();
    cluster.append("after all that");
    cluster.untilAllHave("after all that", [d, away]);
  });
});

describe("a removed member", () => {
  test("stops with a reason, and the others continue with a smaller quorum", () => {
    const [gone, stays] = cluster.followers() as [TestNode, TestNode];
    expect(change(remove(gone.name)).ok).toBe(true);
    cluster.until(() => failureOf(gone) !== undefined, `${gone.name} stops`);
    expect(failureOf(gone)).toBe("MEMBER_REMOVED");
    gone.kill();
    cluster.append("without it");
    cluster.untilAllHave("without it");
    expect(rolesOf(stays).split(", ")).toHaveLength(2);
  });

  test("that was down gets the reason when it returns", () => {
    const [gone] = cluster.followers() as [TestNode];
    const id = idOf(gone.name);
    gone.kill();
    changed(() => ({ kind: "remove", member: id }));
    gone.start();
    cluster.until(() => failureOf(gone) !== undefined, `${gone.name} stops`);
    expect(failureOf(gone)).toBe("MEMBER_REMOVED");
  });

  test("may be the leader: it responds, transfers the leadership and stops, without a delay", () => {
    const leader = cluster.leader();
    expect(change(remove(leader.name)).ok).toBe(true);
    const atMs = cluster.loop.monotonicMs();
    cluster.until(() => (cluster.serving() ?? leader) !== leader, "another one leads");
    expect(cluster.loop.monotonicMs() - atMs).toBeLessThan(100);
    cluster.until(() => failureOf(leader) !== undefined, "the old leader stops");
    expect(failureOf(leader)).toBe("MEMBER_REMOVED");
    leader.kill();
    cluster.append("without it");
    cluster.untilAllHave("without it");
  });

  test("may be a busy leader, whose successor wins the first election", () => {
    for (let seed = 1; seed <= 60; seed++) {
      cluster = new Cluster(["a", "b", "c"], seed);
      const random = randomStream(seed, "delays");
      cluster.network.delayBetween = () => 0.1 + random.below(60) / 10;
      cluster.startAll();
      cluster.append("before");
      cluster.untilAllHave("before");
      const leader = cluster.leader();
      const { term } = leader.running.leadership();
      const write = () => {
        if (leader.append("busy") !== null) cluster.loop.after(0.5, write);
      };
      write();
      expect(change(remove(leader.name)).ok).toBe(true);
      cluster.until(() => (cluster.serving() ?? leader) !== leader, "another one leads");
      expect(cluster.leader().running.leadership().term, `seed ${seed}`).toBe(term + 1);
    }
  });

  test("returns under its name, with an empty directory, as another member", () => {
    const [gone] = cluster.followers() as [TestNode];
    const before = idOf(gone.name);
    changed(() => ({ kind: "remove", member: before }));
    gone.kill();
    cluster.nodes.splice(cluster.nodes.indexOf(gone), 1);
    const again = join(gone.name);
    cluster.untilAllHave("before", [again]);
    expect(idOf(gone.name)).not.toBe(before);
    changed(() => promote(gone.name));
  });

  test("is refused if the others would be no quorum, or no voter would be left", () => {
    const [down, up] = cluster.followers() as [TestNode, TestNode];
    const [downId, upId] = [idOf(down.name), idOf(up.name)];
    down.kill();
    cluster.advance(2_000);
    expect(change({ kind: "remove", member: upId })).toEqual({
      ok: false,
      refusal: "would-lose-quorum",
    });
    changed(() => ({ kind: "remove", member: downId }));
    changed(() => ({ kind: "remove", member: upId }));
    expect(change(remove(cluster.leader().name))).toEqual({ ok: false, refusal: "last-voter" });
    expect(change({ kind: "remove", member: upId })).toEqual({
      ok: false,
      refusal: "no-such-member",
    });
    cluster.append("alone");
  });

  test("may be dead and replaced by a learner in one step", () => {
    const [dead] = cluster.followers() as [TestNode];
    const id = idOf(dead.name);
    dead.crash();
    const d = join("d");
    cluster.untilAllHave("before", [d]);
    changed(() => promote("d", id));
    cluster.append("replaced");
    cluster.untilAllHave("replaced", [d]);
    expect(rolesOf(d)).not.toContain("learner");
    expect(rolesOf(d).split(", ")).toHaveLength(3);
  });
});

describe("a change", () => {
  test("is refused by a node that does not lead", () => {
    const [follower] = cluster.followers() as [TestNode];
    // Any identity it knows for the member, which may be outdated.
    const wrong: MemberChange = { kind: "remove", member: nodeId(1) };
    for (const change of [add("d"), add("b"), wrong]) {
      const outcome = begin(change, follower);
      cluster.until(() => outcome() !== null, "an answer");
      expect(outcome()).toEqual({ ok: false, refusal: "not-leader" });
    }
  });

  test("during another one does not wait: it is refused", () => {
    const leader = cluster.leader();
    const first = begin(add("d"), leader);
    const second = begin(add("e"), leader);
    cluster.until(() => first() !== null && second() !== null, "answers");
    expect(first()?.ok).toBe(true);
    expect(second()).toEqual({ ok: false, refusal: "change-pending" });
  });

  test("of a leader that is cut off has an unknown outcome, and is undone by the others", () => {
    const leader = cluster.leader();
    const others = cluster.nodes.filter(node => node !== leader).map(({ name }) => name);
    cluster.network.isolate(leader.name, others);
    const outcome = begin(add("d"), leader);
    cluster.until(() => outcome() !== null, "an answer");
    expect(outcome()).toEqual({ ok: false, refusal: "unknown" });
    cluster.network.heal();
    cluster.append("healed");
    cluster.untilAllHave("healed");
    expect(rolesOf(leader)).toBe("a voter, b voter, c voter");
  });
});

// The change was in the truncated tail; the snapshot only skips its index.
test("a change whose leader was deposed and caught up by a snapshot is not reported as done", () => {
  const { raft } = TEST_LIMITS;
  cluster = new Cluster(["a", "b", "c"], 1, { raft: { ...raft, tailBytes: 1_000 } });
  cluster.startAll();
  cluster.append("before");
  cluster.untilAllHave("before");
  const old = cluster.leader();
  const others = cluster.nodes.filter(node => node !== old);
  cluster.network.isolate(
    old.name,
    others.map(({ name }) => name),
  );
  const outcome = begin(add("d"), old);
  cluster.until(() => (cluster.serving() ?? old) !== old, "another one leads");
  const leader = cluster.serving() as TestNode;
  for (let at = 0; at < 200; at += 1) leader.append(`entry ${at}`);
  cluster.untilAllHave("entry 199", others);
  for (const node of others) cluster.until(node.snapshot(), "a snapshot");
  cluster.network.heal();
  cluster.until(() => outcome() !== null, "an answer");
  expect(old.running.status().snapshotIndex).toBeGreaterThan(0);
  expect(outcome()).toEqual({ ok: false, refusal: "unknown" });
});

describe("leadership is transferred on request", () => {
  function transfer(to: NodeId | null): TransferOutcome {
    let outcome: TransferOutcome | null = null;
    cluster.leader().running.transferLeadership(to, done => {
      outcome = done;
    });
    cluster.until(() => outcome !== null, "an answer");
    return outcome as unknown as TransferOutcome;
  }

  test("to the named member", () => {
    const [to] = cluster.followers() as [TestNode];
    expect(transfer(idOf(to.name))).toEqual({ ok: true, leader: idOf(to.name) });
    expect(cluster.leader()).toBe(to);
  });

  test("also with a response if the leader's disk fails meanwhile", () => {
    const leader = cluster.leader();
    const [to] = cluster.followers() as [TestNode];
    cluster.network.silence(leader.name, to.name);
    let outcome: TransferOutcome | null = null;
    leader.disk.fault = () => "IO";
    leader.append("fails");
    leader.running.transferLeadership(idOf(to.name), done => {
      outcome = done;
    });
    cluster.until(() => leader.host.failures.length > 0, "the leader stops");
    cluster.until(() => outcome !== null, "an answer", 100);
    expect(outcome).toEqual({ ok: false, refusal: "not-taken-over" });
  });

  test("to the best follower by default; a transfer to oneself changes nothing", () => {
    const leader = cluster.leader();
    expect(transfer(idOf(leader.name))).toEqual({ ok: true, leader: idOf(leader.name) });
    expect(cluster.leader()).toBe(leader);
    expect(transfer(null).ok).toBe(true);
    expect(cluster.leader()).not.toBe(leader);
  });

  test("but not to a learner, and not to a member that is down", () => {
    join("d");
    expect(transfer(idOf("d"))).toEqual({ ok: false, refusal: "not-a-voter" });
    const [down] = cluster.followers() as [TestNode];
    const id = idOf(down.name);
    down.kill();
    expect(transfer(id)).toEqual({ ok: false, refusal: "not-taken-over" });
    cluster.append("still served");
  });
});

// Without a response, every later change would be refused.
test("a change that was cut from the log gets a response also if its node leads again, with a shorter log", () => {
  const old = cluster.leader();
  const others = cluster.nodes.filter(node => node !== old);
  cluster.network.isolate(
    old.name,
    others.map(({ name }) => name),
  );
  for (let at = 0; at < 10; at += 1) old.append(`lost ${at}`);
  const outcome = begin(remove(others[0]?.name ?? ""), old);
  cluster.until(() => (cluster.serving() ?? old) !== old, "another one leads");
  cluster.network.heal();
  cluster.append("kept");
  cluster.untilAllHave("kept");
  let transferred = false;
  cluster.leader().running.transferLeadership(idOf(old.name), () => {
    transferred = true;
  });
  cluster.until(() => transferred && cluster.serving() === old, "it leads again");
  cluster.until(() => outcome() !== null, "an answer", 10_000);
  expect(outcome()).toMatchObject({ ok: false });
});
