/**
 * Finds out whether access control was enabled by an entry that this node has not applied. Most
 * calls need no such check, because they pass through the log or a read barrier.
 *
 * The node asks the leader, which takes one round trip however far the node lags. Catching up
 * settles the question too. The node checks whenever it finds a leader, and for each call that
 * needs the current mode.
 */
import type { ReplicatedLog } from "../../../log/port/index.js";
import { bypassesPermissions, type StateMachine } from "../../../state/index.js";
import type { Caller, ClientAccount, Failure } from "../../coordinator/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import type { Reads, ReadTask } from "../../kernel/reads/reads.js";
import { unavailable } from "../../kernel/results/failure.js";
import type { PeerRpc } from "../../kernel/rpc/peer-rpc.js";
import { ENFORCED_REVISION, ENFORCEMENT_BEGAN } from "./methods.js";

const MAY_BE_ENFORCED: Failure = {
  code: "UNAVAILABLE",
  message:
    "this node cannot check permissions until it has caught up with a leader; nothing was done, " +
    "so retry on this or another node",
};

const EXPECTED: Failure = {
  code: "UNAVAILABLE",
  message:
    "this node runs with --expect-access-control and has not reached a leader; nothing was done, " +
    "so retry on another node, or use the admin-token in this node's data directory",
};

const NOT_AS_EXPECTED =
  "access control is not enabled in this cluster, despite --expect-access-control; run holdfast " +
  "auth enable";

/** For this many election timeouts, a restarted node waits for a leader before it serves. */
const STARTUP_TIMEOUTS = 2;
/** The wait must end before the timeouts of scrapers and of `holdfast status` expire. */
const LONGEST_STARTUP_MS = 2_000;

export interface ModeCheckCore {
  readonly machine: StateMachine;
  readonly time: NodeTime;
  readonly limits: Pick<ReplicaLimits, "electionTimeoutMs">;
  readonly log: Pick<ReplicatedLog, "leadership" | "storeCommitIndex">;
  readonly reads: Pick<Reads, "read" | "hasCaughtUp">;
  readonly rpc: Pick<PeerRpc, "serve" | "callLeader">;
}

export interface ModeTask extends ReadTask {
  readonly account?: ClientAccount | undefined;
}

export class ModeCheck {
  readonly #core: ModeCheckCore;
  /** Whether the operator has said that access control is enabled, and no leader has replied. */
  #isExpected: boolean;
  readonly #warn: (message: string) => void;
  /** The tasks that wait for an answer, each with the number of questions asked before it. */
  readonly #waiting = new Map<number, { readonly task: ModeTask; readonly asked: number }>();
  #nextTask = 0;
  #asked = 0;
  #isAsking = false;
  /** The number of the latest question that a leader has answered. */
  #lastAnswered = 0;
  #askedBeforeChange = 0;
  /** The highest access revision at which a member has reported that it enforces permissions. */
  #enforcedRevision = 0;
  #startupEndsMs = 0;
  #held: (() => void)[] = [];
  #wasEnforcing = false;

  constructor(core: ModeCheckCore, isExpected: boolean, warn: (message: string) => void) {
    this.#warn = warn;
    this.#core = core;
    this.#isExpected = isExpected;
    core.rpc.serve(ENFORCED_REVISION, (_request, respond) => {
      if (this.#isEnforcing) respond(core.machine.access.revision);
      else respond(core.log.leadership().serving && !this.#isBehind ? 0 : "unknown");
    });
    core.rpc.serve(ENFORCEMENT_BEGAN, (revision, respond) => {
      this.#enforcedRevision = Math.max(this.#enforcedRevision, revision);
      respond(true);
    });
  }

  get #isEnforcing(): boolean {
    return this.#core.machine.access.mode === "on";
  }

  /** Whether this node's mode is current. A serving leader has applied all earlier terms. */
  get isCurrent(): boolean {
    return this.#isEnforcing || this.#core.log.leadership().serving;
  }

  /** Whether this node has learned the cluster's mode at any time since its start. */
  get #hasHeard(): boolean {
    return this.isCurrent || this.#lastAnswered > 0 || this.#core.reads.hasCaughtUp;
  }

