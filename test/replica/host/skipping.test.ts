/** Members decide together whether a command is skipped, and never apply different histories. */
import { describe, expect, it } from "vitest";
import { type NodeId, nodeId, term } from "../../../src/base/ids.js";
import type { Leadership, LogFailure } from "../../../src/log/port/index.js";
import { RELEASE_WAIT_MS } from "../../../src/replica/host/skipping/release-check.js";
import type { SkipReport } from "../../../src/replica/host/skipping/reports.js";
import { SkippedCommands } from "../../../src/replica/host/skipping/skipped-commands.js";
import { compare } from "../../../src/replica/host/skipping/verdicts.js";
import { recordsInMemory } from "../../../src/replica/index.js";
import { PeerRpc } from "../../../src/replica/kernel/rpc/peer-rpc.js";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../../src/state/index.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

const POISON = "7.1.5f3a9c01";
const POISON_INDEX = 7;
/** The first entry of the current leader. */
const LAST_INDEX = 9;

interface Start {
  readonly flag?: boolean;
  /** The program throws when it applies the command. */
  readonly isBuggy?: boolean;
  /** The commit index on disk, up to which the log is replayed. */
  readonly committed?: number;
  readonly snapshotIndex?: number;
}

/** A member reduced to its applied index and its skipped commands. */
class Member {
  readonly records = recordsInMemory();
  readonly warnings: string[] = [];
  role = "voter";
  /** The newest entry format that its release reads. The default is that of the last release. */
  newestFormat = BASE_ENTRY_FORMAT;
  formatDelayMs = 0;
  losesFormat = false;
  appliedIndex = 0;
  skipped: string[] = [];
  isUp = false;
  hasStarted = false;
  failure: LogFailure | null = null;
  options: Start = {};
  rpc: PeerRpc | null = null;
  guard: SkippedCommands | null = null;

  constructor(
    readonly cluster: Members,
    readonly id: NodeId,
  ) {}

  /** "skipped" or "applied" if it has reached the end of the log, else why it has not. */
  get outcome(): string {
    if (this.failure !== null) return this.failure.code;
    if (this.appliedIndex < LAST_INDEX) return `waits after ${this.appliedIndex}`;
    return this.skipped.includes(POISON) ? "skipped" : "applied";
  }

  start(options: Start = {}): void {
    const { flag = false, committed = POISON_INDEX, snapshotIndex = 0 } = options;
    Object.assign(this, { options, isUp: true, hasStarted: false, failure: null, skipped: [] });
    this.appliedIndex = snapshotIndex;
    const toSkip = new Set(this.records.read("skipped"));
    const log = this.#log(snapshotIndex);
    const rpc = new PeerRpc({ log, bytes: nodeBytes, self: () => this.id });
    this.rpc = rpc;
    const guard = new SkippedCommands({
      log: log as never,
      rpc,
      clock: this.cluster.loop,
      machine: () => ({
        finishedIndex: this.appliedIndex,
        skipped: this.skipped,
        entryFormat: this.cluster.entryFormat,
        skip: ([id = ""]) => void toSkip.add(id),
      }),
      requested: flag ? [POISON] : [],
      records: this.records,
      warn: message => this.warnings.push(message),
      fatal: failure => Object.assign(this, { failure, isUp: false }),
    });
    this.guard = guard;
    let isReplaying = true;
    const step = (): void => {
      if (!this.isUp || this.rpc !== rpc) {
        guard.stop();
        return;
      }
      this.cluster.loop.after(20, step);
      guard.leadershipChanged();
      const end = this.cluster.leader === null ? committed : LAST_INDEX;
      while (this.isUp) {
        if (isReplaying && this.appliedIndex >= committed) {
          isReplaying = false;
          guard.started(() => Object.assign(this, { hasStarted: true }));
        }
        const index = this.appliedIndex + 1;
        if (index > end || !guard.mayApply(index)) return;
        this.#apply(guard, index, toSkip.has(POISON));
      }
    };
    this.cluster.loop.after(1, step);
  }

