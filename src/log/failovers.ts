/**
 * Counts the elections that replaced a leader without a leadership transfer. The first leader that
 * this process learns of does not count. Called by running-log.ts.
 */
import type { NodeId } from "../base/ids.js";
import type { Raft } from "../raft/index.js";
import { MEMBER_ROLE, type Message } from "../raft/message/index.js";

export class Failovers {
  readonly #self: NodeId;
  readonly #raft: Raft;
  #count = 0;
  /** The last term in which this node knew a leader. */
  #ledTerm = 0;
  /** The last term in which another member campaigned at its leader's request. */
  #transferTerm = 0;

  constructor(self: NodeId, raft: Raft) {
    this.#self = self;
    this.#raft = raft;
  }

  get count(): number {
    return this.#count;
  }

  received(message: Message): void {
    if (message.type === "vote" && message.forced) this.#transferTerm = message.term;
  }

  passed(): void {
    const raft = this.#raft;
    const { leader, term } = raft;
    if (leader === null || term === this.#ledTerm) return;
    const isTransfer =
      leader === this.#self
        ? raft.status().campaignCause === "transfer"
        : term === this.#transferTerm;
    // Only voters receive the requests for votes, which identify a transfer.
    const isVoter = raft.configuration.members.some(
      ({ id, role }) => id === this.#self && role === MEMBER_ROLE.voter,
    );
    if (this.#ledTerm > 0 && isVoter && !isTransfer) this.#count++;
    this.#ledTerm = term;
  }
}
