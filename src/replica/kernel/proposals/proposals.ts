/**
 * Tracks the commands of this node's clients from the call to the response. Each command is encoded
 * once and is normally submitted once. A command is submitted to this node's own log if this node
 * is the serving leader, and to the leader otherwise. A command is settled when this node applies
 * the command, or when the log proves that the command will never be applied:
 *
 * - A command is submitted for one term only. Once this node applies an entry of a later term, any
 *   unapplied command from an earlier term is not in the log and never will be. Such a command is
 *   submitted again.
 * - Nothing is submitted in a new term while the outcome of any command from an earlier term is
 *   unknown. All submitted commands therefore belong to one term, and their order is preserved when
 *   the leader changes.
 * - A submitted command fails with `OUTCOME_UNKNOWN` if, by its deadline, it has been neither
 *   applied nor proven absent from the log. The command first waits for the node's backlog
 *   (backlog.ts).
 */

import { assert } from "../../../base/assert.js";
import { allowingForElection } from "../../../base/election-timing.js";
import { formatNodeId, type NodeId, type Term } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { AppendRefusal, Leadership, ReplicatedLog } from "../../../log/port/index.js";
import type { CommandResult } from "../../../state/index.js";
import type { Caller, Failure } from "../../coordinator/index.js";
import type { Listener } from "../../features/leases/lease-subscriptions.js";
import type { SnapshotPace } from "../../host/snapshots/pace.js";
import type { FlushScheduler } from "../../host/turns/flush-scheduler.js";
import type { ReplicaLimits } from "../limits.js";
import {
  commandTooLarge,
  loading,
  noQuorum,
  outcomeUnknown,
  overloaded,
  shuttingDown,
  unavailable,
} from "../results/failure.js";
import { Backlog } from "./backlog.js";
import { type BatchSource, type EntryBatcher, MAX_COMMAND_BYTES } from "./entry-batcher.js";
import { ForwardingClient, type ForwardingOutcome } from "./forwarding-client.js";
import { callerOf, Proposal, ProposalTable, type Proposer, STAGE } from "./proposal.js";

const NO_BYTES = new Uint8Array(0);
const WITHOUT_ANSWER: readonly string[] = ["REQUEST_EXPIRED", "REQUESTS_FULL", "IDEMPOTENCY_FULL"];
/** Restoring a broken link or replacing a failed leader takes less time than this. */
const BLOCKED_AFTER_MS = 3_000;
const NOBODY: Proposer = { applied() {}, failed() {} };

export interface ProposalsOptions {
  readonly log: ReplicatedLog;
  readonly batcher: EntryBatcher;
  /** A random number that distinguishes this process's commands from those of earlier processes. */
  readonly boot: number;
  readonly bytes: Bytes;
  readonly limits: ReplicaLimits;
  readonly scheduler: FlushScheduler;
  readonly self: () => NodeId;
  /** Commands wait for the leader's first entries in a new or restored cluster. */
  readonly awaitsFirstEntries: () => boolean;
  readonly pace: Pick<SnapshotPace, "delays">;
}

export class Proposals implements BatchSource, ForwardingOutcome {
  readonly #log: ReplicatedLog;
  readonly #batcher: EntryBatcher;
  readonly #memory: Bytes;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #self: () => NodeId;
  readonly #awaitsFirstEntries: () => boolean;
  readonly #pace: ProposalsOptions["pace"];
  readonly #forwardingClient: ForwardingClient;
  readonly #backlog: Backlog;
  readonly #table = new ProposalTable();
  /** All commands that are waiting to be submitted have this number or a higher number. */
  #nextToHand = 1;
  /** The highest number of an applied command. */
  #lastApplied = 0;
  #waiting = 0;
  #handed = 0;
  #bytes = 0;
  /** The term of all submitted commands. */
  #term = 0;
  /** The proposals in entries that have not been appended yet, in order. */
  #gathered: Proposal[] = [];
  #lastRefusal: AppendRefusal | null = null;
  #stopping = false;
  settled = 0;
  proposedAgain = 0;
  unknown = 0;

  constructor(options: ProposalsOptions) {
    this.#log = options.log;
    this.#batcher = options.batcher;
    this.#memory = options.bytes;
    this.#limits = options.limits;
    this.#scheduler = options.scheduler;
    this.#self = options.self;
    this.#awaitsFirstEntries = options.awaitsFirstEntries;
    this.#pace = options.pace;
    this.#backlog = new Backlog(options.log, options.limits);
    this.#forwardingClient = new ForwardingClient(options, this);
  }

  /** The number of the next proposal, which is encoded into its command. */
  get nextNumber(): number {
    return this.#table.nextNumber;
  }

  get pending(): number {
    return this.#waiting + this.#handed;
  }

