/**
 * Permission checks shared by operations that are not log commands: reads, streams, keep-alives and
 * membership changes. The permissions of commands are declared in src/state.
 */
import { OPERATION_TABLE, type OperationName, type ParamsOf } from "holdfast-protocol";
import {
  type GrantRef,
  type KeySpan,
  NEED,
  type Permissions,
  type Refusal,
  type StateMachine,
} from "../../../state/index.js";
import { isFailure } from "../results/failure.js";
import { type SpanFields, spanOf } from "./spans.js";

export type PermissionCheck<Name extends OperationName> = (
  params: ParamsOf<Name>,
  permissions: Permissions,
) => Refusal | null;

/** Allows every authenticated user. */
export const anyUser = (): null => null;
export const admin = (_params: unknown, permissions: Permissions): Refusal | null =>
  permissions.admin();

/** Checks permission to read a range. An invalid range is left for the operation to reject. */
export const readingRange = (fields: SpanFields, permissions: Permissions): Refusal | null => {
  const span = spanOf(fields);
  return isFailure(span) ? null : permissions.read(span);
};

export const seeing = (
  { name }: { readonly name: string },
  permissions: Permissions,
): Refusal | null => permissions.name(NEED.see, name);

/** Requires permission to see every entry of the list. */
const seeingAll = ({ prefix = "" }: { readonly prefix?: string }, permissions: Permissions) =>
  permissions.span(NEED.see, spanOf({ prefix }) as KeySpan);

export interface Listing {
  readonly prefix?: string;
  /** Set by the API if the caller gave no prefix, and `prefix` is that of its namespace. */
  readonly isPrefixImplied?: boolean;
  readonly onlyVisible?: boolean;
  readonly orderBy?: string;
}

/**
 * An empty prefix is not the same as none: it asks for every name, and so lets a notifier find out
 * that it has lost a permission.
 */
export const isFiltered = ({ prefix, isPrefixImplied, onlyVisible }: Listing): boolean =>
  onlyVisible ?? isPrefixImplied ?? prefix === undefined;

/** Any user may request a filtered list, which omits the entries that the user may not see. */
export const seeingList = (list: Listing, permissions: Permissions): Refusal | null =>
  isFiltered(list) || list.orderBy === "wait" ? null : seeingAll(list, permissions);

export const seeingGrant = (grant: GrantRef, permissions: Permissions): Refusal | null =>
  permissions.grant(NEED.see, grant);

/** Checks the caller's permission for every lease in a keep-alive. */
export const eachLease = (params: object, permissions: Permissions): Refusal | null => {
  for (const lease of leasesOf(params)) {
    const refused = permissions.lease(lease);
    if (refused !== null) return refused;
  }
  return null;
};

/**
 * True for calls whose permission is checked only once: membership changes, and keep-alives for
 * leases that this node does not know yet. No later check would correct a decision based on
 * outdated state, so the node must apply all committed entries before it checks such a call.
 */
export function isCheckedOnlyOnce(
  operation: OperationName,
  params: object,
  machine: StateMachine,
): boolean {
  if (operation !== "lease.keepalive") return OPERATION_TABLE[operation].access === "synced";
  return leasesOf(params).some(id => machine.possiblyHalfApplied.leases.get(id) === undefined);
}

/** Returns the leases that a keep-alive names. */
export function leasesOf(params: object): readonly string[] {
  const { leases, lease } = params as { readonly leases?: readonly string[]; lease?: string };
  return leases ?? [lease ?? ""];
}
