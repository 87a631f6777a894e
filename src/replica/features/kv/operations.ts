/** The operations on keys, except transactions. */

import { type ParamsOf, type ResultOf, SHORT_PAGE } from "holdfast-protocol";
import type { Mutable } from "../../../base/mutable.js";
import {
  type CommandOf,
  type Conditions,
  checkPermission,
  type DeleteResult,
  isDirectory,
  isOutsideRequest,
  type Keeping,
  type KvRecord,
  type PutCommand,
  type PutResult,
  type RangeQuery,
  type RangeResult,
  readKey,
  type StateMachine,
} from "../../../state/index.js";
import type { Caller, Failure, KeyVersion } from "../../coordinator/index.js";
import { isFailure, isRefusal, reading, writing } from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import { readingRange } from "../../kernel/permissions/operation-permissions.js";
import { boundsOf, type SpanFields, spanOf } from "../../kernel/permissions/spans.js";
import { invalid } from "../../kernel/results/failure.js";
import { recordOf } from "../../kernel/results/views.js";
import { startWatching } from "../watch/watcher.js";

type ConditionFields = Pick<
  ParamsOf<"kv.put">,
  "prevExist" | "prevRevision" | "prevValue" | "heldBy"
>;

function setConditions(
  command: Mutable<Conditions>,
  { prevExist, prevRevision, prevValue, heldBy }: ConditionFields,
): void {
  if (prevExist !== undefined) command.prevExist = prevExist;
  if (prevRevision !== undefined) command.prevRevision = prevRevision;
  if (prevValue !== undefined) command.prevValue = prevValue;
  if (heldBy !== undefined) command.heldBy = heldBy;
}

/** A put with a TTL creates a private lease for the key. */
export const put = writing<"kv.put">(
  (params, { core, context }) => {
    const { ttlMs } = params;
    const command = putCommand(params);
    return ttlMs === undefined
      ? command
      : { ...command, lease: { id: core.generateLeaseId(context.namespace), ttlMs } };
  },
  result => (result.kind === "put" ? putResult(result) : null),
);

function putCommand(params: ParamsOf<"kv.put">): PutCommand {
  const { key, value = "", lease, prev } = params;
  const command: Mutable<PutCommand> = { kind: "kv.put", key, value };
  keep(command, params);
  if (lease !== undefined) command.lease = lease;
  if (prev === true) command.prev = true;
  setConditions(command, params);
  return command;
}

/** Sets the fields that a put leaves unchanged. Also used for puts in transactions. */
export function keep(put: Mutable<Keeping>, { keepValue, keepLease }: Keeping): void {
  if (keepValue === true) put.keepValue = true;
  if (keepLease === true) put.keepLease = true;
}

export const compact = writing<"kv.compact">(
  params => ({ kind: "kv.compact", ...params }),
  result => (result.kind === "compacted" ? { revision: result.revision } : null),
);

/** Only a transaction's append can create a private lease, so an append with a TTL becomes one. */
export const append = writing<"kv.append">(
  ({ ttlMs, ...params }, { core, context }) => {
    if (ttlMs === undefined) return { kind: "kv.append", ...params };
    const { prefix, value, ...guard } = params;
    const step = {
      op: "append",
      prefix,
      value,
      lease: { id: core.generateLeaseId(context.namespace), ttlMs },
    } as const;
    return { kind: "kv.txn", compare: [], success: [step], failure: [], ...guard };
  },
  (result, { core }, { ttlMs }) => {
    const appended = result.kind === "txn" ? result.results[0] : result;
    if (appended?.kind !== "append") return null;
    const { key, revision } = appended;
    if (ttlMs === undefined) return { key, revision };
    // The stored result lacks the lease, and a retry has generated another ID than the first copy.
    const record = core.machine.state.kv.get(key);
    return record?.modRevision === revision
      ? { key, revision, lease: record.lease }
      : { key, revision };
  },
);

export const remove = writing<"kv.delete">(
  (params, { context: { unchangedSince, namespace } }) => {
    if (params.key === undefined && params.prefix === undefined) {
      return invalid("key", "specify key or prefix; the empty prefix deletes all keys");
    }
    const span = spanOf(params);
    if (isFailure(span)) return span;
    // Every member can read this command, even if this node is too far behind to know the format.
    if (unchangedSince !== undefined && "key" in span)
      return { kind: "kv.deleteUnchanged", key: span.key, since: unchangedSince };
    const command: Mutable<CommandOf<"kv.delete">> = { kind: "kv.delete", span };
    if (params.prev === true) command.prev = true;
    // At the top of a namespace, a key can only request the outside lock with the namespace's name.
    const skipsLocks =
      "key" in span
        ? namespace !== undefined && !span.key.includes("/", namespace.length)
        : params.locks !== true;
    if (skipsLocks) command.skipsLocks = true;
    setConditions(command, params);
    return command;
  },
  result => (result.kind === "delete" ? deleteResult(result) : null),
);

export const get = reading<"kv.get">(({ core }, { key, revision }) => {
  const found = readKey(core.machine.state, key, revision);
  if (isRefusal(found)) return found;
  if (found.record !== null) return recordOf(found.record);
  return {
    code: "NO_SUCH_KEY",
    message: `there is no key ${key} at revision ${revision ?? found.revision}`,
    details: { key, revision: found.revision },
  };
}, isOfPast);

