/**
 * Keeps members from applying different histories when a command is skipped
 * (`src/state/machine/skipping.ts`). The log calls `mayApply` before each entry, and waits in two
 * cases:
 *
 * - The next command is listed in this member's `--skip-command` flags, or another member skips the
 *   command. The log waits until the members' reports decide whether to skip the command
 *   (verdicts.ts).
 * - There is a new leader. The log waits until the leader or a majority confirms having skipped the
 *   same commands as this member. A new decision to skip always comes with a new leader, because
 *   members must restart to skip a command. The reports are exchanged while the leader commits its
 *   first entry. If the log is older than the base format, the leader also waits for the members'
 *   releases (release-check.ts).
 */
import type { Cancel, Clock } from "../../../base/ports.js";
import type { Leadership, LogFailure, ReplicatedLog } from "../../../log/port/index.js";
import { BASE_ENTRY_FORMAT, type StateMachine, withoutSkipSuffix } from "../../../state/index.js";
import {
  awaitsMembers,
  flagIgnored,
  memberTooOld,
  memberWillExit,
  mustSkip,
  skipRejected,
  skipRewritesHistory,
  stateDiffers,
} from "./advice.js";
import type { RecordKind, SkipRecords } from "./records.js";
import { ReleaseCheck } from "./release-check.js";
import { covers, entryOf, type SkipReport } from "./reports.js";
import { Survey, type SurveyPorts } from "./survey.js";
import { ABSENT_AFTER_MS, compare, decide, mentioned, type Verdict } from "./verdicts.js";

/**
 * The retry intervals for report requests. The urgent interval applies while an entry is waiting
 * for the reports.
 */
const URGENT_RETRY_MS = 50;
const RETRY_MS = 1_000;

export interface SkippedCommandsPorts {
  readonly log: Pick<ReplicatedLog, "leadership" | "members" | "status" | "resumeApplying">;
  readonly rpc: SurveyPorts["rpc"];
  readonly clock: Clock;
  readonly machine: () => Pick<StateMachine, "finishedIndex" | "entryFormat" | "skipped" | "skip">;
  /** The ids given with `--skip-command`. */
  readonly requested: readonly string[];
  readonly records: SkipRecords;
  readonly warn: (message: string) => void;
  readonly fatal: (failure: LogFailure) => void;
}

/** The command that the log may not apply until there is a verdict. */
interface Pending {
  readonly id: string;
  readonly sinceMs: number;
  hasWarned: boolean;
}

export class SkippedCommands {
  readonly #ports: SkippedCommandsPorts;
  readonly #survey: Survey;
  readonly #recorded: Record<RecordKind, readonly string[]>;
  /** Commands that need a verdict before their entry is applied. */
  readonly #undecided: Set<string>;
  #pending: Pending | null = null;
  #phase: "replaying" | "running" | "stopped" = "replaying";
  /** The leader under which the reports were requested. */
  #leadership: Leadership | null = null;
  /** Null if the log had reached the base format when the leadership began. */
  #releases: ReleaseCheck | null = null;
  /** True until a leadership has ended under which this member agreed and met no old member. */
  #isNewcomer = true;
  #hasWarnedOfRelease = false;
  #agrees = false;
  #isWaiting = false;
  #cancelRetry: Cancel = () => {};
  #onTrusted: (() => void) | null = null;

