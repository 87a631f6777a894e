/**
 * Idempotency keys are easy to guess (`order-42`). While access control is enforced, each user
 * therefore has a separate namespace and cannot see or block the responses of other users. If the
 * first attempt of a request came before access control was switched on or off, its response is
 * found under the other form of the key.
 */
import type { Caller } from "../command/command.js";
import type { Access } from "./access.js";

interface Keys {
  readonly own: string;
  /** The other form of the key, or null if access control was never configured. */
  readonly former: string | null;
}

/** Key and user are separated by a zero byte, which cannot occur in an HTTP header. */
export function keysOf({ mode, revision }: Access, { user }: Caller, key: string): Keys {
  if (revision === 1) return { own: key, former: null };
  const ofUser = `${key}\0${user}`;
  return mode === "on" ? { own: ofUser, former: key } : { own: key, former: ofUser };
}
