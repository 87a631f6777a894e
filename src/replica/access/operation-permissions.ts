/**
 * Rights that several operations need which are no commands of the log: reads, streams, keep-
 * alives, and changes of members. Those of commands are declared in src/state/command.
 */
import { OPERATION_TABLE, type OperationName, type ParamsOf } from "holdfast-protocol";
import {
  type GrantRef,
  type KeySpan,
  NEED,
  type Permissions,
  type Refusal,
  type StateMachine,
} from "../../state/index.js";
import { isFailure } from "../failure.js";
import { type SpanFields, spanOf } from "../operations/spans.js";

export type PermissionCheck<Name extends OperationName> = (
  params: ParamsOf<Name>,
  permissions: Permissions,
) => Refusal | null;

/** What every user may. */
export const anyUser = (): null => null;
export const admin = (_params: unknown, permissions: Permissions): Refusal | null =>
  permissions.admin();

/** Params that name no range are refused as such by the operation itself. */
export const readingRange = (fields: SpanFields, permissions: Permissions): Refusal | null => {
  const span = spanOf(fields);
  return isFailure(span) ? null : permissions.read(span);
};

export const seeing = (
  { name }: { readonly name: string },
  permissions: Permissions,
): Refusal | null => permissions.name(NEED.see, name);

/** A list is shown whole or not at all. */
export const seeingAll = (
  { prefix = "" }: { readonly prefix?: string },
  permissions: Permissions,
) => permissions.span(NEED.see, spanOf({ prefix }) as KeySpan);

interface Listing {
  readonly prefix?: string;
  readonly onlyVisible?: boolean;
  readonly orderBy?: string;
}

/** A list that leaves out what the caller may not see is for every user. */
export const seeingList = (list: Listing, permissions: Permissions): Refusal | null =>
  list.onlyVisible === true || list.orderBy === "wait" ? null : seeingAll(list, permissions);

export const seeingGrant = (grant: GrantRef, permissions: Permissions): Refusal | null =>
  permissions.grant(NEED.see, grant);

/** Of a keep-alive. */
export const eachLease = (params: object, permissions: Permissions): Refusal | null => {
  for (const lease of leasesOf(params)) {
    const refused = permissions.lease(lease);
    if (refused !== null) return refused;
  }
  return null;
};

/**
 * Nothing judges these again after this, so what is committed anywhere must be known first: changes
 * of members, and keep-alives of leases that are not known here yet.
 */
export function isCheckedOnlyOnce(
  operation: OperationName,
  params: object,
  machine: StateMachine,
): boolean {
  if (operation !== "lease.keepalive") return OPERATION_TABLE[operation].access === "synced";
  return leasesOf(params).some(id => machine.state.leases.get(id) === undefined);
}

/** Of a keep-alive. */
export function leasesOf(params: object): readonly string[] {
  const { leases, lease } = params as { readonly leases?: readonly string[]; lease?: string };
  return leases ?? [lease ?? ""];
}
