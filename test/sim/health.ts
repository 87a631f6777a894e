/**
 * Liveness, checked during the run: while a majority of the voters has been healthy for a while,
 * whatever happens to the others, a write to at least one of that majority must succeed in time;
 * and if one of them leads, a write to each of them. During membership changes this means a
 * majority of every voter set that may be in force. Faults report which nodes they harm.
 */
import type { SimCluster } from "./cluster.js";
import { PLAIN } from "./defaults.js";
import type { SimNode } from "./node.js";

const LOOK_MS = 100;
/** A majority that has been healthy for this long has a leader, and its links are up. */
const SETTLED_MS = 3_000;
/** From then on a write must succeed within this time. */
const ANSWER_MS = 1_500;
/** The same where the cluster is slow for the whole run. */
const SLOW_ANSWER_MS = 4_000;
/** A write crosses two links, so it cannot succeed in time if each holds more data than this. */
const MAX_BACKLOG_MS = SLOW_ANSWER_MS / 2;

/** In entries; for a leader that is itself harmed, at most what it sends at once. */
const MAX_LAG = 8;
/** In entries: with more in the queue, a response takes longer than the limit. */
const MAX_WAITING = 32;
/** A log that does not grow for this long is blocked. */
const ADVANCE_MS = 300;
/** A healthy node among other healthy ones must have caught up within this time, … */
const CAUGHT_UP_MS = 5_000;
/** … or this long after a chunk of a snapshot was sent to it, … */
const INSTALLED_MS = 5_000;
/**
 * … or within this time if it is so far behind that its leader may have to take a snapshot for it.
 */
const FAR_BEHIND_MS = 10_000;
/** Time between two writes sent to one node. */
const ASK_MS = 500;

/** Two wall clocks that are wrong by more may differ by more than jobs permit. */
const WRONG_CLOCK_MS = 2_000;

/** Errors that mean that nothing was decided. */
const NO_PROGRESS = ["UNAVAILABLE", "NO_QUORUM", "OUTCOME_UNKNOWN", "SHUTTING_DOWN"];

interface Patient {
  readonly node: SimNode;
  harms: number;
  wellSinceMs: number;
  isMember: boolean;
  starts: number;
  snapshotMs: number;
  /** The last index it applied, and when that last grew. */
  appliedIndex: number;
  advancedMs: number;
  askedMs: number;
  /** When a write to this node last succeeded, or need not have. */
  answeredMs: number;
}

const windowOf = ({ limits }: SimNode): number => limits.logLimits.raft.windowEntries;

