/**
 * Recognizes the keys of granted or waiting lock requests. Deleting such a key cancels the request.
 *
 * A lock request's key was created with a lease. The last segment of the key is its create revision
 * as 20 digits or, in etcd's lock recipe, the lease ID. See `lockNameOfNewKey` in `src/state`.
 */
import type { WireResultOf } from "holdfast-protocol";

export type ListedKey = Pick<
  WireResultOf<"kv.range">["records"][number],
  "key" | "createRevision" | "lease"
>;

const DIGITS = 20;

/** Returns the name of the lock, or null if the key is ordinary data. */
export function lockOf({ key, createRevision, lease }: ListedKey): string | null {
  if (lease === undefined) return null;
  const text = typeof key === "string" ? key : Buffer.from(key).toString("utf8");
  const slash = text.lastIndexOf("/");
  const last = text.slice(slash + 1);
  const isRequest = last === String(createRevision).padStart(DIGITS, "0") || last === lease;
  return slash > 0 && isRequest ? text.slice(0, slash) : null;
}
