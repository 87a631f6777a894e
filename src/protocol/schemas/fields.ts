/**
 * Fields shared by operations. A string marked `x-holdfast: "bytes"` is a byte string within a node
 * and text or bytes outside; one marked `"text"` is UTF-8 text outside. All others are plain ASCII.
 * `maxLength` counts bytes, since checks run on byte strings.
 */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";

const SAFE = Number.MAX_SAFE_INTEGER;

/** Unknown fields in parameters and results are errors. */
export const record = <P extends Type.TProperties>(
  properties: P,
  description?: string,
): Type.TObject<P> =>
  Type.Object(properties, {
    additionalProperties: false,
    ...(description === undefined ? {} : { description }),
  });

/** Text or bytes of up to `maxLength` bytes. */
export const bytes = (description: string, maxLength: number = LIMITS.keyBytes, minLength = 0) =>
  Type.String({ "x-holdfast": "bytes", minLength, maxLength, description });

export const text = (description: string, minLength = 0) =>
  Type.String({
    "x-holdfast": "text",
    ...(minLength > 0 ? { minLength } : {}),
    maxLength: LIMITS.textBytes,
    description,
  });

/** A remark for people, which may be longer than an owner or a label. */
export const remark = (description: string) =>
  Type.String({ "x-holdfast": "text", maxLength: LIMITS.remarkBytes, description });

export const count = (description: string, minimum = 0, maximum = SAFE) =>
  Type.Integer({ minimum, maximum, description });

export const flag = (description: string) => Type.Boolean({ description });

/** Of a range without an upper end. */
export const ToEnd = flag("With `key`, in place of `rangeEnd`: all keys from `key` on.");

export const Key = bytes("A key.", LIMITS.keyBytes, 1);
export const Prefix = bytes("Every key that begins with it; the empty one is all keys.");
export const Value = bytes("A value.", LIMITS.valueBytes);
export const Name = bytes("A lock's or election's name.", LIMITS.nameBytes, 1);
export const Lease = Type.String({
  pattern: "^(?:[1-9a-f][0-9a-f]{0,14}|[1-7][0-9a-f]{15})$",
  description: "A lease's id: lowercase hex without leading zeros, at most 63 bits.",
});
export const Revision = count("A revision of the keyspace.");
export const Token = count("A fencing token: the create revision of the grant's entry.", 1);
export const TtlMs = count("A lease's time to live.", LIMITS.ttlMinMs, LIMITS.ttlMaxMs);
export const LeaseTtlMs = count("A lease's time to live.", LIMITS.ttlMinMs, LIMITS.leaseTtlMaxMs);
export const RemainingMs = count("What is left of the lease's time, as the node knows it.");
export const WaitMs = count(
  "How long to wait: 0 (the default) does not wait, -1 waits without limit.",
  -1,
  LIMITS.waitMaxMs,
);
export const PollMs = count(
  "Splits a long wait: after this time the response is `waiting`; repeat the request under the same id.",
  LIMITS.pollMinMs,
  LIMITS.pollMaxMs,
);
export const Stamp = count(
  "Echoed in the response: the client's clock when it first sent the request.",
);
export const Owner = text("Shown to people; decides nothing.");
export const Actor = text("A logical thread within a lease.");
export const Labels = Type.Record(
  Type.String({ pattern: "^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$" }),
  text("A label."),
  {
    maxProperties: LIMITS.labels,
    additionalProperties: false,
    description: "For people, without any effect. Their names are 1 to 64 of A-Z a-z 0-9 . _ / -",
  },
);
export const Consistency = Type.Union(
  [Type.Literal("linearizable"), Type.Literal("serializable")],
  {
    description:
      "linearizable (the default): as new as any answer before; serializable: this node's own.",
  },
);

export const OnlyVisible = flag(
  "Leave out what the caller has no right to see. Otherwise such a list is refused.",
);
export const NextName = bytes("With `more`: pass this name as `after` to continue.");

/** Without a leader, reads show what the node had applied before. */
export const LastKnown = record(
  { sinceMs: count("For how long this node has known no leader.") },
  "Present when no leader is known: the last known state, which may have changed since.",
);

