/**
 * Handles messages from other terms. The node usually adopts a higher term, and it reports its own
 * term to the sender of a lower one.
 */
import { logIndex } from "../base/ids.js";
import type { Core } from "./core.js";
import type { Message } from "./message/message.js";

/**
 * Handles a message with a higher term, and returns true if the message must be processed further.
 * Two kinds of message do not change this node's term: a pre-vote or its grant, which only names a
 * possible future term, and a vote request that is ignored because this node has a leader.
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
 * Replies to a message with a lower term. A deposed leader or a late candidate must learn the
 * current term. So must a leader whose follower is in a higher term: the leader steps down, and the
 * next election brings both into the same term. All other such messages are dropped.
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
