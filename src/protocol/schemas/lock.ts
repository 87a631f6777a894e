/** Locks: queues of lock requests, which are leased, sequenced keys. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  Actor,
  Asked,
  bytes,
  Consistency,
  count,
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
  Name,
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
import { acquireRule } from "./rules.js";

/** The parameters of every request that may wait; shared with campaigns. */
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
  position: Type.Optional(flag("Push `position` events while it waits.")),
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
};
const HELD = "It is held from here on.";

/** A grant of one name: the response to a claim. */
export const Granted = record(granted, HELD);
const GrantedAll = record(
  {
    ...granted,
    names: Type.Optional(Type.Array(Name, { description: "Of several names: all of them." })),
    keys: Type.Optional(
      Type.Array(Key, { description: "The key of each; any of them identifies the grant." }),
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
  "Still queued: send the same request again under the same id.",
);

export const LockAcquireParams = record({
  ...queued,
  name: Type.Optional(Name),
  names: Type.Optional(
    Type.Array(Name, {
      minItems: 1,
      maxItems: LIMITS.namesPerAcquire,
      uniqueItems: true,
      description: "Instead of `name`: all of these at once, or none. Exclusive.",
    }),
  ),
  mode: Type.Optional(
    Type.Union([Type.Literal("exclusive"), Type.Literal("shared")], {
      description: "shared: held together with other readers, never with a writer.",
    }),
  ),
  permits: Type.Optional(
    count(
      "Makes it a semaphore: how many may hold it at once. All requests must give the same number.",
      1,
      LIMITS.permitsMax,
    ),
  ),
});
export const LockWaitParams = record({
  key: Key,
  waitMs: Type.Optional(WaitMs),
  minRemainingMs: queued.minRemainingMs,
  position: queued.position,
});
export const LockWaitResult = GrantedAll;
export const LockAcquireResult = Type.Union([GrantedAll, Waiting]);
export const ElectionCampaignResult = Type.Union([Granted, Waiting]);

const To = bytes(
  "The key of a waiting request: it is next, before all that are ahead of it.",
  LIMITS.keyBytes,
  1,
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
  consistency: Type.Optional(Consistency),
});
const Transition = record({
  key: Key,
  token: Token,
  lease: Lease,
  owner: Type.Optional(Owner),
  reason: EndReason,
  by: Type.Optional(text("Who ended it, if another client did.")),
  why: Type.Optional(remark("Why, as stated by that client.")),
  heldMs: count("How long it was held."),
  sinceMs: count("How long ago it ended, in cluster time."),
});
/**
 * At most 4 MiB for all four lists together, in this order: holders, waiters, recent ones, stray
 * keys.
 */
export const LockInspectResult = record({
  name: Name,
  rule: Rule,
  holders: Type.Array(Holder, {
    description: "The first holders, in order; at most 4 MiB with all that follows.",
  }),
  holderCount: count("The number of holders."),
  waiters: Type.Array(Holder, { description: "The first waiting requests, in order." }),
  waiterCount: count("The number of waiting requests."),
  recent: Type.Array(Transition, { description: "The last grants that ended, newest first." }),
  ignored: Type.Array(bytes("A key below the name that is no lock request.")),
  quietForMs: Type.Optional(
    count("The cluster was restored from a backup, and grants nothing for so long."),
  ),
  lastKnown: Type.Optional(LastKnown),
  revision: Revision,
});

export const LockListParams = record({
  prefix: Type.Optional(Prefix),
  after: Type.Optional(bytes("Begin after this name; for paging.")),
  owner: Type.Optional(text("Only locks that are held by an owner of this name.")),
  limit: Type.Optional(count("The maximum number to return.", 1, LIMITS.rangeRecords)),
  orderBy: Type.Optional(
    Type.Union([Type.Literal("name"), Type.Literal("wait")], {
      description:
        "name (the default), or wait: the longest wait first, then those held for longest. The " +
        "order is up to a second old, and a caller sees only locks for which it has a right.",
    }),
  ),
  search: Type.Optional(text("With `orderBy: wait`: only names that contain it, in any case.", 1)),
  skip: Type.Optional(
    count("With `orderBy: wait`, in place of `after`: leave out the first ones.", 0, 1_000_000),
  ),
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
      waitingMs: Type.Optional(count("For how long the first of them has waited.")),
    }),
    { description: "At most 4 MiB of them, and at least one." },
  ),
  more: flag("Whether there are more."),
  next: Type.Optional(bytes("With `more`: continue after this name.")),
  total: Type.Optional(count("With `orderBy: wait`: how many there are in all.")),
  lastKnown: Type.Optional(LastKnown),
  revision: Revision,
});

const By = text(
  "The name of the requester, for people: shown to the holder and in the lock's history.",
);
const Why = remark("Why, for people.");
const Progress = remark("What is shown of the holder's work.");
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
      "End it at once. Otherwise the holder is asked first, and has the remaining TTL of its lease.",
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
    count("The call was cancelled while it waited; the grant still ends after this time."),
  ),
  ended: Type.Optional(Ended),
});

export const LockConfigureParams = record({
  name: Name,
  permits: Type.Optional(
    count("How many may hold at once; 0: as requests say.", 0, LIMITS.permitsMax),
  ),
  lockDelayMs: Type.Optional(
    count(
      "Lock delay: how long nothing is granted after a holder's lease expired; 0: none.",
      0,
      LIMITS.lockDelayMaxMs,
    ),
  ),
  maxHoldMs: Type.Optional(
    count("How long later grants may last; 0: as long as their leases.", 0, LIMITS.holdMaxMs),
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
      "Responds when a request that is queued already is granted: one made by a transaction, say.",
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
    description: "Says whether a lock is still held. For diagnosis: it does not fence.",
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
    description: "Sets the progress that people see beside a holder.",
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
      "Ends the grant of another client: asks first, unless forced. Records who did it, and why.",
    params: LockBreakParams,
    result: LockBreakResult,
    errors: ["NO_SUCH_GRANT", "AMBIGUOUS_GRANT", "STATE_FULL"],
  },
  "lock.configure": {
    description: "Changes the settings of a lock in use: permits, lock-delay, longest hold.",
    params: LockConfigureParams,
    result: LockConfigureResult,
    errors: ["RULE_MISMATCH", "STATE_FULL", "KEY_TOO_LARGE"],
  },
} as const;
