/** Locks. A lock is a queue of lock requests, and each request is a sequenced key with a lease. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  Actor,
  AfterName,
  Asked,
  bytes,
  Consistency,
  count,
  Deadline,
  Ended,
  EndReason,
  flag,
  GrantRef,
  Holder,
  Key,
  Labels,
  LastKnown,
  Lease,
  LeaseTtlMs,
  marked,
  Name,
  NextName,
  OnlyVisible,
  Owner,
  PollMs,
  Prefix,
  RemainingMs,
  Revision,
  Rule,
  record,
  remark,
  Token,
  TtlMs,
  text,
  WaitMs,
} from "./fields.js";
import { GUARDED, LINED, RELEASED } from "./operation-errors.js";
import { RelatedKeys } from "./related-keys.js";
import { acquireRule } from "./rules.js";

/** The parameters of every request that may wait, including election campaigns. */
export const queued = {
  name: Name,
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(TtlMs),
  waitMs: Type.Optional(WaitMs),
  pollMs: Type.Optional(PollMs),
  owner: Type.Optional(Owner),
  labels: Type.Optional(Labels),
  actor: Type.Optional(Actor),
  minRemainingMs: Type.Optional(
    count("A grant whose lease has less time left than this is released.", 0, LIMITS.ttlMaxMs),
  ),
  position: Type.Optional(flag("Push `position` events while the request is waiting.")),
};

const granted = {
  name: Name,
  key: Key,
  token: Token,
  lease: Lease,
  revision: Revision,
  ttlMs: LeaseTtlMs,
  remainingMs: RemainingMs,
  waitedMs: count("How long the request was queued."),
  deadline: Type.Optional(Deadline),
};
const HELD = "The lock is now held.";

/** The grant of a single lock name. The response to a claim uses the same schema. */
export const Granted = record(granted, HELD);
const GrantedAll = record(
  {
    ...granted,
    names: Type.Optional(
      Type.Array(Name, { description: "All the names, if several locks were requested." }),
    ),
    keys: Type.Optional(
      Type.Array(Key, {
        description: "The key of each lock. Any of these keys identifies the grant.",
      }),
    ),
  },
  HELD,
);
const Waiting = record(
  {
    waiting: Type.Literal(true),
    position: count("The position in the queue; 1 is next.", 1),
    lease: Lease,
  },
  "The request is still queued. Resend it with the same id.",
);

export const LockAcquireParams = record({
  ...queued,
  name: Type.Optional(Name),
  names: Type.Optional(
    Type.Array(Name, {
      minItems: 1,
      maxItems: LIMITS.namesPerAcquire,
      uniqueItems: true,
      description:
        "Acquires all of these locks atomically, in exclusive mode. Use instead of `name`.",
    }),
  ),
  mode: Type.Optional(
    Type.Union([Type.Literal("exclusive"), Type.Literal("shared")], {
      description:
        "A `shared` lock can be held together with other readers, but never with a writer.",
    }),
  ),
  permits: Type.Optional(
    count(
      "Makes the lock a semaphore with this many concurrent holders. All requests must specify the same number.",
      1,
      LIMITS.permitsMax,
    ),
  ),
});
export const LockWaitParams = record({
  key: Key,
  waitMs: Type.Optional(
    count("How long to wait. -1 (the default) waits without limit.", -1, LIMITS.waitMaxMs),
  ),
  minRemainingMs: queued.minRemainingMs,
  position: queued.position,
});
export const LockWaitResult = GrantedAll;
export const LockAcquireResult = Type.Union([GrantedAll, Waiting]);
export const ElectionCampaignResult = Type.Union([Granted, Waiting]);

const To = marked(
  "name",
  bytes(
    "The key of a waiting request that receives the lock next, ahead of all other waiting requests.",
    LIMITS.keyBytes,
    1,
  ),
);
export const LockReleaseParams = Type.Union([
  record({ key: Key, toKey: Type.Optional(To) }),
  record({ name: Name, token: Token, toKey: Type.Optional(To) }),
]);
export const LockReleaseResult = record({
  released: flag("Whether this call ended the grant."),
  ended: Type.Optional(Ended),
});

export const LockCheckParams = GrantRef;
export const LockCheckResult = record({
  held: Type.Literal(true),
  key: Key,
  token: Token,
  lease: Lease,
  remainingMs: RemainingMs,
  asked: Type.Optional(Asked),
});