/** A grant by its key, or by name and token. */
export const GrantRef = Type.Union([record({ key: Key }), record({ name: Name, token: Token })]);
export const QueueName = text("The name of a work queue: 1 to 256 bytes.", 1);
export const ClaimToken = count(
  "The token of a claim: greater than that of each claim before it.",
  1,
);
/** The claim on an item. */
export const ClaimRef = record({ queue: QueueName, token: ClaimToken });
export const HeldBy = Type.Union(
  [record({ key: Key }), record({ name: Name, token: Token }), ClaimRef],
  {
    description:
      "The write happens only while this lock is held (`key`, or `name` and `token`), or while this " +
      "item of a work queue is claimed (`queue` and `token`).",
  },
);

export const END_REASONS = [
  "released",
  "expired",
  "revoked",
  "broken",
  "deleted",
  "overdue",
  "moved",
  "forgotten",
] as const;
export const EndReason = Type.Union(
  [
    Type.Literal("released"),
    Type.Literal("expired"),
    Type.Literal("revoked"),
    Type.Literal("broken"),
    Type.Literal("deleted"),
    Type.Literal("overdue"),
    Type.Literal("moved"),
    Type.Literal("forgotten"),
  ],
  { description: "Why a grant or lease ended; forgotten: too long ago to be remembered." },
);
export const Ended = record({ reason: EndReason }, "Present when it had ended before.");

export const KeyRecord = record(
  {
    key: Key,
    value: Value,
    createRevision: Revision,
    modRevision: Revision,
    version: count("How often it was written since it was created."),
    lease: Type.Optional(Lease),
  },
  "A key with its value and revisions.",
);
/** As {@link KeyRecord}; without a value where only keys were asked for. */
export const ListedRecord = record({
  key: Key,
  value: Type.Optional(Value),
  createRevision: Revision,
  modRevision: Revision,
  version: count("How often it was written since it was created."),
  lease: Type.Optional(Lease),
});

/** A client has asked the holder to release the lock. */
export const Asked = record(
  {
    by: Type.Optional(text("Who has asked.")),
    why: Type.Optional(remark("Why.")),
    graceMs: count("The time that it has left for that; 0: none."),
    toKey: Type.Optional(Key),
    breaks: Type.Optional(flag("The grant ends when that time is over.")),
  },
  "The holder was asked to release the lock.",
);

/** A lock's settings. */
export const Rule = record(
  {
    kind: Type.Union([Type.Literal("lock"), Type.Literal("semaphore")]),
    permits: Type.Optional(count("Of a semaphore: how many may hold it at once.", 1)),
    lockDelayMs: Type.Optional(
      count("The lock-delay: how long nobody gets the lock after a holder's lease has expired."),
    ),
    maxHoldMs: Type.Optional(count("How long a grant may last, even if its lease is renewed.")),
  },
  "The settings of a lock.",
);

export const Holder = record(
  {
    key: Key,
    token: Token,
    lease: Type.Optional(Lease),
    owner: Type.Optional(Owner),
    labels: Type.Optional(Labels),
    actor: Type.Optional(Actor),
    mode: Type.Optional(
      Type.Union([Type.Literal("shared"), Type.Literal("permit")], {
        description: "Absent: exclusive.",
      }),
    ),
    progress: Type.Optional(remark("The progress that its holder reports.")),
    progressMs: Type.Optional(count("How long ago the progress last changed.")),
    ttlMs: Type.Optional(LeaseTtlMs),
    remainingMs: Type.Optional(RemainingMs),
    aliveMs: Type.Optional(
      count(
        "How long ago its client last renewed the lease. Absent: unknown, since the leader is new " +
          "and has not heard of it yet, or since there is none.",
      ),
    ),
    asked: Type.Optional(Asked),
    endsInMs: Type.Optional(count("The time until its grant ends, even if its lease is renewed.")),
    shutForMs: Type.Optional(
      count("In lock-delay: its lease has expired, and nobody gets the lock for this time."),
    ),
    sinceMs: count("How long it has held the lock, or waited for it, in cluster time."),
  },
  "A holder of the lock, or a waiting request.",
);
