/**
 * Chooses how keep-alives reach the leader. They do not pass through the log, so only the node that
 * receives one can check the caller's permission. A node without access control skips that check,
 * but it may have missed the entry that enabled access control. It therefore marks such keep-alives
 * as unchecked, and a leader that knows better rejects them.
 */
import type { ModeCheck } from "../access/mode-check.js";
import type { LeaseRoute } from "./lease-rpc.js";
import { KEEP_ALIVE_WITH_DEADLINES, UNCHECKED_KEEP_ALIVE } from "./methods.js";

export function keepAliveRoute(modeCheck: Pick<ModeCheck, "isEnabled">): LeaseRoute {
  return hasUnchecked => {
    if (!hasUnchecked) return KEEP_ALIVE_WITH_DEADLINES;
    return modeCheck.isEnabled ? null : UNCHECKED_KEEP_ALIVE;
  };
}
