/**
 * The cluster's wall clock. The leader writes this time into the header of each log entry and makes
 * runs due by it, and every node judges mutes and schedules by it. One clock is not enough: a
 * leader that is a year ahead would release all timed items and silence every job for a year.
 *
 * A node therefore reads the other members' clocks, and `vote.ts` chooses the time. If the node's
 * own clock jumps, the time continues from before the jump until the next comparison has a result.
 * A single voter cannot compare, and believes a jump of more than an hour only after ten minutes.
 *
 * While the clocks agree, only the leader compares regularly. The other members compare when they
 * start, when their clock jumps, and for a diagnosis.
 */
import { formatDuration } from "holdfast-protocol";
import { formatNodeId, type NodeId, type Term } from "../../../base/ids.js";
import type { Leadership, ReplicatedLog } from "../../../log/port/index.js";
import type { Method } from "../rpc/method.js";
import type { PeerRpc } from "../rpc/peer-rpc.js";
import { RPC } from "../rpc/wire.js";
import type { NodeTime } from "./time.js";
import {
  aheadMs,
  type Ballot,
  type Choice,
  chooseOffset,
  exactly,
  near,
  PRECISION_MS,
  type Reading,
  TOLERANCE_MS,
} from "./vote.js";

const COMPARE_EVERY_MS = 30_000;
/** A node waits this long for replies, and compares this often while its own clock is in doubt. */
const PATIENCE_MS = 1_000;
const JUMP_MS = 3_600_000;
const BELIEVE_AFTER_MS = 600_000;

const WALL_CLOCK: Method<"now", number> = {
  code: RPC.wallClock,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "now",
  writeReply: (to, wallMs) => to.count(wallMs),
  readReply: from => from.count("wall time"),
};

export interface TrustedClockPorts {
  readonly log: Pick<ReplicatedLog, "members">;
  readonly rpc: PeerRpc;
  readonly time: NodeTime;
  readonly self: () => NodeId;
  /** Returns the wall time of the last applied log entry. */
  readonly appliedWallMs: () => number;
  readonly warn: (message: string) => void;
  /** Called when a comparison has a result, so that the time may have changed. */
  readonly compared: () => void;
}

/** The members' clocks as this node last saw them. */
export interface ClockView {
  /** By how much each clock that disagrees is ahead of the cluster's time. Negative if behind. */
  readonly wrong: ReadonlyMap<NodeId, number>;
  readonly hasMajority: boolean;
}

interface Comparison {
  readonly startedMs: number;
  /** The term in which this node was the leader when it began the comparison, or null. */
  readonly term: Term | null;
  readonly ownMs: number;
  /** Includes this node's clock. Replies are still added after the comparison has a result. */
  readonly readings: Map<NodeId, Reading>;
  missing: number;
  isOver: boolean;
}

interface Verdict extends Choice {
  readonly comparison: Comparison;
  readonly doubtedMs: number;
}

export const skewText = (byMs: number): string =>
  `${formatDuration(Math.round(Math.abs(byMs) / 1_000) * 1_000)} ${byMs > 0 ? "ahead of" : "behind"}`;

export class TrustedClock {
  readonly #ports: TrustedClockPorts;
  #ledTerm: Term | null = null;
  #comparison: Comparison | null = null;
  /** The last result, which holds until another comparison has a result. */
  #verdict: Verdict | null = null;
  #agreedMs: number | null = null;
  /**
   * Taken once, from the state with which this node started. A later entry may carry the time of a
   * fast leader that had not compared clocks yet, and must not discredit the right clocks.
   */
  #floorMs: number | null = null;
  /** When the clock of a single voter made a jump that is not believed yet. */
  #jumpedAtMs: number | null = null;
  /** The members whose clock has been logged as wrong. */
  readonly #logged = new Set<NodeId>();

  constructor(ports: TrustedClockPorts) {
    this.#ports = ports;
    ports.rpc.serve(WALL_CLOCK, (_, respond) => respond(ports.time.wallMs()));
  }

