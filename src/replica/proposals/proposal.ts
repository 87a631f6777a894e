/**
 * One command from the call at this node, its origin, until this node has applied it; and the table
 * of all such commands, in the order in which they were proposed.
 */
import { assert } from "../../base/assert.js";
import { Ring } from "../../base/ring.js";
import type { CommandResult } from "../../state/index.js";
import type { Caller, Failure } from "../coordinator/index.js";
import type { Listener } from "../leases/lease-subscriptions.js";

export const STAGE = {
  /** Not submitted to a log or leader, or taken back: see `mayBeApplied`. */
  waiting: 0,
  /** In a leader's log, or on its way there: it may take effect. */
  handed: 1,
  settled: 2,
} as const;
type Stage = (typeof STAGE)[keyof typeof STAGE];

/**
 * The caller of a proposal. Exactly one of the two methods is called, once, while entries are
 * applied or in a tick.
 */
export interface Proposer {
  /** The caller on whose behalf the command runs. If absent, access control denies the command. */
  readonly caller?: Caller;
  /** The connection that sent the command. It is not notified of losses that the command causes. */
  readonly connection?: Listener | null;
  applied(result: CommandResult): void;
  /** The failure's code says whether it is certain that the command had no effect. */
  failed(failure: Failure): void;
}

export class Proposal {
  readonly number: number;
  proposer: Proposer;
  /** May be proposed again although it may have taken effect: it has a request identity. */
  readonly repeatable: boolean;
  /** If set, only this node may append the command, as the leader of this term. */
  readonly onlyInTerm: number | null;
  readonly deadlineMs: number;
  bytes: Uint8Array;
  stage: Stage = STAGE.waiting;
  /** A snapshot skipped the entry, so the log will never show whether the command took effect. */
  mayBeApplied = false;
  /** Its position in the stream in which it was forwarded; see forwarding-client.ts. */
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
 * Proposals by number. Numbers have no gaps, so a ring buffer finds each in constant time.
 * Invariant: the oldest proposal is not settled.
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

  /** Removes the oldest proposals while they are settled. */
  trim(): void {
    for (let oldest = this.#ring.peek(); oldest?.stage === STAGE.settled; ) {
      this.#ring.shift();
      this.#first++;
      oldest = this.#ring.peek();
    }
  }
}
