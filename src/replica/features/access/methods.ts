/** Requests between members about whether access control is enabled. */
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";

/**
 * Returns the access revision if the node enforces permissions, 0 if the serving leader does not,
 * and "unknown" if the node cannot tell.
 */
export const ENFORCED_REVISION: Method<true, number | "unknown"> = {
  code: RPC.enforcedRevision,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => true,
  writeReply: (to, revision) => {
    to.boolean(revision !== "unknown");
    if (revision !== "unknown") to.count(revision);
  },
  readReply: from => (from.boolean("isKnown") ? from.count("revision") : "unknown"),
};

/** Tells a member that lags an access revision at which permissions are enforced. */
export const ENFORCEMENT_BEGAN: Method<number, boolean> = {
  code: RPC.enforcementBegan,
  isUrgent: true,
  writeRequest: (to, revision) => to.count(revision),
  readRequest: from => from.count("revision"),
  writeReply: (to, isNoted) => to.boolean(isNoted),
  readReply: from => from.boolean("isNoted"),
};