export const LockInspectParams = record({
  name: Name,
  limit: Type.Optional(
    count("The maximum number of waiters; default 1000.", 1, LIMITS.rangeRecords),
  ),
  skip: Type.Optional(
    count("The number of holders, and of waiters, to skip. Used for pagination.", 0, 1_000_000),
  ),
  consistency: Type.Optional(Consistency),
});
const Transition = record({
  key: Key,
  token: Token,
  lease: Lease,
  owner: Type.Optional(Owner),
  reason: EndReason,
  by: Type.Optional(text("Who ended the grant, if it was another client.")),
  why: Type.Optional(remark("The reason that the other client gave.")),
  pendingBreak: Type.Optional(
    record(
      {
        by: Type.Optional(text("Who requested the break.")),
        why: Type.Optional(remark("The reason for the break.")),
      },
      "Present if the grant was released or revoked while a break was pending.",
    ),
  ),
  error: Type.Optional(
    remark("The error that an election's leader reported, if this node remembers it."),
  ),
  heldMs: count("How long the lock was held."),
  sinceMs: count("How long ago the grant ended, in cluster time."),
});
/**
 * The four lists share a limit of 4 MiB and are filled in this order: holders, waiters, recent
 * grants, stray keys.
 */
export const LockInspectResult = record({
  name: Name,
  rule: Rule,
  holders: Type.Array(Holder, {
    description:
      "The first holders, in order. This list and the following lists share a limit of 4 MiB.",
  }),
  holderCount: count("The number of holders."),
  waiters: Type.Array(Holder, { description: "The first waiting requests, in order." }),
  waiterCount: count("The number of waiting requests."),
  recent: Type.Array(Transition, { description: "The last grants that ended, newest first." }),
  ignored: Type.Array(
    marked("name", bytes("A key under the lock's name that is not a lock request.")),
    {
      description: "Empty unless the caller may read all keys under the lock's name.",
    },
  ),
  relatedKeys: Type.Optional(RelatedKeys),
  quietForMs: Type.Optional(
    count("How much longer the cluster will not grant locks, after a restore from a backup."),
  ),
  lastKnown: Type.Optional(LastKnown),
  revision: Revision,
});

export const LockListParams = record({
  prefix: Type.Optional(Prefix),
  after: Type.Optional(AfterName),
  owner: Type.Optional(text("Only locks that are held by this owner.")),
  limit: Type.Optional(count("The maximum number to return.", 1, LIMITS.rangeRecords)),
  orderBy: Type.Optional(
    Type.Union([Type.Literal("name"), Type.Literal("wait")], {
      description:
        "`name` (the default) sorts by name. `wait` lists the longest waits first, then the longest-held locks; this order is up to one second old, and includes only locks that the caller has permission to see.",
    }),
  ),
  search: Type.Optional(
    text("With `orderBy: wait`, only names that contain this text, ignoring case.", 1),
  ),
  skip: Type.Optional(
    count(
      "With `orderBy: wait`, the number of locks to skip. Use instead of `after`.",
      0,
      1_000_000,
    ),
  ),
  foldSets: Type.Optional(
    flag("With `orderBy: wait`, list only the first lock of each partition set, with `set`."),
  ),
  omitElections: Type.Optional(
    flag("With `orderBy: wait`, omit the locks that `election.list` returns."),
  ),
  onlyVisible: Type.Optional(OnlyVisible),
  consistency: Type.Optional(Consistency),
});
export const LockListResult = record({
  locks: Type.Array(
    record({
      name: Name,
      rule: Rule,
      holders: Type.Array(Holder, {
        description: "The first holders, in order: at most 16, at most 32 KiB.",
      }),
      holderCount: count("The number of holders."),
      waiterCount: count("The number of waiting requests."),
      waitingMs: Type.Optional(count("How long the first waiting request has waited.")),
      set: Type.Optional(
        record(
          {
            name: Name,
            lockCount: count("The number of the set's locks that match the request."),
            awaitedCount: count("The number of those locks that have waiters."),
          },
          "With `foldSets`, present if this lock represents several locks of a partition set.",
        ),
      ),
    }),
    {
      description:
        "A page of locks, limited to 4 MiB. A single lock is returned even if it is larger.",
    },
  ),
  more: flag("Whether more results are available."),
  next: Type.Optional(NextName),
  total: Type.Optional(count("With `orderBy: wait`, the total number of entries.")),
  lastKnown: Type.Optional(LastKnown),
  revision: Revision,
});

const By = text(
  "A human-readable name for the requester, shown to the holder and in the lock's history.",
);
const Why = remark("A human-readable reason.");
const Progress = remark("A human-readable description of the holder's progress.");
export const LockAnnotateParams = Type.Union([
  record({ key: Key, progress: Progress }),
  record({ name: Name, token: Token, progress: Progress }),
]);
export const LockAnnotateResult = record({});

