/**
 * The commands that clients of this node have sent, from the call to the response. Each is encoded
 * once and submitted once: to this node's own log if it leads and serves, else to the leader. It is
 * settled when this node applies it, or when the log proves that it never will:
 *
 * - A command is submitted for one term only. Once this node applies an entry of a later term, a
 *   command of an earlier term that was not applied is not in the log and never will be: it is
 *   submitted again.
 * - Nothing is submitted in a term while the fate of anything from an earlier one is unknown. So
 *   all submitted commands belong to one term, and their order is kept when the leader changes.
 * - A command that was submitted and is neither applied nor disproved in time fails with
 *   `OUTCOME_UNKNOWN`.
 */
import { assert } from "../../base/assert.js";
import { formatNodeId, type NodeId, type Term } from "../../base/ids.js";
import type { Bytes } from "../../base/ports.js";
import type { AppendRefusal, Leadership, ReplicatedLog } from "../../log/port/index.js";
import type { CommandResult } from "../../state/index.js";
import type { Failure } from "../coordinator/index.js";
import { noQuorum, outcomeUnknown, overloaded, shuttingDown, unavailable } from "../failure.js";
import type { FlushScheduler } from "../flush-scheduler.js";
import type { Listener } from "../leases/lease-subscriptions.js";
import type { ReplicaLimits } from "../limits.js";
import type { BatchSource, EntryBatcher } from "./entry-batcher.js";
import { ForwardingClient, type ForwardingOutcome } from "./forwarding-client.js";
import { Proposal, ProposalTable, type Proposer, STAGE } from "./proposal.js";

const NO_BYTES = new Uint8Array(0);
const WITHOUT_ANSWER: readonly string[] = ["REQUEST_EXPIRED", "REQUESTS_FULL", "IDEMPOTENCY_FULL"];
/** A broken link is restored, or a failed leader replaced, in less time. */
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
}

export class Proposals implements BatchSource, ForwardingOutcome {
  readonly #log: ReplicatedLog;
  readonly #batcher: EntryBatcher;
  readonly #limits: ReplicaLimits;
  readonly #scheduler: FlushScheduler;
  readonly #self: () => NodeId;
  readonly #forwardingClient: ForwardingClient;
  readonly #table = new ProposalTable();
  /** No command before this number waits to be submitted. */
  #nextToHand = 1;
  #waiting = 0;
  #handed = 0;
  #bytes = 0;
  /** The term of all submitted commands. */
  #term = 0;
  /** The proposals in entries that are not appended yet, in order. */
  #gathered: Proposal[] = [];
  #lastRefusal: AppendRefusal | null = null;
  #stopping = false;
  settled = 0;
  proposedAgain = 0;
  unknown = 0;

  constructor(options: ProposalsOptions) {
    this.#log = options.log;
    this.#batcher = options.batcher;
    this.#limits = options.limits;
    this.#scheduler = options.scheduler;
    this.#self = options.self;
    this.#forwardingClient = new ForwardingClient(options, this);
  }

  /** The number that the next proposal gets: it is encoded into the command. */
  get nextNumber(): number {
    return this.#table.nextNumber;
  }

  get pending(): number {
    return this.#waiting + this.#handed;
  }

  get asks(): number {
    return this.#forwardingClient.asks;
  }

  /** For how long the leader has not accepted this node's commands; 0 if that was only briefly. */
  get blockedMs(): number {
    const { blockedMs } = this.#forwardingClient;
    return blockedMs < BLOCKED_AFTER_MS ? 0 : Math.floor(blockedMs);
  }