  constructor(ports: SkippedCommandsPorts) {
    this.#ports = ports;
    const { log, rpc, records, requested } = ports;
    this.#recorded = {
      failed: records.read("failed"),
      skipped: records.read("skipped"),
      disputed: records.read("disputed"),
    };
    const { skipped, disputed } = this.#recorded;
    this.#undecided = new Set([...requested, ...disputed].filter(id => !covers(skipped, id)));
    const answered = (): void => this.#evaluate();
    this.#survey = new Survey({ log, rpc, own: () => this.#report(), answered });
  }

  /** The commands that every state machine of this member must skip. */
  get ids(): readonly string[] {
    return this.#recorded.skipped;
  }

  /**
   * Called when the log has been replayed. Calls `trusted` once this member may serve. The call is
   * immediate unless the member disagreed with the cluster before its restart.
   */
  started(trusted: () => void): void {
    if (this.#phase === "stopped") return;
    this.#phase = "running";
    const { log, machine, warn, requested } = this.#ports;
    const { snapshotIndex } = log.status();
    this.#record(
      "skipped",
      this.ids.filter(id => entryOf(id) > snapshotIndex),
    );
    for (const id of requested) {
      const isApplied = entryOf(id) <= snapshotIndex && !covers(machine().skipped, id);
      if (isApplied) warn(flagIgnored(id));
    }
    if (this.#recorded.disputed.length === 0) trusted();
    else this.#onTrusted = trusted;
    this.leadershipChanged();
  }

  stop(): void {
    this.#phase = "stopped";
    this.#cancelRetry();
  }

  leadershipChanged(): void {
    if (this.#phase !== "running") return;
    const { clock, log, rpc } = this.#ports;
    const now = log.leadership();
    if (now.term === this.#leadership?.term && now.leader === this.#leadership.leader) return;
    this.#leadership = now;
    if (this.#agrees && this.#releases?.tooOld == null) this.#isNewcomer = false;
    this.#hasWarnedOfRelease = false;
    this.#agrees = false;
    this.#survey.reset();
    this.#releases = this.#isLogOld() ? new ReleaseCheck(rpc, clock.monotonicMs()) : null;
    if (now.leader !== null) this.#ask();
  }

  /** Called when a snapshot has replaced the state and the entries before the snapshot's index. */
  restored(): void {
    this.#isWaiting = false;
    this.#pending = null;
  }

  mayApply(index: number): boolean {
    // Check for a new leader now, because the log calls `mayApply` for a new leader's entries
    // before it reports the leadership change.
    this.leadershipChanged();
    const mayApply = this.#isConfirmed() && this.#isDecided(index);
    const beginsToWait = !mayApply && !this.#isWaiting;
    this.#isWaiting = !mayApply;
    if (beginsToWait) this.#ask();
    return mayApply;
  }

  /**
   * Call this before an entry is applied. Clears the crash records up to this entry. If a crash
   * recurs, it is recorded again.
   */
  applying(index: number): void {
    const { failed } = this.#recorded;
    if (failed.length > 0)
      this.#record(
        "failed",
        failed.filter(id => entryOf(id) > index),
      );
  }

  /** Called when applying the command has thrown an error and the process is about to exit. */
  failed(id: string): void {
    try {
      this.#record("failed", [...this.#recorded.failed, id]);
    } catch (error) {
      this.#ports.warn(`the crash at the command ${id} cannot be recorded: ${String(error)}`);
    }
  }

  #isConfirmed(): boolean {
    if (this.#phase === "stopped") return false;
    return this.#agrees || this.#phase === "replaying";
  }

  #isDecided(index: number): boolean {
    if (this.#undecided.size === 0) return true;
    const { clock } = this.#ports;
    for (const id of this.#undecided) {
      if (entryOf(id) < index) this.#undecided.delete(id);
      if (entryOf(id) !== index) continue;
      const nowMs = clock.monotonicMs();
      if (this.#pending?.id !== id) this.#pending = { id, sinceMs: nowMs, hasWarned: false };
      if (!this.#settle(this.#pending, nowMs - this.#pending.sinceMs)) return false;
      this.#undecided.delete(id);
      this.#pending = null;
    }
    return true;
  }

  /** Returns whether the log may continue. */
  #settle(pending: Pending, waitedMs: number): boolean {
    const verdict = decide(this.#survey.evidence(), pending.id, waitedMs);
    if (verdict !== null) return this.#follow(pending.id, verdict);
    if (waitedMs >= ABSENT_AFTER_MS && !pending.hasWarned) {
      pending.hasWarned = true;
      this.#ports.warn(awaitsMembers(pending.id));
    }
    return false;
  }

  #follow(id: string, verdict: Verdict): boolean {
    const { machine, requested, warn } = this.#ports;
    const isRequested = covers(requested, id);
    if (verdict.outcome === "skipped") {
      if (!isRequested) return this.#exit(id, mustSkip(id));
      this.#record("skipped", [...this.ids, id]);
      machine().skip([id]);
    } else if (isRequested) {
      if (this.#recorded.failed.includes(id)) {
        const failure = this.#isNew(id) ? skipRejected(id, verdict) : skipRewritesHistory(id);
        return this.#exit(null, failure);
      }
      warn(flagIgnored(id));
    }
    return true;
  }

  /**
   * A crash is evidence for skipping a command only if this member has never got past the command.
   */
  #isNew(id: string): boolean {
    return entryOf(id) > this.#ports.records.appliedBefore;
  }

  #ask(): void {
    this.#cancelRetry();
    if (this.#phase === "stopped" || (this.#agrees && !this.#isWaiting)) return;
    const { clock } = this.#ports;
    const isUrgent = this.#isWaiting || this.#onTrusted !== null;
    this.#cancelRetry = clock.after(isUrgent ? URGENT_RETRY_MS : RETRY_MS, () => this.#ask());
    this.#survey.ask();
    this.#releases?.ask(this.#survey.others(), () => {
      this.#checkReleases();
      this.#evaluate();
    });
    this.#evaluate();
  }

  /**
   * Only a newcomer exits beside an old member. The other upgraded members would all exit at the
   * same change of leader, and take the quorum with them.
   */
  #checkReleases(): void {
    const [releases, leader] = [this.#releases, this.#leadership?.leader];
    if (this.#phase === "stopped" || releases?.tooOld == null || leader == null) return;
    // An upgraded leader may count on this member, and the old member exits at its first entry.
    const keepsFormat = this.#isLeader() ? !this.#agrees : releases.isEarlier(leader);
    if (this.#isNewcomer && keepsFormat && this.#isLogOld())
      this.#exit(null, memberTooOld(releases.tooOld));
    else if (!this.#hasWarnedOfRelease) this.#ports.warn(memberWillExit(releases.tooOld));
    this.#hasWarnedOfRelease = true;
  }

  #isLogOld(): boolean {
    return this.#ports.machine().entryFormat < BASE_ENTRY_FORMAT;
  }

  #isLeader(): boolean {
    return this.#leadership?.leader === this.#ports.log.status().nodeId;
  }

  #awaitsReleases(): boolean {
    if (this.#releases === null || !this.#isLeader()) return false;
    return !this.#releases.allowsLeading(this.#survey.others(), this.#ports.clock.monotonicMs());
  }

  #evaluate(): void {
    if (this.#phase === "stopped") return;
    const { log } = this.#ports;
    const evidence = this.#survey.evidence();
    const { own } = evidence;
    for (const id of mentioned(evidence))
      if (entryOf(id) > own.appliedIndex && !covers(own.skipped, id)) this.#undecided.add(id);
    const comparison = compare(evidence);
    if (comparison.kind === "differs") {
      const { id, verdict } = comparison;
      this.#exit(id, stateDiffers(id, verdict, entryOf(id) <= log.status().snapshotIndex));
      return;
    }
    const hasLeader = this.#leadership?.leader != null;
    if (comparison.kind === "agrees" && hasLeader && !this.#awaitsReleases()) this.#agree();
    if (this.#isWaiting) log.resumeApplying?.();
  }

  #agree(): void {
    this.#agrees = true;
    this.#record("disputed", []);
    const trusted = this.#onTrusted;
    this.#onTrusted = null;
    trusted?.();
  }

  #exit(disputed: string | null, failure: LogFailure): false {
    this.stop();
    try {
      if (disputed !== null) this.#record("disputed", [disputed]);
    } finally {
      this.#ports.fatal(failure);
    }
    return false;
  }

  #report(): SkipReport {
    const { log, machine, requested } = this.#ports;
    const { finishedIndex: appliedIndex, skipped } = machine();
    const ahead = this.ids.filter(id => entryOf(id) > appliedIndex);
    const isSuperseded = (id: string): boolean =>
      ahead.some(other => other !== id && withoutSkipSuffix(other) === id);
    return {
      appliedIndex,
      skipped: [...skipped, ...ahead.filter(id => !isSuperseded(id))],
      failed: this.#recorded.failed.filter(id => requested.includes(id) && this.#isNew(id)),
      isServingLeader: log.leadership().serving,
    };
  }

  #record(kind: RecordKind, ids: readonly string[]): void {
    if (ids.join() === this.#recorded[kind].join()) return;
    this.#ports.records.write(kind, ids);
    this.#recorded[kind] = ids;
  }
}