  #apply(guard: SkippedCommands, index: number, skips: boolean): void {
    guard.applying(index);
    if (index === POISON_INDEX && skips) this.skipped = [POISON];
    else if (index === POISON_INDEX && this.options.isBuggy) {
      guard.failed(POISON);
      guard.stop();
      Object.assign(this, { isUp: false, failure: { code: "COMMAND_FAILED" } });
      return;
    }
    this.appliedIndex = index;
  }

  #log(snapshotIndex: number) {
    const { cluster, id } = this;
    const leadership = (): Leadership => ({
      term: term(cluster.term),
      leader: cluster.leader?.id ?? null,
      serving: cluster.leader === this && this.appliedIndex === LAST_INDEX,
    });
    const peers = () => cluster.all.filter(one => one !== this);
    return {
      leadership,
      members: () => cluster.all.map(one => ({ id: one.id, name: `n${one.id}`, role: one.role })),
      status: () => ({
        ...leadership(),
        nodeId: id,
        snapshotIndex,
        peers: peers().map(one => ({ id: one.id, connected: one.isUp })),
      }),
      request: (to: NodeId, request: Uint8Array, done: (reply: Uint8Array | null) => void) => {
        const peer = cluster.all[to - 1]!;
        cluster.loop.after(1, () => {
          if (!peer.isUp) done(null);
          else if (request[1] === RPC.entryFormat)
            cluster.loop.after(peer.formatDelayMs, () =>
              done(peer.losesFormat ? null : Uint8Array.of(peer.newestFormat)),
            );
          else peer.rpc?.received(request, done);
        });
      },
    };
  }
}

class Members {
  readonly loop = new VirtualEventLoop();
  readonly all = [1, 2, 3].map(id => new Member(this, nodeId(id))) as [Member, Member, Member];
  term = 1;
  leader: Member | null = null;

  constructor(public entryFormat = BASE_ENTRY_FORMAT) {}

  /** The command crashes these members. */
  crash(...members: readonly Member[]): void {
    for (const member of members) member.start({ isBuggy: true });
    this.loop.advance(100);
  }

  /** Returns the outcomes of these members, long after the election. */
  run(leader: Member | null, members: readonly Member[] = this.all): readonly string[] {
    this.term++;
    this.leader = leader;
    this.loop.advance(10_000);
    return members.map(({ outcome }) => outcome);
  }
}

const FLAGGED: Start = { flag: true, isBuggy: true };
/** It was down when the command was committed. */
const ABSENT: Start = { committed: POISON_INDEX - 1 };

/** n1 and n2 have skipped the command, and n3 is down. */
function skippedByMajority(entryFormat?: number): Members {
  const s = new Members(entryFormat);
  const [n1, n2] = s.all;
  s.crash(n1, n2);
  n1.start(FLAGGED);
  n2.start(FLAGGED);
  expect(s.run(n1, [n1, n2])).toEqual(["skipped", "skipped"]);
  return s;
}