  /** Returns the failure for a command of this size, or null if it would be accepted now. */
  admissionFailure(length: number): Failure | null {
    if (this.#stopping) return shuttingDown();
    if (this.pending >= this.#limits.maxPendingProposals) {
      return overloaded("commands", this.#limits.maxPendingProposals);
    }
    if (this.#bytes + length > this.#limits.maxPendingProposalBytes) {
      return overloaded("bytes of commands", this.#limits.maxPendingProposalBytes);
    }
    return null;
  }

  /**
   * Takes a command that was encoded with `nextNumber`. A `repeatable` command may be proposed
   * again even if it may have taken effect. With `onlyInTerm`, it fails rather than being proposed
   * in another term.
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
    this.#table.add(new Proposal(number, encoded, proposer, repeatable, onlyInTerm, deadlineMs));
    this.#waiting++;
    this.#bytes += encoded.length;
    this.#scheduler.schedule();
  }

  /**
   * At the end of an event-loop iteration: submits waiting commands that are not too late, if there
   * is a leader to take them.
   */
  flush(nowMs: number): void {
    if (this.#waiting === 0) return;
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
   * An entry of this term is about to be applied: commands submitted in earlier terms are not in
   * the log.
   */
  entryOf(term: number): void {
    if (this.#handed === 0 || term <= this.#term) return;
    this.#lastRefusal = null;
    this.#eachHanded(proposal => this.#takeBack(proposal));
  }

  /** The connection of a command that has no result yet. */
  connectionOf(number: number): Listener | null {
    const proposal = this.#table.get(number);
    if (proposal === undefined || proposal.stage === STAGE.settled) return null;
    return proposal.proposer.connection ?? null;
  }

  /** Runs `next` when that command is applied or has failed; at once if it has already. */
  afterSettled(number: number, next: () => void): void {
    const proposal = this.#table.get(number);
    if (proposal === undefined || proposal.stage === STAGE.settled) next();
    else if (proposal.followers === null) proposal.followers = [next];
    else proposal.followers.push(next);
  }

  /** A command of this process was applied. */
  applied(number: number, result: CommandResult): void {
    const proposal = this.#table.get(number);
    // A duplicate, or a command that has already failed with an unknown outcome.
    if (proposal === undefined || proposal.stage === STAGE.settled) return;
    // `REQUEST_EXPIRED` for a second copy says nothing about the first, which may have taken
    // effect.
    if (proposal.mayBeApplied && isWithoutAnswer(result)) {
      this.#failUnknown(
        proposal,
        "this node installed a snapshot that may include the call, and the response is no longer stored",
      );
      return;
    }
    this.#settle(proposal).applied(result);
  }

  /** A snapshot has skipped entries, which may have contained submitted commands. */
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
   * This node has ceased to serve. Commands bound to this term can no longer take effect for their
   * callers, and a later term that would resolve them may be far off, so fail them now.
   */
  #giveUpBound(): void {
    this.#eachHanded(proposal => {
      if (proposal.onlyInTerm !== null)
        this.#failUnknown(proposal, "the leader stepped down before the call was committed");
    });
  }

  /** Runs once per tick. Fails overdue commands and retries rejected commands. */
  tick(nowMs: number): void {
    this.#forwardingClient.tick(nowMs, this.pending > 0);
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal === undefined || proposal.deadlineMs > nowMs) break;
      if (proposal.stage === STAGE.waiting) this.#failWaiting(proposal, this.#whyNot());
      // A command bound to its term is decided by the log, or fails when this node steps down.
      else if (proposal.stage === STAGE.handed && proposal.onlyInTerm === null)
        this.#failUnknown(proposal, "the call timed out");
    }
    this.#table.trim();
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  /** Stops accepting commands, and fails the commands that no leader has received. */
  stop(): void {
    this.#stopping = true;
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal?.stage === STAGE.waiting) this.#failWaiting(proposal, shuttingDown());
    }
  }

  /** The log has stopped: submitted commands will not be applied here any more. */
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
   * Whether the waiting proposal can be submitted in this term. Fails it if it is bound to an
   * earlier term, or too late: after a pause, this may run before the first tick.
   */
  #canSubmit(proposal: Proposal, term: Term, nowMs: number): boolean {
    if (proposal.stage !== STAGE.waiting) return false;
    if (proposal.deadlineMs <= nowMs) {
      this.#failWaiting(proposal, this.#whyNot());
      return false;
    }
    if (proposal.onlyInTerm === null || proposal.onlyInTerm === term) return true;
    this.#fail(proposal, this.#whyNot());
    return false;
  }

  #hand(proposal: Proposal): void {
    proposal.stage = STAGE.handed;
    proposal.stream = 0;
    this.#waiting--;
    this.#handed++;
  }

  /**
   * Requeues a proposal at its old position. It must be repeatable, or certainly not in the log.
   */
  #takeBack(proposal: Proposal): void {
    proposal.stage = STAGE.waiting;
    this.#handed--;
    this.#waiting++;
    this.proposedAgain++;
    if (proposal.number < this.#nextToHand) this.#nextToHand = proposal.number;
    if (proposal.onlyInTerm !== null) this.#fail(proposal, this.#whyNot());
  }

  #eachHanded(visit: (proposal: Proposal) => void): void {
    for (let n = this.#table.oldestNumber; n < this.#table.nextNumber; n++) {
      const proposal = this.#table.get(n);
      if (proposal?.stage === STAGE.handed) visit(proposal);
    }
    if (this.#waiting > 0) this.#scheduler.schedule();
  }

  #whyNot(): Failure {
    if (this.#lastRefusal === "no-quorum") return noQuorum("the command waited too long");
    const { leader } = this.#log.leadership();
    const shown = leader === null ? null : formatNodeId(leader);
    return unavailable("the command waited too long", shown);
  }

  /**
   * `failure` states that nothing was done, so use it only if no skipped entry can contain the
   * command.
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
    this.#settle(proposal).failed(failure);
  }

  /**
   * Returns the proposer. A settled proposal may stay in the table for a while, but must not keep
   * other objects in memory.
   */
  #settle(proposal: Proposal): Proposer {
    const { proposer, followers } = proposal;
    if (proposal.stage === STAGE.waiting) this.#waiting--;
    else this.#handed--;
    this.#bytes -= proposal.bytes.length;
    proposal.stage = STAGE.settled;
    proposal.bytes = NO_BYTES;
    proposal.proposer = NOBODY;
    proposal.followers = null;
    this.settled++;
    if (proposal.number === this.#table.oldestNumber) this.#table.trim();
    if (followers !== null) for (const next of followers) next();
    return proposer;
  }
}

/** The deduplication table has dropped the response, or had no space to search for it. */
const isWithoutAnswer = (result: CommandResult): boolean =>
  result.kind === "refused" && WITHOUT_ANSWER.includes(result.code);
