/**
 * Handles messages from other terms. If a message has a higher term, the node usually adopts that
 * term. If the message has a lower term, the node reports its own term to the sender.
 */
import { logIndex } from "../base/ids.js";
import type { Core } from "./core.js";
import type { Message } from "./message/message.js";

/**
 * Handles a message with a higher term, and returns true if the message must be processed further.
 * Two kinds of message do not change this node's term:
 * - A pre-vote or a granted pre-vote, because it only names a possible future term.
 * - A vote request that is ignored because this node has a leader.
 */
export function entersTerm(core: Core, message: Message): boolean {
  switch (message.type) {
    case "pre-vote":
      return true;
    case "pre-vote-reply":
      if (!message.granted) core.becomeFollower(message.term, null);
      return message.granted;
    case "vote":
      if (!message.forced && core.hearsLeader) return false;
      core.becomeFollower(message.term, null);
      return true;
    case "append":
    case "heartbeat":
    case "commit":
      core.becomeFollower(message.term, message.from);
      return true;
    default:
      core.becomeFollower(message.term, null);
      return true;
  }
}

/**
 * Replies to a message with a lower term if the sender needs to learn the current term. The sender
 * may be a deposed leader or a late candidate. It may also be an active leader, if this node has
 * moved to a higher term than the rest of the cluster. The reply makes that leader step down, and
 * the next election brings both nodes into the same term. A forwarded read is rejected, and all
 * remaining messages with a lower term are dropped.
 */
export function answerStale(core: Core, message: Message): void {
  const { from: to } = message;
  const { id: from, term } = core;
  switch (message.type) {
    case "append":
    case "heartbeat": {
      const none = logIndex(0);
      core.outbox.push({
        type: "append-reply",
        from,
        to,
        term,
        index: none,
        rejected: true,
        hintIndex: none,
        hintTerm: core.log.baseTerm,
      });
      return;
    }
    case "pre-vote":
      core.outbox.push({ type: "pre-vote-reply", from, to, term, granted: false });
      return;
    case "vote":
      core.outbox.push({ type: "vote-reply", from, to, term, granted: false });
      return;
    case "read":
      core.replyRead(to, message.batch, null);
      return;
    default:
      return;
  }
}
