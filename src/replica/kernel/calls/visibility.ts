/** Limits lists and findings to the names that the caller may see. */
import { prefixEnd } from "../../../base/byte-string.js";
import { NEED, type Permissions, permissionsOf, type Refusal } from "../../../state/index.js";
import type { Caller } from "../../coordinator/index.js";
import type { Sees } from "../../diagnosis/findings/finding.js";
import type { ReplicaCore } from "../core.js";
import { isRefusal } from "./call.js";
import { type Page, type Place, visiblePage } from "./visible-page.js";

interface Asking {
  readonly core: ReplicaCore;
  readonly caller: Caller;
}

/**
 * Returns the permissions that limit what the caller may see, or null if the caller may see
 * everything.
 */
function limitsOf({ core, caller }: Asking): Permissions | Refusal | null {
  const { machine } = core;
  if (machine.access.mode !== "on") return null;
  const permissions = permissionsOf(machine.state, caller);
  return isRefusal(permissions) || !permissions.hasAll ? permissions : null;
}

/** Members are visible to every user, as they are in `cluster.members`. */
export function seenBy(call: Asking): Sees {
  const permissions = limitsOf(call);
  if (permissions === null) return () => true;
  if (isRefusal(permissions)) return () => false;
  return ({ kind, name }) => {
    if (kind === "user") return permissions.sees(name) === null;
    if (kind === "prefix")
      return permissions.span(NEED.read, { from: name, to: prefixEnd(name) }) === null;
    return kind === "cluster" || kind === "member" || permissions.name(NEED.see, name) === null;
  };
}

/**
 * Reads one page of a list that is sorted by name. With `onlyVisible`, omits entries that the
 * caller may not see.
 */
export function pageFor<Item extends { readonly name: string }>(
  call: Asking,
  { onlyVisible, ...place }: Place & { readonly onlyVisible: boolean | undefined },
  read: (place: Place) => Page<Item>,
): Page<Item> {
  if (onlyVisible !== true) return read(place);
  const permissions = limitsOf(call);
  if (permissions !== null && isRefusal(permissions)) return { items: [], more: false };
  return visiblePage(place, permissions, read);
}
