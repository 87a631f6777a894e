/**
 * A directory is a key whose lease, when it ends, also deletes every key that begins with the
 * directory's key. That deletion happens long after the put, on behalf of the user who made the
 * put, so the user must still have permission for it.
 */
import { prefixEnd } from "../../base/byte-string.js";
import { FIRST_ID } from "../access/access.js";
import { NOBODY } from "../access/caller.js";
import { NEED } from "../access/verbs.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import type { KvRecord } from "./record.js";

/** Since format 5, the tag is followed by the id of the user who put the directory, if known. */
const DIRECTORY_TAG = "d";

/** The tag of a directory that the current command puts. */
export function directoryTag({ applying: { format, user } }: ReplicatedState): string {
  return format >= 5 && user !== NOBODY.user ? `${DIRECTORY_TAG}${user}` : DIRECTORY_TAG;
}

export const isDirectory = ({ tag }: KvRecord): boolean => tag.startsWith(DIRECTORY_TAG);

/**
 * Whether the directory's user may currently delete the keys below it. If the tag names no user,
 * the owner of the lease is checked instead. Call this before the lease is closed.
 */
export function mayDeleteBelow(
  { access, leases }: ReadonlyState,
  { key, lease, tag }: KvRecord,
): boolean {
  if (access.mode !== "on") return true;
  const named = tag.slice(DIRECTORY_TAG.length);
  const id = named === "" ? (leases.get(lease)?.user ?? NOBODY.user) : Number(named);
  // An administrator without a user account, or an anonymous caller from before access control.
  if (id < FIRST_ID) return true;
  const user = access.user(id);
  return user !== undefined && access.allows(user, NEED.write, key, prefixEnd(key));
}
