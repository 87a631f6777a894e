/** The shapes of grants, lock settings and lock requests in results. */
import * as shape from "../command/shape.js";

const grantPart = shape.record({ name: shape.text, key: shape.text });

export type GrantPart = shape.Of<typeof grantPart>;

/** A granted request. Times are cluster time unless they say `Wall`. */
export const grantView = shape.record({
  name: shape.text,
  key: shape.text,
  token: shape.count,
  lease: shape.text,
  ttlMs: shape.count,
  /** The state's revision when it was granted. */
  revision: shape.count,
  waitedMs: shape.count,
  /**
   * For a request for several names: one part for each, in their order. All have the same token.
   */
  parts: shape.optional(shape.list(grantPart)),
});

export type Grant = shape.Of<typeof grantView>;

/** A queue's settings, as shown. */
export const ruleView = shape.record({
  kind: shape.oneOf("lock", "semaphore"),
  /** Of a semaphore: how many may hold at once. */
  permits: shape.optional(shape.count),
  lockDelayMs: shape.optional(shape.count),
  maxHoldMs: shape.optional(shape.count),
});

export type RuleView = shape.Of<typeof ruleView>;

const askedView = shape.record({
  by: shape.text,
  why: shape.text,
  untilMs: shape.count,
  to: shape.optional(shape.text),
  /** The grant is broken at that time. */
  breaks: shape.optional(shape.flag),
});

export type AskedView = shape.Of<typeof askedView>;

/** A lock request, as shown to people. */
export const lockRequestView = shape.record({
  key: shape.text,
  token: shape.count,
  lease: shape.text,
  owner: shape.optional(shape.text),
  labels: shape.optional(shape.labels),
  actor: shape.optional(shape.text),
  value: shape.text,
  /** Cluster time since which it holds or, if not granted yet, waits. */
  sinceMs: shape.count,
  /** The same by the leader's wall clock, milliseconds since 1970. */
  sinceWallMs: shape.count,
  /** True: the lease belongs to this request and ends with it. */
  privateLease: shape.flag,
  /** Absent: exclusive. */
  mode: shape.optional(shape.oneOf("shared", "permit")),
  progress: shape.optional(shape.text),
  /** Cluster time when that last changed. */
  progressMs: shape.optional(shape.count),
  /** The holder was asked to release it. */
  asked: shape.optional(askedView),
  /**
   * Its lease has expired. During the lock delay it stays in the queue until this cluster time, so
   * that nothing else is granted before.
   */
  shutUntilMs: shape.optional(shape.count),
  /** Cluster time at which its grant ends, even if its lease lives on. */
  endsMs: shape.optional(shape.count),
});

export type LockRequestView = shape.Of<typeof lockRequestView>;