describe("--skip-command", () => {
  it("is rejected if every member crashes while replaying a command that it has applied before", () => {
    const s = new Members();
    for (const { records } of s.all) Object.assign(records, { appliedBefore: LAST_INDEX });
    s.crash(...s.all);
    for (const member of s.all) member.start(FLAGGED);
    expect(s.run(null)).toEqual(["SKIP_REJECTED", "SKIP_REJECTED", "SKIP_REJECTED"]);
    expect(s.all[0].failure?.message).toContain("has applied the command before");
  });

  it("is rejected if the command crashed a minority, even if every member gets the flag", () => {
    const s = new Members();
    const [n1, n2, n3] = s.all;
    s.crash(n1);
    n1.start(FLAGGED);
    n2.start({ flag: true });
    n3.start({ flag: true });
    expect(s.run(n2)).toEqual(["SKIP_REJECTED", "applied", "applied"]);
    expect(n2.warnings).toEqual([expect.stringContaining("is rejected")]);
  });

  it("is rejected while a single member that has applied the command is running", () => {
    const s = new Members();
    const [n1, n2, n3] = s.all;
    s.crash(n1, n2);
    n3.start();
    n1.start(FLAGGED);
    n2.start(FLAGGED);
    expect(s.run(null, [n1, n2])).toEqual(["SKIP_REJECTED", "SKIP_REJECTED"]);
    for (const member of s.all) member.start({ flag: true, isBuggy: member !== n3 });
    expect(s.run(n3)).toEqual(["skipped", "skipped", "skipped"]);
  });

  it("waits, and says so, while the crashed member cannot reach the others", () => {
    const s = new Members();
    const [n1] = s.all;
    s.crash(n1);
    n1.start(FLAGGED);
    expect(s.run(null, [n1])).toEqual(["waits after 6"]);
    expect(n1.warnings).toEqual([expect.stringContaining("waiting for the other members")]);
  });

  it("takes one more crash on a member that had not reached the command", () => {
    const s = new Members();
    const [n1, n2] = s.all;
    s.crash(n1);
    n1.start(FLAGGED);
    n2.start({ ...FLAGGED, ...ABSENT });
    expect(s.run(n2, [n1, n2])).toEqual(["waits after 6", "COMMAND_FAILED"]);
    n2.start(FLAGGED);
    expect(s.run(n2, [n1, n2])).toEqual(["skipped", "skipped"]);
  });

  it("does not count crashes of members that have applied the command since", () => {
    const s = new Members();
    s.crash(...s.all);
    for (const member of s.all) member.start();
    s.run(s.all[0]);
    for (const member of s.all) member.start({ flag: true });
    expect(s.run(s.all[0])).toEqual(["applied", "applied", "applied"]);
  });

  it("is remembered, so that a member replays its log without the flag and without peers", () => {
    const s = skippedByMajority();
    const [n1, n2] = s.all;
    n2.isUp = false;
    n1.start({ isBuggy: true, committed: LAST_INDEX });
    expect(s.run(null, [n1])).toEqual(["skipped"]);
  });
});

describe("a majority", () => {
  it("does not include learners, and is more than half of the voters", () => {
    const s = new Members();
    const [n1, , n3] = s.all;
    n3.role = "learner";
    s.crash(n1, n3);
    n1.start(FLAGGED);
    n3.start(FLAGGED);
    expect(s.run(null, [n1, n3])).toEqual(["waits after 6", "waits after 6"]);
  });

  it("that is waiting to skip a command does not confirm a member that has applied it", () => {
    const report = { appliedIndex: LAST_INDEX, skipped: [], failed: [] };
    const own = { ...report, isServingLeader: false };
    const waiting = { ...own, appliedIndex: POISON_INDEX - 1, failed: [POISON] };
    const beside = (other: SkipReport) => ({
      own,
      members: [own, other].map(one => ({
        name: "n",
        isVoter: true,
        isConnected: true,
        report: one,
      })),
    });
    expect(compare(beside(waiting)).kind).toBe("unknown");
    expect(compare(beside({ ...own })).kind).toBe("agrees");
  });
});

