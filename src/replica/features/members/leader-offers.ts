/** The requests between members that `preferred-leader.ts` uses. Their replies have no content. */
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";

/** A preferred member's offer to take over leadership. */
export interface Offer {
  readonly member: number;
  /** Identifies the member's process, so that the leader notices a restart. */
  readonly boot: number;
  readonly appliedIndex: number;
  /** The number of other voters to which the member is connected. */
  readonly connectedVoters: number;
}

export const OFFER_TO_LEAD: Method<Offer, true> = {
  code: RPC.offerToLead,
  // A member whose data connection is stuck must not become the leader.
  isUrgent: false,
  writeRequest(to, { member, boot, appliedIndex, connectedVoters }) {
    for (const count of [member, boot, appliedIndex, connectedVoters]) to.count(count);
  },
  readRequest: from => ({
    member: from.count("member"),
    boot: from.count("boot"),
    appliedIndex: from.count("appliedIndex"),
    connectedVoters: from.count("connectedVoters"),
  }),
  writeReply: () => {},
  readReply: () => true,
};

/** Tells a leader that an operator has chosen it. The request is the leader's term. */
export const KEEP_LEADERSHIP: Method<number, true> = {
  code: RPC.keepLeadership,
  isUrgent: true,
  writeRequest: (to, term) => to.count(term),
  readRequest: from => from.count("term"),
  writeReply: () => {},
  readReply: () => true,
};