  get asks(): number {
    return this.#forwardingClient.asks;
  }

  /**
   * How long the leader has not been accepting this node's commands, or 0 if the interruption is
   * still brief.
   */
  get blockedMs(): number {
    const { blockedMs } = this.#forwardingClient;
    const afterMs = allowingForElection(BLOCKED_AFTER_MS, this.#limits.electionTimeoutMs);
    return blockedMs < afterMs ? 0 : Math.floor(blockedMs);
  }

  /**
   * Returns the failure for a command of this size, or null if the command would be accepted now.
   */
  admissionFailure(length: number): Failure | null {
    if (this.#stopping) return shuttingDown();
    if (length > MAX_COMMAND_BYTES) return commandTooLarge(length, MAX_COMMAND_BYTES);
    if (this.pending >= this.#limits.maxPendingProposals) {
      return overloaded("commands", this.#limits.maxPendingProposals);
    }
    if (this.#bytes + length > this.#limits.maxPendingProposalBytes) {
      return overloaded("bytes of commands", this.#limits.maxPendingProposalBytes);
    }
    return null;
  }

  /**
   * Proposes a command that was encoded with `nextNumber`. A `repeatable` command can be proposed
   * again even if it may already have taken effect. With `onlyInTerm`, the command fails instead of
   * being proposed in another term. `encoded` is released when the proposal is settled.
   */
  propose(
    encoded: Uint8Array,
    proposer: Proposer,
    repeatable: boolean,
    onlyInTerm: Term | null,
    nowMs: number,
  ): void {
    const deadlineMs = nowMs + this.#limits.proposalTimeoutMs;
    const number = this.#table.nextNumber;
    const proposal = new Proposal(number, encoded, proposer, repeatable, onlyInTerm, deadlineMs);
    this.#table.add(proposal);
    this.#waiting++;
    this.#bytes += encoded.length;
    this.#scheduler.schedule();
  }

  /**
   * Runs at the end of an event-loop iteration. If there is a leader, submits the waiting commands
   * whose deadline has not passed.
   */
  flush(nowMs: number): void {
    if (this.#waiting === 0 || this.#awaitsFirstEntries()) return;
    const now = this.#log.leadership();
    if (this.#handed > 0 && this.#term !== now.term) return;
    if (now.leader === null) return;
    this.#term = now.term;
    if (now.leader === this.#self()) {
      if (now.serving) this.#handToLog(now.term, nowMs);
    } else {
      this.#forwardingClient.follow(now);
      if (this.#forwardingClient.ready) this.#handToLeader(now.term, nowMs);
    }
  }

  /**
   * Called before an entry of this term is applied. Unapplied commands from earlier terms are now
   * known not to be in the log.
   */
  entryOf(term: number): void {
    this.#backlog.advanced();
    if (this.#waiting > 0 && this.#awaitsFirstEntries()) this.#scheduler.schedule();
    if (this.#handed === 0 || term <= this.#term) return;
    this.#lastRefusal = null;
    this.#eachHanded(proposal => this.#takeBack(proposal));
  }

  /** Returns the connection that sent a command, if the command has no result yet. */
  connectionOf(number: number): Listener | null {
    const proposal = this.#table.get(number);
    if (proposal === undefined || proposal.stage === STAGE.settled) return null;
    return proposal.proposer.connection ?? null;
  }

  /**
   * Runs `next` once the command has been applied or has failed. Runs `next` immediately if the
   * command is already settled.
   */
  afterSettled(number: number, next: () => void): void {
    const proposal = this.#table.get(number);
    if (proposal === undefined || proposal.stage === STAGE.settled) next();
    else if (proposal.followers === null) proposal.followers = [next];
    else proposal.followers.push(next);
  }

  /** Called when a command from this process has been applied. */
  applied(number: number, result: CommandResult): void {
    const proposal = this.#table.get(number);
    // A duplicate, or a command that has already failed with an unknown outcome.
    if (proposal === undefined || proposal.stage === STAGE.settled) return;
    if (!proposal.mayBeApplied) {
      assert(proposal.stage === STAGE.handed, "a command that is in no log is not applied");
      assert(
        number > this.#lastApplied,
        "a node's commands are applied in the order of their calls",
      );
    }
    this.#lastApplied = Math.max(this.#lastApplied, number);
    // Later commands may be waiting for room in the log, or for the commands of an earlier term.
    if (this.#waiting > 0) this.#scheduler.schedule();
    // The command was proposed again after a snapshot. `REQUEST_EXPIRED` for this second copy says
    // nothing about the first copy, which may have taken effect.
    if (proposal.mayBeApplied && isWithoutAnswer(result)) {
      this.#failUnknown(
        proposal,
        "this node installed a snapshot that may include the call, and the response is no longer stored",
      );
      return;
    }
    this.#settle(proposal).applied(result);
  }

  /**
   * Withholds a stored response from an invalid login, which a lagging node has admitted. The
   * earlier copy of the request has been executed, so `NOT_AUTHENTICATED` would be untrue.
   */
  failIfLoggedOut(number: number, isLoggedOut: (caller: Caller) => boolean): void {
    const proposal = this.#table.get(number);
    if (proposal === undefined || proposal.stage === STAGE.settled) return;
    const caller = callerOf(proposal.proposer);
    if (caller === undefined || !isLoggedOut(caller)) return;
    this.#failUnknown(proposal, "the caller is no longer authenticated; log in and retry");
  }

  /** Called after a snapshot has skipped entries, which may have contained submitted commands. */
  restored(): void {
    this.#eachHanded(proposal => {
      proposal.mayBeApplied = true;
      if (proposal.repeatable) this.#takeBack(proposal);
      else this.#failUnknown(proposal, "this node fell behind and skipped the call's log entry");
    });
  }

  leadershipChanged(now: Leadership): void {
    this.#lastRefusal = null;
    if (!now.serving) this.#giveUpBound();
    this.#forwardingClient.follow(now);
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  /**
   * Fails the commands that are bound to this term, because this node has stopped serving. The
   * callers can no longer use the results. Without this step, the commands would be settled only by
   * an entry of a later term, which may take a long time.
   */
  #giveUpBound(): void {
    this.#eachHanded(proposal => {
      if (proposal.onlyInTerm !== null)
        this.#failUnknown(proposal, "the leader stepped down before the call was committed");
    });
  }

  get isIdle(): boolean {
    return this.pending === 0 && this.#forwardingClient.isIdle;
  }

  /** Runs once per tick. Fails overdue commands and retries rejected commands. */
  tick(nowMs: number): void {
    this.#forwardingClient.tick(nowMs, this.pending > 0);
    this.#backlog.tick(nowMs);
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal === undefined || proposal.deadlineMs > nowMs) break;
      if (proposal.stage === STAGE.waiting) this.#failWaiting(proposal, this.#timeoutFailure());
      // A command that is bound to its term does not time out. It is settled by the log, or fails
      // when this node steps down.
      else if (proposal.stage === STAGE.handed && proposal.onlyInTerm === null) {
        if (this.#backlog.mayContain(proposal.deadlineMs, nowMs)) break;
        this.#failUnknown(proposal, "the call timed out");
      }
    }
    this.#table.trim();
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  /** Fails all commands, because the node is about to discard its state. */
  failAll(): void {
    const why = "this node fell behind and has to load the leader's snapshot";
    this.#eachHanded(proposal => this.#failUnknown(proposal, why));
    this.#failAllWaiting(loading());
  }

  /** Stops accepting commands, and fails the commands that no leader has received. */
  stop(): void {
    this.#stopping = true;
    this.#failAllWaiting(shuttingDown());
  }

  #failAllWaiting(failure: Failure): void {
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal?.stage === STAGE.waiting) this.#failWaiting(proposal, failure);
    }
  }

  /** Called when the log has stopped. This node will no longer apply the submitted commands. */
  stopped(): void {
    this.stop();
    this.#eachHanded(proposal => this.#failUnknown(proposal, "this node has stopped"));
  }

  appended(count: number, refusal: AppendRefusal | null): void {
    const batched = this.#gathered.splice(0, count);
    assert(batched.length === count, "the batcher reports only what it was given");
    if (refusal === null) return;
    this.#lastRefusal = refusal;
    for (const proposal of batched) if (proposal.stage === STAGE.handed) this.#takeBack(proposal);
  }

  notTaken(stream: number, offset: number): void {
    this.#eachHanded(proposal => {
      if (proposal.stream === stream && proposal.offset >= offset) this.#takeBack(proposal);
    });
  }

