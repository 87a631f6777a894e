/**
 * Idempotency keys, such as `order-42`, are easy to guess. While access control is enforced, a key
 * is therefore stored together with its user, so that one user cannot see or block the responses of
 * another user. Access control may be switched on or off between two attempts of a request, so a
 * retry looks for its response under both forms of the key, with and without the user.
 */
import type { Caller } from "../command/command.js";
import type { Access } from "./access.js";

interface Keys {
  readonly own: string;
  /**
   * The form that the key had before access control was switched on or off. Null if access control
   * was never configured.
   */
  readonly former: string | null;
}

/** Key and user are separated by a zero byte, which cannot occur in an HTTP header. */
export function keysOf({ mode, revision }: Access, { user }: Caller, key: string): Keys {
  if (revision === 1) return { own: key, former: null };
  const ofUser = `${key}\0${user}`;
  return mode === "on" ? { own: ofUser, former: key } : { own: key, former: ofUser };
}
