/**
 * Restores the byte order mark of a grant's key. TypeScript clients up to 0.10.0 drop that mark
 * from a long key that they receive, and could otherwise never release the lock.
 */

import { MARK_BYTES, MAX_EXACT_BYTES, takesGrantKey } from "holdfast-protocol";
import type { ReadonlyState } from "../../../state/index.js";

interface Grant {
  key?: unknown;
  readonly heldBy?: Grant;
}

/** Changes `params`. A request's key ends in its revision, so no other request can be meant. */
export function restoreMark(
  machine: { readonly state: ReadonlyState },
  operation: string,
  params: Grant,
): void {
  const grant = params.heldBy ?? params;
  const { key } = grant;
  if (typeof key !== "string" || key.length + MARK_BYTES.length <= MAX_EXACT_BYTES) return;
  if (grant === params && !takesGrantKey(operation)) return;
  const { kv } = machine.state;
  if (kv.get(key) === undefined && kv.get(MARK_BYTES + key)?.request) grant.key = MARK_BYTES + key;
}