  refused(proposals: readonly Proposal[]): void {
    for (const proposal of proposals) {
      if (proposal.stage === STAGE.handed) this.#takeBack(proposal);
    }
  }

  ready(): void {
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  #handToLog(term: Term, nowMs: number): void {
    for (; this.#nextToHand < this.#table.nextNumber; this.#nextToHand++) {
      const proposal = this.#table.get(this.#nextToHand);
      if (proposal === undefined || !this.#canSubmit(proposal, term, nowMs)) continue;
      const waitedMs = nowMs - proposal.deadlineMs + this.#limits.proposalTimeoutMs;
      if (this.#pace.delays(proposal.bytes.length, waitedMs)) return;
      this.#hand(proposal);
      this.#gathered.push(proposal);
      if (!this.#batcher.add(term, proposal.bytes, this)) {
        this.#gathered.pop();
        this.#takeBack(proposal);
        return;
      }
    }
  }

  #handToLeader(term: Term, nowMs: number): void {
    const proposals: Proposal[] = [];
    for (; this.#nextToHand < this.#table.nextNumber; this.#nextToHand++) {
      const proposal = this.#table.get(this.#nextToHand);
      if (proposal === undefined || !this.#canSubmit(proposal, term, nowMs)) continue;
      this.#hand(proposal);
      proposals.push(proposal);
    }
    if (proposals.length > 0) this.#forwardingClient.send(proposals);
  }

  /**
   * Returns whether the waiting proposal can be submitted in this term. Fails the proposal if it is
   * abandoned, bound to an earlier term or past its deadline. Deadlines are normally checked in
   * `tick`, but after the process was paused, this method may run before the next tick.
   */
  #canSubmit(proposal: Proposal, term: Term, nowMs: number): boolean {
    if (proposal.stage !== STAGE.waiting) return false;
    if (proposal.deadlineMs <= nowMs) {
      this.#failWaiting(proposal, this.#timeoutFailure());
      return false;
    }
    if (proposal.proposer.isAbandoned === true) {
      this.#failWaiting(proposal, { code: "CANCELLED", message: "the call was cancelled" });
      return false;
    }
    if (proposal.onlyInTerm === null || proposal.onlyInTerm === term) return true;
    this.#fail(proposal, this.#timeoutFailure());
    return false;
  }

  #hand(proposal: Proposal): void {
    proposal.stage = STAGE.handed;
    proposal.stream = 0;
    this.#waiting--;
    this.#handed++;
  }