export class Health {
  readonly #cluster: SimCluster;
  readonly #patients: Patient[] = [];
  /** When a write to a healthy majority last succeeded. */
  #answeredMs = 0;
  /** When there was last no healthy majority or leader, so that no follower could catch up. */
  #aloneMs = 0;
  /** The last committed entry, and when it was committed. */
  #lastIndex = 0;
  #advancedMs = 0;
  /** The nodes that had to answer writes at the last look. */
  #serving: readonly Patient[] = [];
  #probe = 0;
  #over = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    cluster.equip(node => this.#admit(node));
  }

  /** A chunk of a snapshot is sent to `name`. */
  snapshotSent(name: string): void {
    for (const patient of this.#patients)
      if (patient.node.name === name) patient.snapshotMs = this.#cluster.nowMs;
  }

  #admit(node: SimNode): void {
    this.#patients.push({
      node,
      harms: 0,
      wellSinceMs: this.#cluster.nowMs,
      isMember: false,
      starts: 0,
      snapshotMs: 0,
      appliedIndex: 0,
      advancedMs: 0,
      askedMs: 0,
      answeredMs: 0,
    });
  }

  /** Starts the checks; earlier faults do not count. */
  start(): void {
    const { nowMs } = this.#cluster;
    for (const patient of this.#patients) patient.wellSinceMs = nowMs;
    this.#aloneMs = nowMs;
    this.#look();
  }

  /** Ends the checks. */
  end(): void {
    this.#over = true;
    this.#serving = [];
  }

  /** Whether the node must currently answer a write in time. */
  isServing(name: string): boolean {
    return this.#serving.some(({ node, harms }) => node.name === name && harms === 0);
  }

  /**
   * `name` counts as harmed until the returned function is called. Hosts of clients do not count.
   */
  harm(name: string): () => void {
    const patient = this.#patients.find(one => one.node.name === name);
    if (patient === undefined) return () => {};
    patient.harms += 1;
    return () => {
      patient.harms -= 1;
      patient.wellSinceMs = this.#cluster.nowMs;
    };
  }

  /** A momentary fault hits these nodes. */
  shake(...names: readonly string[]): void {
    for (const name of names) this.harm(name)();
  }

  #look(): void {
    if (this.#over) return;
    const { loop, nowMs } = this.#cluster;
    for (const patient of this.#patients) this.#examine(patient);
    const well = this.#patients.filter(
      one => one.isMember && nowMs - one.wellSinceMs >= SETTLED_MS,
    );
    const isLedByUnwell = this.#patients.some(one => one.node.serves && !well.includes(one));
    if (isLedByUnwell || !this.#isMajority(well)) this.#aloneMs = nowMs;
    const mostLag = isLedByUnwell ? this.#atOnce() : MAX_LAG;
    const settled = well.filter(one => !this.#isBroughtUp(one, mostLag));
    const isMajority = this.#isMajority(settled);
    const hasLeader = isMajority && settled.some(({ node }) => node.serves);
    if (!isMajority) this.#answeredMs = nowMs;
    for (const patient of this.#patients)
      if (!hasLeader || !settled.includes(patient)) patient.answeredMs = nowMs;
    this.#serving = hasLeader ? settled : [];
    if (isMajority) this.#expectAnswers(settled);
    loop.after(LOOK_MS, () => this.#look());
  }

  #isMajority(settled: readonly Patient[]): boolean {
    const names = new Set(settled.map(({ node }) => node.name));
    const { membership } = this.#cluster;
    return membership
      .electorates()
      .every(voters => voters.filter(name => names.has(name)).length * 2 > voters.length);
  }

  /**
   * Entries are being committed, but so many are queued that a new request is answered late: where
   * limits are small, clients alone can cause that.
   */
  #isBackedUp(): boolean {
    const { nowMs, truth } = this.#cluster;
    if (truth.index > this.#lastIndex) this.#advancedMs = nowMs;
    this.#lastIndex = truth.index;
    if (nowMs - this.#advancedMs > ADVANCE_MS) return false;
    return this.#patients.some(({ node }) => {
      const { lastIndex = 0, commitIndex = 0 } = node.log?.status() ?? {};
      return node.serves && lastIndex - commitIndex > MAX_WAITING;
    });
  }

  /**
   * After an outage, slow links must first carry the large values that have piled up, with their
   * retries. A run without faults has no such excuse, so it detects a node that floods a link.
   */
  #areLinksBackedUp(): boolean {
    const { drawn, network, truth } = this.#cluster;
    return drawn.linkBytesEachMs > 0 && !truth.isCalm && network.backlogMs > MAX_BACKLOG_MS;
  }

  #expectAnswers(settled: readonly Patient[]): void {
    const { nowMs } = this.#cluster;
    if (this.#isBackedUp() || this.#areLinksBackedUp()) {
      this.#serving = [];
      this.#answeredMs = nowMs;
      for (const patient of settled) patient.answeredMs = nowMs;
    }
    const { isSlow } = this.#cluster.truth;
    const withinMs = isSlow ? SLOW_ANSWER_MS : ANSWER_MS;
    if (nowMs - this.#answeredMs > withinMs) this.#stalled(settled);
    for (const patient of settled) {
      if (nowMs - patient.answeredMs > withinMs) this.#stalled([patient]);
      this.#ask(patient);
    }
  }

  /** In entries: each further message may wait a second for a disk that was made slow. */
  #atOnce(): number {
    const { windowEntries, sliceEntries } = this.#cluster.drawn;
    return Math.min(MAX_LAG, windowEntries, sliceEntries);
  }

  /** Whether the node must have caught up with the others by now. */
  #isBroughtUp(patient: Patient, mostLag: number): boolean {
    const { node, wellSinceMs, snapshotMs, appliedIndex } = patient;
    const { nowMs, truth } = this.#cluster;
    // A snapshot may skip a request that was made there; then its outcome is unknown.
    if (nowMs - snapshotMs < ANSWER_MS) return true;
    if (appliedIndex + mostLag >= truth.index) return false;
    if (this.#isOutrun(patient)) return true;
    const sinceMs = Math.max(wellSinceMs, this.#aloneMs);
    const withinMs = this.#isFarBehind(node) ? FAR_BEHIND_MS : CAUGHT_UP_MS;
    return nowMs - sinceMs < withinMs || nowMs - snapshotMs < INSTALLED_MS;
  }

  /** It makes progress, but its window is so small that clients alone can write faster. */
  #isOutrun({ advancedMs }: Patient): boolean {
    return (
      this.#cluster.nowMs - advancedMs <= ADVANCE_MS &&
      this.#patients.some(({ node }) => node.serves && windowOf(node) <= MAX_LAG)
    );
  }

  /** Its log ends before its leader's newest snapshot. */
  #isFarBehind(node: SimNode): boolean {
    const lastIndex = node.log?.status().lastIndex ?? 0;
    return this.#patients.some(
      one => one.node.serves && lastIndex < (one.node.log?.status().snapshotIndex ?? 0),
    );
  }

  #examine(patient: Patient): void {
    const { node } = patient;
    const { membership } = this.#cluster;
    const isMember = membership.isMember(node) && membership.voters.includes(node.name);
    const isWell =
      node.isUp &&
      !node.stopping &&
      !node.process.isHalted &&
      !node.awaitsSkip &&
      !this.#mayHandOver(node) &&
      patient.harms === 0;
    const isAnew = node.starts !== patient.starts || isMember !== patient.isMember;
    if (!isWell || isAnew) patient.wellSinceMs = this.#cluster.nowMs;
    patient.isMember = isMember;
    patient.starts = node.starts;
    const { appliedIndex = 0 } = node.log?.status() ?? {};
    if (appliedIndex > patient.appliedIndex) patient.advancedMs = this.#cluster.nowMs;
    patient.appliedIndex = appliedIndex;
  }

  /** While jobs exist, a leader with a wrong wall clock keeps trying to transfer leadership. */
  #mayHandOver({ wallAheadMs }: SimNode): boolean {
    return Math.abs(wallAheadMs) > WRONG_CLOCK_MS && this.#cluster.truth.jobs.names.length > 0;
  }

  #ask(patient: Patient): void {
    const { process, replica } = patient.node;
    const { truth, nowMs } = this.#cluster;
    if (nowMs - patient.askedMs < ASK_MS) return;
    patient.askedMs = nowMs;
    const value = `once:probe:${++this.#probe}`;
    process.enter(() => {
      const calls = replica?.coordinator.connect(null);
      calls?.call("kv.put", { key: "probe", value }, {}, outcome => {
        if (outcome.ok || !this.#isNoProgress(outcome.failure.code)) {
          this.#answeredMs = this.#cluster.nowMs;
          patient.answeredMs = this.#cluster.nowMs;
          truth.count("probes answered");
        }
        calls.close(true);
      });
    });
  }

  /** Where limits are small, clients alone may keep a node at its limit. */
  #isNoProgress(code: string): boolean {
    const { maxPendingProposals, maxAsksPerPeer } = this.#cluster.drawn;
    const isRoomy =
      maxPendingProposals === PLAIN.maxPendingProposals && maxAsksPerPeer === PLAIN.maxAsksPerPeer;
    return NO_PROGRESS.includes(code) || (isRoomy && code === "OVERLOADED");
  }

  #stalled(settled: readonly Patient[]): never {
    const names = settled.map(({ node }) => node.name).join(" ");
    this.#cluster.truth.fail(`${names}: well for seconds, and no write asked there was answered`);
  }
}