const GraceMs = count("How much time the holder is given.", 0, LIMITS.graceMaxMs);
const ask = {
  graceMs: Type.Optional(GraceMs),
  toKey: Type.Optional(To),
  by: Type.Optional(By),
  why: Type.Optional(Why),
};
export const LockYieldParams = Type.Union([
  record({ key: Key, ...ask }),
  record({ name: Name, token: Type.Optional(Token), ...ask }),
]);
export const LockYieldResult = record({
  keys: Type.Array(Key, { description: "The holders that were asked." }),
});

const end = {
  by: Type.Optional(By),
  why: Type.Optional(Why),
  force: Type.Optional(
    flag(
      "Break the lock immediately. Otherwise the holder is asked to release it first, and is given one TTL of its lease to do so.",
    ),
  ),
};
export const LockBreakParams = Type.Union([
  record({ key: Key, ...end }),
  record({ name: Name, token: Token, ...end }),
]);
export const LockBreakResult = record({
  broken: flag("Whether this call ended the grant."),
  breaksInMs: Type.Optional(
    count("Present if the call was cancelled while waiting. The grant still ends after this time."),
  ),
  ended: Type.Optional(Ended),
});

export const LockConfigureParams = record({
  name: Name,
  permits: Type.Optional(
    count(
      "The maximum number of concurrent holders. 0 uses the number in the requests.",
      0,
      LIMITS.permitsMax,
    ),
  ),
  lockDelayMs: Type.Optional(
    count(
      "The lock-delay: how long the lock stays unavailable after a holder's lease has expired. 0 disables it.",
      0,
      LIMITS.lockDelayMaxMs,
    ),
  ),
  maxHoldMs: Type.Optional(
    count(
      "The maximum duration of future grants. With 0, a grant lasts as long as its lease.",
      0,
      LIMITS.holdMaxMs,
    ),
  ),
});
export const LockConfigureResult = record({ rule: Rule });

export const LOCK_OPERATIONS = {
  "lock.acquire": {
    description: "Queues for a lock and responds when it is granted.",
    params: LockAcquireParams,
    rule: acquireRule,
    result: LockAcquireResult,
    errors: LINED,
  },
  "lock.wait": {
    description:
      "Waits until an already queued request is granted, such as a request created by a transaction.",
    params: LockWaitParams,
    result: LockWaitResult,
    errors: ["WAIT_TIMEOUT", "CANCELLED", "NOT_HELD", "NO_SUCH_GRANT", "LEASE_ENDED"],
  },
  "lock.release": {
    description: "Releases a lock.",
    params: LockReleaseParams,
    result: LockReleaseResult,
    errors: RELEASED,
  },
  "lock.check": {
    description:
      "Reports whether a lock is still held. Use it for diagnosis only; it does not provide fencing.",
    params: LockCheckParams,
    result: LockCheckResult,
    errors: GUARDED,
  },
  "lock.inspect": {
    description: "Explains a lock: its holders, its queue, its last grants, and stray keys.",
    params: LockInspectParams,
    result: LockInspectResult,
    errors: [],
  },
  "lock.list": {
    description: "Lists the locks that are held or waited for, by name.",
    params: LockListParams,
    result: LockListResult,
    errors: [],
  },
  "lock.annotate": {
    description: "Sets the progress text that is displayed for a holder.",
    params: LockAnnotateParams,
    result: LockAnnotateResult,
    errors: ["STATE_FULL", ...GUARDED],
  },
  "lock.yield": {
    description: "Asks the holders of a lock to release it. It does not end their grants.",
    params: LockYieldParams,
    result: LockYieldResult,
    errors: ["NOT_IN_LINE", "TOO_MANY_KEYS", "STATE_FULL", ...GUARDED],
  },
  "lock.break": {
    description:
      "Ends another client's grant, after asking the holder to release it unless `force` is set. Records who broke the lock and why.",
    params: LockBreakParams,
    result: LockBreakResult,
    errors: ["NO_SUCH_GRANT", "AMBIGUOUS_GRANT", "STATE_FULL"],
  },
  "lock.configure": {
    description:
      "Changes the settings of a lock that is in use: permits, lock-delay and maximum hold time.",
    params: LockConfigureParams,
    result: LockConfigureResult,
    errors: ["RULE_MISMATCH", "STATE_FULL", "KEY_TOO_LARGE"],
  },
} as const;