describe("a member that missed the decision", () => {
  it("needs fresh reports under each new leader, although it kept running", () => {
    const s = new Members();
    const [n1, n2, n3] = s.all;
    for (const member of s.all) member.start();
    s.run(n1);
    expect(n3.guard?.mayApply(LAST_INDEX + 1)).toBe(true);
    n1.isUp = n2.isUp = false;
    s.run(n2);
    expect(n3.guard?.mayApply(LAST_INDEX + 1)).toBe(false);
  });

  it.each([0, 2])("exits before the command, and skips it with the flag (leader %i)", leader => {
    const s = skippedByMajority();
    const [n1, , n3] = s.all;
    n3.start(ABSENT);
    expect(s.run(s.all[leader]!)).toEqual(["skipped", "skipped", "STATE_DIFFERS"]);
    expect(n3.appliedIndex).toBe(POISON_INDEX - 1);
    expect(n3.failure?.message).toContain(`start this member with --skip-command=${POISON}`);
    n3.start({ flag: true });
    expect(s.run(n1)).toEqual(["skipped", "skipped", "skipped"]);
    expect(n3.hasStarted).toBe(true);
  });

  it("applies nothing new if its state differs, and does not start again even alone", () => {
    const s = skippedByMajority();
    const [n1, n2, n3] = s.all;
    n3.start({ snapshotIndex: POISON_INDEX });
    expect(s.run(n1)).toEqual(["skipped", "skipped", "STATE_DIFFERS"]);
    expect(n3.appliedIndex).toBe(POISON_INDEX);
    expect(n3.failure?.message).toContain("Leave the other members running, and replace this");
    n1.isUp = n2.isUp = false;
    n3.start({ snapshotIndex: POISON_INDEX });
    s.run(null);
    expect(n3.hasStarted).toBe(false);
  });

  it("does not serve as the leader beside a single member that has skipped the command", () => {
    const s = skippedByMajority();
    const [n1, n2, n3] = s.all;
    n1.isUp = false;
    n3.start();
    expect(s.run(n3, [n2, n3])).toEqual(["skipped", "waits after 7"]);
  });
});

