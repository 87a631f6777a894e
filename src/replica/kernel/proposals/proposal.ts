/**
 * A proposal tracks one command from the call at this node (the command's origin) until this node
 * has applied the command. The proposal table holds all proposals in the order in which they were
 * made.
 */
import { assert } from "../../../base/assert.js";
import { Ring } from "../../../base/ring.js";
import type { CommandResult } from "../../../state/index.js";
import type { CallContext, Caller, Failure } from "../../coordinator/index.js";
import type { Listener } from "../../features/leases/lease-subscriptions.js";

export const STAGE = {
  /** Not yet submitted to a log or leader, or requeued after a submission. See `mayBeApplied`. */
  waiting: 0,
  /** In a leader's log or on its way there, so the command may take effect. */
  handed: 1,
  settled: 2,
} as const;
type Stage = (typeof STAGE)[keyof typeof STAGE];

/** A client's call that proposes a command. */
export interface ProposingCall {
  readonly answered: boolean;
  readonly caller: Caller;
  readonly context: Pick<CallContext, "namespace">;
  readonly connection: { lastProposal: number };
}

/**
 * Receives the outcome of a proposal. Exactly one of the two methods is called, exactly once. The
 * call happens while entries are applied or during a tick.
 */
export interface Proposer {
  /** The command's caller, by default that of `call`. Access control denies a command with none. */
  readonly caller?: Caller;
  /**
   * The connection that sent the command. The connection is not notified of grants or leases that
   * its own command ends.
   */
  readonly connection?: Listener | null;
  /** True if the command must not be submitted any more, because its caller has given up. */
  readonly isAbandoned?: boolean;
  /** The call that waits for the command. `Kernel.propose` rejects a call that has its result. */
  readonly call?: ProposingCall;
  applied(result: CommandResult): void;
  /** The failure's code indicates whether the command is certain to have had no effect. */
  failed(failure: Failure): void;
}

export const callerOf = ({ caller, call }: Proposer): Caller | undefined => caller ?? call?.caller;

export class Proposal {
  readonly number: number;
  proposer: Proposer;
  /**
   * True if the command has a request identity or is safe to apply twice. Such a command can be
   * proposed again even if it may already have taken effect.
   */
  readonly repeatable: boolean;
  /** If set, only this node may append the command, as the leader of this term. */
  readonly onlyInTerm: number | null;
  /** The command is not submitted after this time. */
  readonly deadlineMs: number;
  bytes: Uint8Array;
  stage: Stage = STAGE.waiting;
  /**
   * True if a snapshot skipped entries that may contain the command. The log will then never show
   * whether the command took effect.
   */
  mayBeApplied = false;
  /** The command's position in its forwarding stream. See forwarding-client.ts. */
  stream = 0;
  offset = 0;
  /** Callbacks to run when the proposal is settled. Nearly always null. */
  followers: (() => void)[] | null = null;

  constructor(
    number: number,
    bytes: Uint8Array,
    proposer: Proposer,
    repeatable: boolean,
    onlyInTerm: number | null,
    deadlineMs: number,
  ) {
    this.number = number;
    this.bytes = bytes;
    this.proposer = proposer;
    this.repeatable = repeatable;
    this.onlyInTerm = onlyInTerm;
    this.deadlineMs = deadlineMs;
  }
}

/**
 * Proposals by number. The numbers are consecutive, so a ring buffer finds any proposal in constant
 * time. Invariant: the oldest proposal is not settled.
 */
export class ProposalTable {
  readonly #ring = new Ring<Proposal>();
  /** The number of the oldest proposal. */
  #first = 1;

  /** The number that the next proposal gets. */
  get nextNumber(): number {
    return this.#first + this.#ring.length;
  }

  get oldestNumber(): number {
    return this.#first;
  }

  add(proposal: Proposal): void {
    assert(proposal.number === this.nextNumber, "proposals are numbered without gaps");
    this.#ring.push(proposal);
  }

  get(number: number): Proposal | undefined {
    return this.#ring.at(number - this.#first);
  }

  /** Removes settled proposals from the front of the table. */
  trim(): void {
    for (let oldest = this.#ring.peek(); oldest?.stage === STAGE.settled; ) {
      this.#ring.shift();
      this.#first++;
      oldest = this.#ring.peek();
    }
  }
}
