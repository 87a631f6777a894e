/** Recognizes the keys of lock requests. See `lockNameOfNewKey` in `src/state`. */

const REVISION_DIGITS = 20;

/**
 * Returns the name of the lock, or null if the key is ordinary data. A request's key has a lease,
 * and ends in its create revision or, in etcd's lock recipe, in the lease ID.
 */
export function lockOfKey(key: string, createRevision: number, lease?: string): string | null {
  if (lease === undefined) return null;
  const slash = key.lastIndexOf("/");
  const last = key.slice(slash + 1);
  const revision = String(createRevision).padStart(REVISION_DIGITS, "0");
  return slash > 0 && (last === revision || last === lease) ? key.slice(0, slash) : null;
}
