/** Limits lists, findings and the values of leaders to what the caller may see. */

import { prefixEnd } from "../../../base/byte-string.js";
import {
  isLockInside,
  type KvRecord,
  NEED,
  type Permissions,
  permissionsOf,
  type Refusal,
} from "../../../state/index.js";
import type { CallContext, Caller } from "../../coordinator/index.js";
import type { Sees } from "../../diagnosis/findings/finding.js";
import type { ReplicaCore } from "../core.js";
import { isFiltered, type Listing } from "../permissions/operation-permissions.js";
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

/** The subjects whose names have no prefix. */
const OF_CLUSTER: ReadonlySet<string> = new Set(["cluster", "member", "user", "lease"]);

/** A caller sees what it has a permission for, within its namespace. */
export function seenBy(call: Asking & { readonly context: CallContext }): Sees {
  const { namespace } = call.context;
  const isPermitted = permittedTo(call);
  if (namespace === undefined) return isPermitted;
  const isInside: Sees = ({ kind, name }) => {
    if (OF_CLUSTER.has(kind)) return true;
    if (name === namespace) return false;
    if (kind !== "lock" && kind !== "election") return name.startsWith(namespace);
    return isLockInside(call.core.machine.possiblyHalfApplied, namespace, name);
  };
  const sees: Sees = one => isInside(one) && isPermitted(one);
  return Object.assign(sees, { namespace });
}

/** Members are visible to every user, as they are in `cluster.members`. */
function permittedTo(call: Asking): Sees {
  const permissions = limitsOf(call);
  if (permissions === null) return () => true;
  if (isRefusal(permissions)) return () => false;
  return ({ kind, name }) => {
    if (kind === "user") return permissions.sees(name) === null;
    if (kind === "key") return permissions.read({ key: name }) === null;
    if (kind === "lease") return permissions.lease(name) === null;
    if (kind === "prefix")
      return permissions.span(NEED.read, { from: name, to: prefixEnd(name) }) === null;
    return kind === "cluster" || kind === "member" || permissions.name(NEED.see, name) === null;
  };
}

/**
 * Returns a leader's value, or "" if the caller may not see it. A campaign publishes its value, but
 * a key that an append or a put has turned into a lock request needs `read` like any other key.
 */
export function valueFor(call: Asking, record: KvRecord | undefined): string {
  if (record === undefined) return "";
  const isPublished = record.request?.extra.isPlainKey === false;
  return isPublished || permittedTo(call)({ kind: "key", name: record.key }) ? record.value : "";
}

/** Returns whether the list must omit the entries that the caller may not see. */
export const hidesNames = (call: Asking & { readonly params: object }): boolean =>
  isFiltered(call.params) && limitsOf(call) !== null;

/** Reads one page of a list that is sorted by name, and filters it if the call asks for that. */
export function pageFor<Item extends { readonly name: string }>(
  call: Asking & { readonly params: object },
  place: Place,
  read: (place: Place) => Page<Item>,
): Page<Item> {
  const { onlyVisible }: Listing = call.params;
  // Only an explicit `onlyVisible` adds the field `next` for a caller who sees everything.
  if (onlyVisible !== true && !hidesNames(call)) return read(place);
  const permissions = limitsOf(call);
  if (permissions !== null && isRefusal(permissions)) return { items: [], more: false };
  return visiblePage(place, permissions, read);
}
