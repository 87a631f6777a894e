/**
 * Constraints between parameters that a schema cannot express well. An operation names its `rule`
 * next to its schemas, and the node applies the rule after the schema's check.
 */
import type { WireError } from "../errors.js";
import { LIMITS } from "../limits.js";
import type { TxnBranches } from "../txn.js";

type Problem = Pick<WireError, "code" | "message" | "details">;

/** Returns null if the parameters satisfy the rule. */
export type Rule = (params: Record<string, unknown>) => Problem | null;

const invalid = (parameter: string, message: string): Problem => ({
  code: "INVALID_PARAMETER",
  message,
  details: { parameter },
});

interface Span {
  readonly key?: unknown;
  readonly prefix?: unknown;
  readonly rangeEnd?: unknown;
  readonly toEnd?: unknown;
}

/** `path` locates the span within the parameters, and is empty or ends with a dot. */
function spanProblem({ key, prefix, rangeEnd, toEnd }: Span, path: string): Problem | null {
  if (prefix !== undefined && key !== undefined)
    return invalid(`${path}prefix`, `give ${path}key or ${path}prefix, not both`);
  if (rangeEnd !== undefined && key === undefined)
    return invalid(`${path}rangeEnd`, "rangeEnd requires key, the start of the range");
  if (toEnd === true && (key === undefined || rangeEnd !== undefined))
    return invalid(`${path}toEnd`, "toEnd requires key and cannot be combined with rangeEnd");
  return null;
}

function someSpanProblem(span: Span, path: string): Problem | null {
  if (span.key === undefined && span.prefix === undefined)
    return invalid(
      `${path}key`,
      `give ${path}key or ${path}prefix; an empty prefix matches all keys`,
    );
  return spanProblem(span, path);
}

function deleteProblem(params: Span & { readonly locks?: unknown }, path: string): Problem | null {
  const { key, rangeEnd, toEnd, locks } = params;
  if (locks === false && key !== undefined && rangeEnd === undefined && toEnd !== true)
    return invalid(
      `${path}locks`,
      "locks: false requires a prefix or a range; a single key is deleted even if it belongs to a lock",
    );
  return someSpanProblem(params, path);
}

export const expiring: Rule = ({ lease, ttlMs }) =>
  lease !== undefined && ttlMs !== undefined
    ? invalid("ttlMs", "give lease or ttlMs, not both: a lease has its own TTL")
    : null;

interface Put {
  readonly value?: unknown;
  readonly lease?: unknown;
  readonly ttlMs?: unknown;
  readonly keepValue?: unknown;
  readonly keepLease?: unknown;
}

function putProblem(put: Put, path: string): Problem | null {
  const { value, lease, ttlMs, keepValue, keepLease } = put;
  if (value === undefined && keepValue !== true)
    return invalid(`${path}value`, `${path}value is missing`);
  if (value !== undefined && keepValue === true)
    return invalid(`${path}keepValue`, "give value or keepValue, not both");
  if (keepLease === true && (lease !== undefined || ttlMs !== undefined))
    return invalid(`${path}keepLease`, "keepLease cannot be combined with lease or ttlMs");
  return null;
}

export const leaseRule: Rule = ({ lease, ttlMs }) => {
  if (lease === undefined && ttlMs === undefined)
    return invalid("lease", "give lease, or give ttlMs to create a lease for this grant");
  return expiring({ lease, ttlMs });
};

export const scheduleRule: Rule = ({ cron, everyMs }) => {
  if ((cron === undefined) === (everyMs === undefined))
    return invalid("cron", "give either cron or everyMs");
  if (typeof everyMs === "number" && everyMs % 1000 !== 0)
    return invalid("everyMs", "the interval must be a whole number of seconds");
  return null;
};

const polled: Rule = ({ pollMs, waitMs }) => {
  if (pollMs !== undefined && (waitMs === undefined || waitMs === 0))
    return invalid(
      "pollMs",
      "pollMs requires waitMs, because it splits that wait into shorter polls",
    );
  return null;
};

const remaining: Rule = ({ minRemainingMs, ttlMs }) => {
  if (typeof minRemainingMs === "number" && typeof ttlMs === "number" && minRemainingMs > ttlMs)
    return invalid("minRemainingMs", "minRemainingMs must not exceed ttlMs");
  return null;
};

export const waitRule: Rule = params => leaseRule(params) ?? polled(params) ?? remaining(params);

/**
 * Checks the kind of lock: exclusive, shared, a semaphore with permits, or several names together.
 */
const held: Rule = ({ name, names, mode, permits }) => {
  if (name === undefined && names === undefined)
    return invalid("name", "give name, or names for several locks at once");
  if (name !== undefined && names !== undefined)
    return invalid("names", "give name or names, not both");
  if (mode !== undefined && permits !== undefined)
    return invalid("permits", "give mode or permits, not both: a semaphore has no shared mode");
  const several = Array.isArray(names) && names.length > 1;
  if (several && permits !== undefined)
    return invalid(
      "permits",
      "permits cannot be combined with several names: such locks are always exclusive",
    );
  if (several && mode === "shared")
    return invalid(
      "mode",
      "shared mode cannot be combined with several names: such locks are always exclusive",
    );
  return null;
};

/** How much of the transaction limits the enclosing transactions have already used. */
interface Around {
  readonly depth: number;
  readonly compares: number;
  readonly operations: number;
}

