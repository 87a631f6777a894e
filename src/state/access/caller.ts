/**
 * On whose behalf commands come. The node where a request comes in writes it into the command;
 * clients never name a user by number.
 */
import type { Caller } from "../command/command.js";

/** A client that has not proved who it is. */
export const NOBODY: Caller = { user: 0, credential: 0 };
/** The nodes themselves: what they do to keep the state in order. */
export const CLUSTER: Caller = { user: 1, credential: 0 };
/** A client with the token from a node's data directory. */
export const LOCAL_ADMIN: Caller = { user: 2, credential: 0 };

/** All rights, without being a user. */
export const bypassesPermissions = ({ user }: Caller): boolean =>
  user === CLUSTER.user || user === LOCAL_ADMIN.user;