export const range = reading<"kv.range">(({ core, context: { namespace } }, params) => {
  const query = queryOf(params);
  if (isFailure(query)) return query;
  const { machine } = core;
  const marks = (record: KvRecord): object | null => {
    if (record.request === null) return isDirectory(record) ? { directory: true } : null;
    const isOutside = namespace !== undefined && isOutsideRequest(machine.state, namespace, record);
    return { lock: isOutside ? "" : record.request.name };
  };
  const found = machine.range(params.markLocks === true ? { ...query, marks } : query);
  return isRefusal(found) ? found : rangeResult(found);
}, isLongRange);

/** Returns the current number of keys in a range, or 0 if the range is invalid. */
export function keysIn(machine: StateMachine, range: SpanFields): number {
  const span = spanOf(range);
  if (isFailure(span)) return 0;
  const { kv } = machine.possiblyHalfApplied;
  return "key" in span ? Number(kv.has(span.key)) : kv.count(span.from, span.to);
}

export function versionToDelete(
  machine: StateMachine,
  key: string,
  caller: Caller,
): KeyVersion | undefined {
  const state = machine.possiblyHalfApplied;
  const isDenied =
    machine.access.mode === "on" &&
    checkPermission(state, caller, { kind: "kv.delete", span: { key } }) !== null;
  return isDenied ? undefined : state.kv.get(key);
}

/** Whether the read is at a past revision, which requires undoing all later changes. */
function isOfPast({ revision }: { readonly revision?: number }): boolean {
  return revision !== undefined;
}

/** Whether the read examines every record in its range or returns many records. */
export function isLongRange(params: Omit<ParamsOf<"kv.range">, "consistency">): boolean {
  const { key, rangeEnd, toEnd, limit, sortBy, countOnly } = params;
  const { minCreateRevision, maxCreateRevision, minModRevision, maxModRevision } = params;
  if (isOfPast(params)) return true;
  if (key !== undefined && rangeEnd === undefined && toEnd !== true) return false;
  const bounds = [minCreateRevision, maxCreateRevision, minModRevision, maxModRevision];
  if (bounds.some(bound => bound !== undefined)) return true;
  if (countOnly === true) return false;
  return (sortBy !== undefined && sortBy !== "key") || limit === undefined || limit > SHORT_PAGE;
}

export function queryOf(params: Omit<ParamsOf<"kv.range">, "consistency">): RangeQuery | Failure {
  const span = spanOf(params);
  if (isFailure(span)) return span;
  const { limit, after, order, sortBy, keysOnly, countOnly, revision, whole, countAll } = params;
  if (after !== undefined && sortBy !== undefined && sortBy !== "key") {
    return invalid("after", "after works only when sorting by key; omit sortBy");
  }
  const { minCreateRevision, maxCreateRevision, minModRevision, maxModRevision } = params;
  const query: Mutable<RangeQuery> = {
    span: "key" in span && after !== undefined ? boundsOf(span) : span,
  };
  if (limit !== undefined) query.limit = limit;
  if (after !== undefined) query.after = after;
  if (order === "descend") query.descending = true;
  if (sortBy !== undefined) query.sortBy = sortBy;
  if (keysOnly === true) query.keysOnly = true;
  if (countOnly === true) query.countOnly = true;
  if (whole === true) query.whole = true;
  if (countAll === true) query.countAll = true;
  if (revision !== undefined) query.revision = revision;
  if (minCreateRevision !== undefined) query.minCreateRevision = minCreateRevision;
  if (maxCreateRevision !== undefined) query.maxCreateRevision = maxCreateRevision;
  if (minModRevision !== undefined) query.minModRevision = minModRevision;
  if (maxModRevision !== undefined) query.maxModRevision = maxModRevision;
  return query;
}

export function putResult(result: PutResult): ResultOf<"kv.put"> {
  const { key, revision, created, prev, lease } = result;
  const shown: Mutable<ResultOf<"kv.put">> = { key, revision, created };
  if (lease !== undefined) shown.lease = lease;
  if (prev !== undefined) shown.prev = recordOf(prev);
  return shown;
}

export function deleteResult(result: DeleteResult): ResultOf<"kv.delete"> {
  const { deleted, revision, prev, locksSkipped } = result;
  const shown: Mutable<ResultOf<"kv.delete">> = { deleted, revision };
  if (prev !== undefined) shown.prev = prev.map(recordOf);
  if (locksSkipped !== undefined) shown.lockKeysKept = locksSkipped;
  return shown;
}

export function rangeResult(result: RangeResult): ResultOf<"kv.range"> {
  const { records, count, more, revision } = result;
  return { records, count, more, revision };
}

export const KV_OPERATIONS: Omit<Operations<"kv" | "watch">, "kv.txn"> = {
  "kv.put": inLog(put),
  "kv.append": inLog(append),
  "kv.get": needing(readingRange, get),
  "kv.range": needing(readingRange, range),
  "kv.delete": inLog(remove),
  "kv.compact": inLog(compact),
  "watch.start": needing(readingRange, startWatching),
};