  /** Returns the time. Until the first comparison has a result, the replies so far decide. */
  nowMs(): number {
    const { time } = this.#ports;
    if (this.#comparison === null) return time.wallMs();
    this.tick();
    const comparison = this.#verdict?.comparison ?? this.#comparison;
    const { offsetMs } = this.#verdict ?? chooseOffset(this.#ballot(comparison));
    const ms = this.#hasStepped(comparison)
      ? time.nowMs() + offsetMs
      : time.wallMs() + offsetMs - comparison.ownMs;
    return Math.max(0, ms);
  }

  /**
   * Returns the same time as `nowMs`, or null unless this node is the leader and has compared
   * clocks in its term and since its clock last jumped.
   */
  confirmedMs(): number | null {
    const nowMs = this.nowMs();
    const comparison = this.#verdict?.comparison;
    if (comparison === undefined || this.#ledTerm === null) return null;
    return comparison.term === this.#ledTerm && !this.#hasStepped(comparison) ? nowMs : null;
  }

  /** Returns the size of a single voter's forward jump that is not believed yet, or 0. */
  doubtedMs(): number {
    this.tick();
    return this.#verdict?.doubtedMs ?? 0;
  }

  view(): ClockView {
    const wrong = new Map<NodeId, number>();
    if (this.#verdict === null) return { wrong, hasMajority: false };
    const { comparison, offsetMs, hasMajority } = this.#verdict;
    for (const [id, reading] of comparison.readings) {
      const byMs = aheadMs(reading, exactly(offsetMs));
      if (Math.abs(byMs) > TOLERANCE_MS) wrong.set(id, byMs);
    }
    return { wrong, hasMajority };
  }

  /**
   * Returns the latest time that a majority has reached, which a minority of wrong clocks cannot
   * move in either direction. Returns null unless the leader has read the clock of every voter, and
   * a majority agrees within `limitMs`. A single voter has no median.
   */
  medianMs(limitMs: number): number | null {
    if (this.confirmedMs() === null || this.#verdict === null) return null;
    const ballot = this.#ballot(this.#verdict.comparison);
    if (ballot.majority === 1 || this.unreadVoters().length > 0) return null;
    const { offsetMs, hasMajority } = chooseOffset(ballot, limitMs);
    return hasMajority ? this.#ports.time.nowMs() + offsetMs : null;
  }

  /** Returns the names of the other voters whose clocks are missing from the last result. */
  unreadVoters(): string[] {
    const { log, self } = this.#ports;
    const readings = this.#verdict?.comparison.readings;
    return log
      .members()
      .filter(({ id, role }) => role === "voter" && id !== self() && readings?.has(id) !== true)
      .map(({ id, name }) => name || formatNodeId(id));
  }

  /** If a majority contradicts this node's clock, returns a voter of that majority. */
  betterLeader(): NodeId | null {
    const { log, self } = this.#ports;
    const { wrong, hasMajority } = this.view();
    if (!hasMajority || !wrong.has(self())) return null;
    const isRight = (id: NodeId): boolean =>
      this.#verdict?.comparison.readings.has(id) === true && !wrong.has(id);
    return log.members().find(({ id, role }) => role === "voter" && isRight(id))?.id ?? null;
  }

  /**
   * A new leader compares before it serves, so the replies arrive while its first entry commits.
   */
  leadershipChanged({ leader, term }: Leadership): void {
    const ledTerm = leader !== null && leader === this.#ports.self() ? term : null;
    if (ledTerm === this.#ledTerm) return;
    this.#ledTerm = ledTerm;
    if (ledTerm !== null) this.#compare();
  }

  /** Compares the clocks, unless a comparison is recent. */
  refresh(): void {
    this.#compareAfter(PATIENCE_MS);
  }

  tick(): void {
    this.#compareAfter(this.#validMs());
  }

  /** Returns the age at which the last comparison must be repeated. */
  #validMs(): number {
    const verdict = this.#verdict;
    if (verdict?.hasMajority !== true || verdict.offsetMs !== verdict.comparison.ownMs)
      return PATIENCE_MS;
    if (verdict.comparison !== this.#comparison) return PATIENCE_MS;
    return this.#ledTerm === null ? Number.POSITIVE_INFINITY : COMPARE_EVERY_MS;
  }

  #compareAfter(validMs: number): void {
    const last = this.#comparison;
    if (last === null || this.#hasStepped(last)) {
      this.#compare();
      return;
    }
    const ageMs = this.#ports.time.nowMs() - last.startedMs;
    if (ageMs >= PATIENCE_MS && !last.isOver) this.#count(last, true);
    if (ageMs >= validMs) this.#compare();
  }

  #ownMs(): number {
    const { time } = this.#ports;
    return time.wallMs() - time.nowMs();
  }

  #hasStepped({ ownMs }: Comparison): boolean {
    return Math.abs(this.#ownMs() - ownMs) > PRECISION_MS;
  }

  #compare(): void {
    const { log, rpc, self, time } = this.#ports;
    const others = log.members().filter(({ id }) => id !== self());
    const startedMs = time.nowMs();
    const ownMs = this.#ownMs();
    this.#floorMs ??= this.#ports.appliedWallMs() - startedMs;
    const comparison: Comparison = {
      startedMs,
      ownMs,
      term: this.#ledTerm,
      readings: new Map([[self(), exactly(ownMs)]]),
      missing: others.length,
      isOver: false,
    };
    this.#comparison = comparison;
    this.#count(comparison, others.length === 0);
    for (const { id } of others)
      rpc.call(id, WALL_CLOCK, "now", wallMs => {
        if (this.#comparison !== comparison || comparison.isOver) return;
        const repliedMs = time.nowMs();
        // A slow reply says too little about the member's clock.
        if (wallMs !== null && repliedMs - startedMs <= PATIENCE_MS)
          comparison.readings.set(id, { minMs: wallMs - repliedMs, maxMs: wallMs - startedMs });
        this.#count(comparison, --comparison.missing === 0);
      });
  }

  #ballot({ readings, ownMs }: Comparison): Ballot {
    const voters = this.#ports.log.members().filter(({ role }) => role === "voter");
    const votes = voters.flatMap(({ id }) => readings.get(id) ?? []);
    const majority = Math.floor(voters.length / 2) + 1;
    return { votes, majority, ownMs, agreedMs: this.#agreedMs, floorMs: this.#floorMs };
  }

  /** Gives the comparison its result, once further replies cannot change the result. */
  #count(comparison: Comparison, isLast: boolean): void {
    comparison.isOver = isLast;
    if (this.#verdict?.comparison !== comparison) {
      const ballot = this.#ballot(comparison);
      const { votes, majority, ownMs } = ballot;
      const isConfirmed = near(votes, exactly(ownMs), PRECISION_MS).length >= majority;
      const isAnswered = votes.length >= Math.min(2, majority);
      if (!isConfirmed && !(isLast && isAnswered)) return;
      const choice = chooseOffset(ballot);
      const believed = majority === 1 ? this.#believed(choice) : choice;
      const doubtedMs = Math.max(0, Math.round(choice.offsetMs - believed.offsetMs));
      this.#verdict = { ...believed, comparison, doubtedMs };
      if (this.#verdict.hasMajority) this.#agreedMs = this.#verdict.offsetMs;
      this.#ports.compared();
    }
    if (isLast) this.#logChanges(comparison);
  }

  #believed(choice: Choice): Choice {
    const beforeMs = this.#agreedMs ?? choice.offsetMs;
    if (Math.abs(choice.offsetMs - beforeMs) > JUMP_MS) {
      const nowMs = this.#ports.time.nowMs();
      this.#jumpedAtMs ??= nowMs;
      if (nowMs - this.#jumpedAtMs < BELIEVE_AFTER_MS)
        return { offsetMs: beforeMs, hasMajority: false };
    }
    this.#jumpedAtMs = null;
    return choice;
  }

  /** Each node logs its own wrong clock, and the leader also logs those of the other members. */
  #logChanges({ readings }: Comparison): void {
    const { log, self, warn } = this.#ports;
    const { wrong } = this.view();
    for (const { id, name } of log.members()) {
      const byMs = wrong.get(id);
      if (byMs === undefined && readings.has(id)) this.#logged.delete(id);
      const isOwn = id === self();
      if (byMs === undefined || this.#logged.has(id) || (!isOwn && this.#ledTerm === null))
        continue;
      this.#logged.add(id);
      const whose = isOwn ? "this node's clock" : `the clock of ${name || formatNodeId(id)}`;
      warn(`${whose} is ${skewText(byMs)} the time that the cluster uses. Check NTP on all nodes`);
    }
  }
}
