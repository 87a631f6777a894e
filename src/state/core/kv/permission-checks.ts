/** The permission checks of puts, appends, deletes and transactions. */

import { unreachable } from "../../../base/assert.js";
import { prefixEnd } from "../../../base/byte-string.js";
import type { GuardRef, KeySpan, PrivateLease } from "../../kernel/command/command.js";
import type { Refusal } from "../../kernel/command/result.js";
import {
  existingLease,
  firstRefusal,
  pushPermission,
  sequencePermission,
} from "../access/permission-checks.js";
import type { Permissions } from "../access/permissions.js";
import { NEED } from "../access/verbs.js";
import type { Conditions, PutCommand, Txn, TxnCommand, TxnStep } from "./command-types.js";

export const putPermission = (put: PutCommand, permissions: Permissions): Refusal | null =>
  permissions.put(put.key, existingLease(put.lease)) ??
  conditions(put, { key: put.key }, permissions);

export const deletePermission = (
  command: Conditions & { readonly span: KeySpan; readonly prev?: boolean },
  permissions: Permissions,
): Refusal | null =>
  remove(command.span, permissions) ?? conditions(command, command.span, permissions);

export const txnPermission = (txn: TxnCommand, permissions: Permissions): Refusal | null =>
  guardPermission(txn.heldBy, permissions) ?? transaction(txn, permissions, deletes(txn));

/**
 * A failed condition and a returned previous record both reveal the key's data, so both options
 * require the `read` permission.
 */
function conditions(
  command: Conditions & { readonly prev?: boolean },
  span: KeySpan,
  permissions: Permissions,
): Refusal | null {
  const { prevExist, prevRevision, prevValue, prev, heldBy } = command;
  const asks = prevExist ?? prevRevision ?? prevValue ?? (prev === true ? prev : undefined);
  return (
    (asks === undefined ? null : permissions.read(span)) ?? guardPermission(heldBy, permissions)
  );
}

export function guardPermission(
  by: GuardRef | undefined,
  permissions: Permissions,
): Refusal | null {
  if (by === undefined) return null;
  return "queue" in by ? permissions.name(NEED.see, by.queue) : permissions.grant(NEED.see, by);
}

/**
 * Checks the permission for an append. An append with an existing lease counts as a request for the
 * lock whose name is the append's prefix.
 */
export const appendPermission = (
  prefix: string,
  lease: string | PrivateLease | undefined,
  permissions: Permissions,
): Refusal | null =>
  typeof lease === "string"
    ? (permissions.name(NEED.lock, prefix) ?? permissions.lease(lease))
    : permissions.append(prefix);

const remove = (span: KeySpan, permissions: Permissions): Refusal | null =>
  "key" in span && permissions.ownsKey(span.key) ? null : permissions.span(NEED.write, span);

/** Whether any step may delete a key, in which case a later put may create that key again. */
const deletes = ({ success, failure }: Txn): boolean =>
  [...success, ...failure].some(
    step => step.op === "delete" || (step.op === "txn" && deletes(step.txn)),
  );

/**
 * Checks the comparisons and the steps of both branches. If only the chosen branch were checked, a
 * refusal would reveal which branch would have run.
 */
function transaction(txn: Txn, permissions: Permissions, isDeleting: boolean): Refusal | null {
  const step = (one: TxnStep): Refusal | null => stepRefusal(one, permissions, isDeleting);
  return (
    firstRefusal(txn.compare, compare =>
      compare.target === "heldBy"
        ? permissions.grant(NEED.see, compare.grant)
        : permissions.read(compare.span),
    ) ??
    firstRefusal(txn.success, step) ??
    firstRefusal(txn.failure, step)
  );
}

function stepRefusal(step: TxnStep, permissions: Permissions, isDeleting: boolean): Refusal | null {
  switch (step.op) {
    case "put": {
      const { key, lease, prev, isDirectory } = step;
      const refused = permissions.put(key, existingLease(lease), !isDeleting);
      // When a directory's lease ends, all keys with its prefix are deleted.
      const all = { from: key, to: prefixEnd(key) };
      const below = isDirectory === true ? permissions.span(NEED.write, all) : null;
      return refused ?? below ?? (prev === true ? permissions.read({ key }) : null);
    }
    case "append": {
      const { prefix, lease, sequence } = step;
      const refused = appendPermission(prefix, lease, permissions);
      return refused ?? (sequence === undefined ? null : permissions.name(NEED.append, sequence));
    }
    case "push":
      return pushPermission(step, permissions);
    case "ack":
      return permissions.claim({ queue: step.name, token: step.token });
    case "draw":
      return sequencePermission(step, permissions);
    case "delete":
      return (
        remove(step.span, permissions) ?? (step.prev === true ? permissions.read(step.span) : null)
      );
    case "range":
      return permissions.read(step.query.span);
    case "txn":
      return transaction(step.txn, permissions, isDeleting);
    default:
      return unreachable(step, "stepRefusal");
  }
}