  /**
   * Requeues a proposal at its old position. The proposal must be repeatable or known not to be in
   * the log.
   */
  #takeBack(proposal: Proposal): void {
    proposal.stage = STAGE.waiting;
    this.#handed--;
    this.#waiting++;
    this.proposedAgain++;
    if (proposal.number < this.#nextToHand) this.#nextToHand = proposal.number;
    if (proposal.onlyInTerm !== null) this.#failWaiting(proposal, this.#timeoutFailure());
  }

  #eachHanded(visit: (proposal: Proposal) => void): void {
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal?.stage === STAGE.handed) visit(proposal);
    }
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  #timeoutFailure(): Failure {
    if (this.#lastRefusal === "no-quorum") return noQuorum("the command waited too long");
    const { leader } = this.#log.leadership();
    const shown = leader === null ? null : formatNodeId(leader);
    return unavailable("the command waited too long", shown);
  }

  /**
   * Fails a waiting proposal. `failure` states that the command had no effect. If a snapshot
   * skipped entries that may contain the command, the proposal fails with `OUTCOME_UNKNOWN`
   * instead.
   */
  #failWaiting(proposal: Proposal, failure: Failure): void {
    if (!proposal.mayBeApplied) this.#fail(proposal, failure);
    else
      this.#failUnknown(
        proposal,
        "this node installed a snapshot that may include the call, and has received no response since",
      );
  }

  #failUnknown(proposal: Proposal, why: string): void {
    this.unknown++;
    this.#fail(proposal, outcomeUnknown(why));
  }

  #fail(proposal: Proposal, failure: Failure): void {
    assert(
      failure.code === "OUTCOME_UNKNOWN" ||
        (proposal.stage === STAGE.waiting && !proposal.mayBeApplied),
      "a command that may be in a log fails only with an unknown outcome",
    );
    this.#settle(proposal).failed(failure);
  }

  /**
   * Marks the proposal as settled and returns its proposer. A settled proposal may stay in the
   * table for a while, so the proposal must not keep other objects in memory.
   */
  #settle(proposal: Proposal): Proposer {
    assert(proposal.stage !== STAGE.settled, "a proposal is settled once");
    const { proposer, followers } = proposal;
    if (proposal.stage === STAGE.waiting) this.#waiting--;
    else this.#handed--;
    this.#bytes -= proposal.bytes.length;
    proposal.stage = STAGE.settled;
    // Entries and forwarded requests contain copies of the command.
    this.#memory.release?.(proposal.bytes);
    proposal.bytes = NO_BYTES;
    proposal.proposer = NOBODY;
    proposal.followers = null;
    this.settled++;
    if (proposal.number === this.#table.oldestNumber) this.#table.trim();
    if (followers !== null) for (const next of followers) next();
    return proposer;
  }
}

/**
 * True if the deduplication table has dropped the stored response, or was too full to handle the
 * request.
 */
const isWithoutAnswer = (result: CommandResult): boolean =>
  result.kind === "refused" && WITHOUT_ANSWER.includes(result.code);