  get #isBehind(): boolean {
    return !this.#isEnforcing && this.#core.machine.access.revision < this.#enforcedRevision;
  }

  /** Whether access control is enabled, even if this node has not applied the change. */
  get isEnabled(): boolean {
    return this.#isEnforcing || this.#isBehind;
  }

  /** See `Coordinator.knowsAccessMode`. */
  get isKnown(): boolean {
    return this.#hasHeard && !this.#isBehind;
  }

  /** See `Coordinator.confirmAccessMode`. Without a leader, the wait could last forever. */
  whenKnown(done: (failure: Failure | null) => void): void {
    if (this.isKnown) done(null);
    else if (this.#core.log.leadership().leader === null)
      done(unavailable("the login could not be checked", null));
    else this.confirm({ run: () => done(null), fail: done });
  }

  /** Returns a failure if this node cannot tell whether the caller needs a login. */
  refusalOf(caller: Caller): Failure | null {
    if (bypassesPermissions(caller)) return null;
    if (this.#isBehind) return MAY_BE_ENFORCED;
    return this.#isExpected && !this.#hasHeard ? EXPECTED : null;
  }

  /**
   * Runs the task once the leader has said that it does not enforce permissions, or this node has
   * caught up. The task may run while an entry is half applied.
   */
  confirm(task: ModeTask): void {
    // The read may wait for long after the leader has answered, so it must not refer to the task.
    const id = this.#nextTask++;
    this.#waiting.set(id, { task, asked: this.#asked });
    this.#whenCaughtUp(id);
    if (!this.#isAsking) this.#ask();
  }

  /**
   * Postpones `run` while a restarted node is about to hear from a leader. The wait is limited,
   * because operators need the node's own state most when there is no quorum.
   */
  afterStartup(run: () => void): void {
    if (this.isStartupOver) run();
    else this.#held.push(run);
  }

  get isStartupOver(): boolean {
    return this.#hasHeard || this.#core.time.nowMs() >= this.#startupEndsMs;
  }

  started(): void {
    const { machine, time, limits } = this.#core;
    const waitMs = Math.min(STARTUP_TIMEOUTS * limits.electionTimeoutMs, LONGEST_STARTUP_MS);
    if (machine.isHalfApplied || machine.appliedIndex > 0)
      this.#startupEndsMs = time.nowMs() + waitMs;
  }

  leadershipChanged(): void {
    this.#isAsking = false;
    this.#askedBeforeChange = this.#asked;
    if (!this.#isEnforcing) this.#ask();
  }

  /** Called after entries were applied. A crash must not make this node forget the mode. */
  applied(): void {
    if (this.#isEnforcing && !this.#wasEnforcing) this.#core.log.storeCommitIndex?.();
    this.#wasEnforcing = this.#isEnforcing;
  }

  tick(): void {
    // The memory budget never rejects keep-alives, so abandoned ones must not pile up.
    for (const [id, { task }] of this.#waiting)
      if (task.account?.isGone === true) this.#take(id)?.fail(MAY_BE_ENFORCED);
    if (this.#isExpected && this.#hasHeard) {
      this.#isExpected = false;
      if (!this.isEnabled) this.#warn(NOT_AS_EXPECTED);
    }
    if (!this.#isAsking && (this.#waiting.size > 0 || this.#hasUnheardLeader)) this.#ask();
    if (this.#held.length === 0 || !this.isStartupOver) return;
    const held = this.#held;
    this.#held = [];
    for (const run of held) run();
  }

  /** Whether the current leader has yet to tell this node the mode. */
  get #hasUnheardLeader(): boolean {
    if (this.#isEnforcing || this.#core.log.leadership().leader === null) return false;
    return this.#lastAnswered <= this.#askedBeforeChange;
  }

  #whenCaughtUp(id: number): void {
    this.#core.reads.read({
      run: () => this.#take(id)?.run(),
      fail: failure => this.#take(id)?.fail(failure),
    });
  }

  #take(id: number): ReadTask | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting?.task;
  }

  #ask(): void {
    const number = ++this.#asked;
    this.#isAsking = true;
    const isSent = this.#core.rpc.callLeader(ENFORCED_REVISION, true, revision => {
      if (number === this.#asked) this.#isAsking = false;
      if (typeof revision === "number") this.#answered(number, revision);
    });
    if (!isSent) this.#isAsking = false;
  }

  #answered(number: number, revision: number): void {
    this.#lastAnswered = Math.max(this.#lastAnswered, number);
    this.#enforcedRevision = Math.max(this.#enforcedRevision, revision);
    if (revision > 0) return;
    // The answer says nothing about a task that arrived after the question.
    for (const [id, { asked }] of this.#waiting) if (asked < number) this.#take(id)?.run();
    if (!this.#isAsking && this.#waiting.size > 0) this.#ask();
  }
}