describe("a member whose state has an old entry format", () => {
  it.each([2, 3, 4, 5])("serves in format %i if the other members are recent", format => {
    const s = new Members(format);
    for (const member of s.all) member.start(ABSENT);
    expect(s.run(s.all[0])).toEqual(["applied", "applied", "applied"]);
  });

  it("learns of a skipped command before it reaches the command", () => {
    const s = skippedByMajority(3);
    s.all[2].start(ABSENT);
    expect(s.run(s.all[0])).toEqual(["skipped", "skipped", "STATE_DIFFERS"]);
    expect(s.all[2].appliedIndex).toBe(POISON_INDEX - 1);
  });

  it.each([
    ["leader", 0, 4],
    ["follower", 1, 4],
    ["follower", 1, 3],
    ["leader", 0, BASE_ENTRY_FORMAT - 1],
    ["follower", 1, BASE_ENTRY_FORMAT - 1],
  ] as const)("exits as a %s beside members that are too old (%#)", (_role, leader, format) => {
    const s = new Members(format);
    const [n1, n2, n3] = s.all;
    n1.start(ABSENT);
    for (const member of [n2, n3]) Object.assign(member, { isUp: true, newestFormat: format });
    expect(s.run(s.all[leader], [n1])).toEqual(["MEMBER_TOO_OLD"]);
    expect(n1.failure?.message).toContain("n2");
    expect(n1.appliedIndex).toBe(POISON_INDEX - 1);
  });

  /** n1 leads, and the other members report their skipped commands before their releases. */
  function leadWith(...others: Partial<Member>[]) {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, ...rest] = s.all;
    for (const member of s.all) member.start(ABSENT);
    for (const [at, member] of rest.entries()) Object.assign(member, others[at]);
    return [s.run(n1, [n1])[0], n1.appliedIndex];
  }
  const OLD = { newestFormat: BASE_ENTRY_FORMAT - 1 };

  it("does not lead before a slow minority has reported its release", () => {
    const slow = { ...OLD, formatDelayMs: RELEASE_WAIT_MS / 2 };
    expect(leadWith({}, slow)).toEqual(["MEMBER_TOO_OLD", POISON_INDEX - 1]);
  });

  it("does not lead before a majority has reported its release, however long that takes", () => {
    const slow = { ...OLD, formatDelayMs: 4 * RELEASE_WAIT_MS };
    expect(leadWith(slow, slow)).toEqual(["MEMBER_TOO_OLD", POISON_INDEX - 1]);
  });

  it("leads without a frozen member, and keeps leading if that member is too old", () => {
    const frozen = { ...OLD, formatDelayMs: 4 * RELEASE_WAIT_MS };
    expect(leadWith({}, frozen)).toEqual(["applied", LAST_INDEX]);
  });

  it("does not count a lost reply as a confirmation, and asks again", () => {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2] = s.all;
    for (const member of s.all) Object.assign(member, { losesFormat: true }).start(ABSENT);
    expect(s.run(n1, [n1])).toEqual([`waits after ${POISON_INDEX - 1}`]);
    n2.losesFormat = false;
    s.loop.advance(1_000);
    expect(n1.outcome).toBe("applied");
  });

  it("stays with an upgraded leader, which may count on it, but exits under an earlier one", () => {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2, n3] = s.all;
    for (const member of [n1, n2]) member.start(ABSENT);
    Object.assign(n1, { newestFormat: ENTRY_FORMAT, formatDelayMs: 100 });
    Object.assign(n3, OLD, { isUp: true });
    s.run(n1);
    expect([n1.outcome, n2.failure]).toEqual(["MEMBER_TOO_OLD", null]);
    expect(s.run(n3, [n2])).toEqual(["MEMBER_TOO_OLD"]);
  });

  it("still exits under its second leader if it has never agreed with the first", () => {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2, n3] = s.all;
    n1.start(ABSENT);
    s.run(n2);
    Object.assign(n3, OLD, { isUp: true });
    expect(s.run(n3, [n1])).toEqual(["MEMBER_TOO_OLD"]);
  });

  it("leads as the only voter while its standbys are down", () => {
    const absent = { role: "learner", isUp: false };
    expect(leadWith(absent, absent)).toEqual(["applied", LAST_INDEX]);
  });

  it.each([
    [BASE_ENTRY_FORMAT - 1, "MEMBER_TOO_OLD"],
    [BASE_ENTRY_FORMAT, "applied"],
  ])("follows, and gets an old member's reply late, on format %i: %s", (format, outcome) => {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2, n3] = s.all;
    for (const member of s.all) member.start(ABSENT);
    Object.assign(n3, OLD, { formatDelayMs: 4_000 });
    s.loop.after(2_000, () => Object.assign(s, { entryFormat: format }));
    expect(s.run(n1, [n2])).toEqual([outcome]);
  });

  it("asks again in a later term, because a member may have been rolled back", () => {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2, n3] = s.all;
    for (const member of s.all) member.start(ABSENT);
    s.run(n2);
    for (const member of [n2, n3]) Object.assign(member, OLD);
    s.run(n1);
    expect(n1.guard?.mayApply(LAST_INDEX + 1)).toBe(false);
  });

  /** The old member returns after the other members have started to serve. */
  function withReturnedMember() {
    const s = new Members(BASE_ENTRY_FORMAT - 1);
    const [n1, n2, n3] = s.all;
    for (const member of [n1, n2]) member.start(ABSENT);
    expect(s.run(n1, [n1, n2])).toEqual(["applied", "applied"]);
    Object.assign(n3, OLD, { isUp: true });
    return s;
  }

  it("only warns once it has served, so that a change of leader keeps the quorum", () => {
    const s = withReturnedMember();
    const [n1, n2] = s.all;
    expect(s.run(n2, [n1, n2])).toEqual(["applied", "applied"]);
    for (const member of [n1, n2]) {
      expect(member.guard?.mayApply(LAST_INDEX + 1)).toBe(true);
      expect(member.warnings).toEqual([expect.stringMatching(/n3 .* too old .* Upgrade n3$/)]);
    }
  });

  it("does not lead a majority that needs the old member, until that member is upgraded", () => {
    const s = withReturnedMember();
    const [n1, n2, n3] = s.all;
    n1.isUp = false;
    n3.start(ABSENT);
    s.run(n2, [n2]);
    expect([n2.failure, n2.guard?.mayApply(LAST_INDEX + 1)]).toEqual([null, false]);
    expect(n2.warnings).toHaveLength(1);
    n3.newestFormat = BASE_ENTRY_FORMAT;
    s.loop.advance(2_000);
    expect(n2.guard?.mayApply(LAST_INDEX + 1)).toBe(true);
  });
});