const TOP: Around = { depth: 0, compares: 0, operations: 0 };

/** Checks the size and the key spans of a transaction, including all nested transactions. */
function txnProblem(txn: TxnBranches, path: string, around: Around): Problem | null {
  const { txnDepth, txnCompares, txnOperations } = LIMITS;
  const { compare = [], success = [], failure = [] } = txn;
  const used = {
    depth: around.depth + 1,
    compares: around.compares + compare.length,
    operations: around.operations + Math.max(success.length, failure.length),
  };
  if (used.depth > txnDepth)
    return invalid(path, `${path} exceeds the limit of ${txnDepth} levels of nested transactions`);
  if (used.compares > txnCompares)
    return invalid(`${path}compare`, `a transaction may have at most ${txnCompares} comparisons`);
  if (used.operations > txnOperations)
    return invalid(`${path}success`, `a branch may have at most ${txnOperations} steps`);
  for (const [at, one] of compare.entries()) {
    const found = someSpanProblem(one, `${path}compare[${at}].`);
    if (found !== null) return found;
  }
  return (
    branchProblem(success, `${path}success`, used) ?? branchProblem(failure, `${path}failure`, used)
  );
}

function branchProblem(
  steps: NonNullable<TxnBranches["success"]>,
  path: string,
  around: Around,
): Problem | null {
  for (const [at, step] of steps.entries()) {
    const within = `${path}[${at}].`;
    let found: Problem | null = null;
    if ("put" in step)
      found = stepPutProblem(step.put, `${within}put.`) ?? putProblem(step.put, `${within}put.`);
    else if ("append" in step) found = expiring(step.append);
    else if ("delete" in step) found = deleteProblem(step.delete, `${within}delete.`);
    else if ("range" in step) found = spanProblem(step.range, `${within}range.`);
    else if ("push" in step) found = pushRule(step.push);
    else if ("txn" in step) found = txnProblem(step.txn, `${within}txn.`, around);
    if (found !== null) return found;
  }
  return null;
}

/** Checks the put options that are available only within a transaction. */
function stepPutProblem(
  put: { readonly key: string; readonly directory?: boolean; readonly ttlMs?: number },
  path: string,
): Problem | null {
  if (put.directory === true && !put.key.endsWith("/"))
    return invalid(`${path}directory`, "the key of a directory must end in a slash");
  return expiring(put);
}

/** March 1973 in milliseconds, and the year 5138 in seconds. */
const MIN_TIME_MS = 100_000_000_000;

/** A time in seconds would be read as January 1970, and the item would be claimed far too early. */
export const pushRule: Rule = params => {
  for (const { atMs } of (params.items ?? [params]) as readonly { readonly atMs?: number }[])
    if (atMs !== undefined && atMs < MIN_TIME_MS)
      return invalid(
        "atMs",
        `atMs must be in milliseconds since 1970, but ${atMs} looks like seconds`,
      );
  return null;
};

export const itemsRule: Rule = ({ afterId, cursor, newestFirst }) =>
  afterId !== undefined && (cursor !== undefined || newestFirst === true)
    ? invalid("afterId", "afterId cannot be combined with cursor or newestFirst; use cursor")
    : null;

export const findItemRule: Rule = ({ id, dedupeKey }) =>
  (id === undefined) === (dedupeKey === undefined)
    ? invalid("dedupeKey", "give either dedupeKey or id")
    : null;

/** The other selections would ignore these parameters, and delete more than the caller meant. */
export const purgeRule: Rule = params => {
  const name = ["includeDelayed", "group", "tenant", "beforeId"].find(
    one => params[one] !== undefined,
  );
  return name === undefined || params.state === "waiting"
    ? null
    : invalid(name, `${name} requires the state "waiting"`);
};

export const putRule: Rule = params => expiring(params) ?? putProblem(params, "");
export const spanRule: Rule = params => someSpanProblem(params, "");
export const deleteRule: Rule = params => deleteProblem(params, "");
export const rangeRule: Rule = params => spanProblem(params, "");
export const txnRule: Rule = params => txnProblem(params as TxnBranches, "", TOP);
export const acquireRule: Rule = params => held(params) ?? waitRule(params);

export const expectRule: Rule = ({ kind, holdMs, permanent, waitMs }) => {
  if (kind === "lock" && waitMs !== undefined)
    return invalid("waitMs", "waitMs applies only to queues; for a lock, give holdMs");
  if (permanent !== true) return null;
  if (kind !== "lock") return invalid("permanent", "permanent applies only to locks");
  return holdMs === undefined ? null : invalid("permanent", "give holdMs or permanent, not both");
};

export const muteRule: Rule = ({ kind, name, why }) => {
  if (name === "" && kind !== "cluster") return invalid("name", "name must not be empty");
  return String(why).trim() === "" ? invalid("why", "give a reason for the mute") : null;
};

export const addMemberRule: Rule = ({ promote, standby }) =>
  promote === true && standby === true
    ? invalid("standby", "give promote or standby, not both: a standby stays a learner")
    : null;

export const updateMemberRule: Rule = ({ peerUrls, standby }) => {
  if (peerUrls === undefined)
    return standby === true ? null : invalid("peerUrls", "give peerUrls, or standby: true");
  return standby === undefined ? null : invalid("standby", "give peerUrls or standby, not both");
};
