/**
 * Chooses how keep-alives reach the leader. They do not pass through the log, so only the node that
 * receives one can check the caller's permission. A node without access control skips that check,
 * but it may have missed the entry that enabled access control. It therefore marks such keep-alives
 * as unchecked, and a leader that knows better rejects them.
 */
import type { ReplicaCore } from "../../kernel/core.js";
import type { LeaseRoute } from "./lease-rpc.js";
import {
  KEEP_ALIVE,
  KEEP_ALIVE_WITH_DEADLINES,
  knowsDeadlines,
  UNCHECKED_KEEP_ALIVE,
} from "./methods.js";

export const keepAliveRoute = (core: () => ReplicaCore): LeaseRoute => ({
  isOpen: () => !core().modeCheck.awaitsLeader,
  method(hasUnchecked) {
    const { machine, modeCheck } = core();
    if (hasUnchecked && modeCheck.isEnabled) return null;
    if (hasUnchecked && modeCheck.leaderRejectsUnchecked) return UNCHECKED_KEEP_ALIVE;
    return knowsDeadlines(machine) ? KEEP_ALIVE_WITH_DEADLINES : KEEP_ALIVE;
  },
});
