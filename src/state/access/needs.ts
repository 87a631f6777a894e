/** What several commands have in common in the rights that they need: see the declarations. */
import { unreachable } from "../../base/assert.js";
import { prefixEnd } from "../../base/byte-string.js";
import type {
  ClaimRef,
  Conditions,
  GuardRef,
  KeySpan,
  PrivateLease,
  PutCommand,
  Txn,
  TxnCommand,
  TxnStep,
} from "../command/command.js";
import type { Refusal } from "../command/result.js";
import type { Permissions } from "./permissions.js";
import { NEED } from "./verbs.js";

export const putRight = (put: PutCommand, rights: Permissions): Refusal | null =>
  rights.put(put.key, named(put.lease)) ?? conditions(put, { key: put.key }, rights);

export const deleteRight = (
  command: Conditions & { readonly span: KeySpan; readonly prev?: boolean },
  rights: Permissions,
): Refusal | null => remove(command.span, rights) ?? conditions(command, command.span, rights);

export const txnRight = (txn: TxnCommand, rights: Permissions): Refusal | null =>
  guardRight(txn.heldBy, rights) ?? transaction(txn, rights, deletes(txn));

export function first<T>(all: readonly T[], refusal: (one: T) => Refusal | null): Refusal | null {
  for (const one of all) {
    const refused = refusal(one);
    if (refused !== null) return refused;
  }
  return null;
}

/** A lease that the caller names; one that is made for the command is its own. */
export const named = (lease: string | PrivateLease | undefined): string =>
  typeof lease === "string" ? lease : "";

/** Refused conditions tell about the key, and so does the answer with the former record. */
function conditions(
  command: Conditions & { readonly prev?: boolean },
  span: KeySpan,
  rights: Permissions,
): Refusal | null {
  const { prevExist, prevRevision, prevValue, prev, heldBy } = command;
  const asks = prevExist ?? prevRevision ?? prevValue ?? (prev === true ? prev : undefined);
  return (asks === undefined ? null : rights.read(span)) ?? guardRight(heldBy, rights);
}

export function guardRight(by: GuardRef | undefined, rights: Permissions): Refusal | null {
  if (by === undefined) return null;
  return "queue" in by ? rights.name(NEED.see, by.queue) : rights.grant(NEED.see, by);
}

/** Numbers of an item are for those who may work on it. */
export const drawRight = (
  { name, item }: { readonly name: string; readonly item?: ClaimRef },
  rights: Permissions,
): Refusal | null =>
  rights.name(NEED.append, name) ?? (item === undefined ? null : rights.claim(item));

/** With a lease it is a request of the lock that is called like the prefix. */
export const appendRight = (
  prefix: string,
  lease: string | PrivateLease | undefined,
  rights: Permissions,
): Refusal | null =>
  typeof lease === "string"
    ? (rights.name(NEED.lock, prefix) ?? rights.lease(lease))
    : rights.name(NEED.append, prefix);

const remove = (span: KeySpan, rights: Permissions): Refusal | null =>
  "key" in span && rights.ownsKey(span.key) ? null : rights.span(NEED.write, span);

/** Whether a step may delete something: then a put further on may make a new key. */
const deletes = ({ success, failure }: Txn): boolean =>
  [...success, ...failure].some(
    step => step.op === "delete" || (step.op === "txn" && deletes(step.txn)),
  );

/**
 * The comparisons, and the steps of both branches: a refusal must not tell which one would have
 * been taken.
 */
function transaction(txn: Txn, rights: Permissions, isDeleting: boolean): Refusal | null {
  const step = (one: TxnStep): Refusal | null => stepRefusal(one, rights, isDeleting);
  return (
    first(txn.compare, compare =>
      compare.target === "heldBy"
        ? rights.grant(NEED.see, compare.grant)
        : rights.read(compare.span),
    ) ??
    first(txn.success, step) ??
    first(txn.failure, step)
  );
}

function stepRefusal(step: TxnStep, rights: Permissions, isDeleting: boolean): Refusal | null {
  switch (step.op) {
    case "put": {
      const { key, lease, prev, isDirectory } = step;
      const refused = rights.put(key, named(lease), !isDeleting);
      // All keys that begin with it end with its lease.
      const all = { from: key, to: prefixEnd(key) };
      const below = isDirectory === true ? rights.span(NEED.write, all) : null;
      return refused ?? below ?? (prev === true ? rights.read({ key }) : null);
    }
    case "append": {
      const { prefix, lease, sequence } = step;
      const refused = appendRight(prefix, lease, rights);
      return refused ?? (sequence === undefined ? null : rights.name(NEED.append, sequence));
    }
    case "push":
      return rights.name(NEED.append, step.name);
    case "ack":
      return rights.claim({ queue: step.name, token: step.token });
    case "draw":
      return drawRight(step, rights);
    case "delete":
      return remove(step.span, rights) ?? (step.prev === true ? rights.read(step.span) : null);
    case "range":
      return rights.read(step.query.span);
    case "txn":
      return transaction(step.txn, rights, isDeleting);
    default:
      return unreachable(step, "stepRefusal");
  }
}
