/**
 * Fields that several operations share. A string marked `x-holdfast: "bytes"` is a byte string
 * within a node, and is text or bytes on the wire. A string marked `"text"` is UTF-8 text on the
 * wire. All other strings are plain ASCII. `maxLength` counts bytes rather than characters, because
 * strings are converted to byte strings before they are validated.
 */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";

const SAFE = Number.MAX_SAFE_INTEGER;

/** Creates an object schema that rejects unknown fields, in both parameters and results. */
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

/** Human-readable text, which may be longer than an owner or a label. */
export const remark = (description: string) =>
  Type.String({ "x-holdfast": "text", maxLength: LIMITS.remarkBytes, description });

/**
 * How a namespace changes a string:
 * - `name`: a key or a name, which must not be empty.
 * - `bound`: a cursor or the end of a range, which may be empty.
 * - `prefix`: selects names. If it is absent, and `key` is too, it selects the whole namespace.
 * - `directory`: the prefix of sequenced keys, whose trailing slashes are ignored.
 * - `subject`: a name, unless the `kind` beside it is the cluster or a member.
 * - `requested`: a lock's name. It is empty for a lock outside the namespace.
 * - `command`: a suggested command line.
 * - `prose`: sentences that may contain names and command lines.
 * - `plain`: never changed, although fields with this name are names elsewhere.
 */
export type NameRole =
  | ("name" | "bound" | "prefix" | "directory" | "subject" | "requested")
  | ("command" | "prose" | "plain");

/** Marks a newly created schema of a string with its role in a namespace. */
export const marked = (role: NameRole, schema: Type.TString): Type.TString =>
  Object.assign(schema, { "x-name": role });

export const prose = (description: string) => marked("prose", remark(description));

export const count = (description: string, minimum = 0, maximum = SAFE) =>
  Type.Integer({ minimum, maximum, description });

export const flag = (description: string) => Type.Boolean({ description });

/** Marks a range without an upper bound. */
export const ToEnd = flag("Selects all keys from `key` onwards. Use instead of `rangeEnd`.");

export const Key = marked("name", bytes("A key.", LIMITS.keyBytes, 1));
export const Prefix = marked(
  "prefix",
  bytes("Selects all keys that begin with this prefix. The empty prefix selects all keys."),
);
export const RangeEnd = marked(
  "bound",
  bytes("The exclusive end of the range that starts at `key`."),
);
export const AfterName = marked("bound", bytes("Start after this name. Used for pagination."));
export const AfterLease = marked(
  "plain",
  bytes("Start after this lease. Used for pagination.", 16),
);
export const Value = bytes("A value.", LIMITS.valueBytes);
export const Name = marked("name", bytes("A lock's or election's name.", LIMITS.nameBytes, 1));
export const Lease = Type.String({
  pattern: "^(?:[1-9a-f][0-9a-f]{0,14}|[1-7][0-9a-f]{15})$",
  description: "A lease's id: lowercase hex without leading zeros, at most 63 bits.",
});
export const Revision = count("A revision of the keyspace.");
export const Token = count("A fencing token: the create revision of the grant's entry.", 1);
export const TtlMs = count("A lease's time to live.", LIMITS.ttlMinMs, LIMITS.ttlMaxMs);
export const LeaseTtlMs = count("A lease's time to live.", LIMITS.ttlMinMs, LIMITS.leaseTtlMaxMs);
export const RemainingMs = count("The remaining TTL of the lease, as known to this node.");
export const WaitMs = count(
  "How long to wait: 0 (the default) does not wait, -1 waits without limit.",
  -1,
  LIMITS.waitMaxMs,
);
export const PollMs = count(
  "Splits a long wait into polls. After this time the response is `waiting`; resend the request with the same id.",
  LIMITS.pollMinMs,
  LIMITS.pollMaxMs,
);
export const Stamp = count(
  "Echoed in the response: the client's clock when it first sent the request.",
);
export const Owner = text("A human-readable name for the client. It is informational only.");
export const Actor = text("A logical thread within a lease.");
export const Labels = Type.Record(
  Type.String({ pattern: "^[A-Za-z0-9][A-Za-z0-9._/-]{0,63}$" }),
  text("A label."),
  {
    maxProperties: LIMITS.labels,
    additionalProperties: false,
    description:
      "Informational labels. A label name has 1 to 64 characters from A-Z a-z 0-9 . _ / -",
  },
);
export const Consistency = Type.Union(
  [Type.Literal("linearizable"), Type.Literal("serializable")],
  {
    description:
      "A `linearizable` read (the default) reflects every write that completed before it. A `serializable` read uses this node's local state, which may be stale.",
  },
);

export const OnlyVisible = flag(
  "Omit the entries that the caller does not have permission to see. This is the default without `prefix`. Otherwise the caller needs a permission for the whole prefix.",
);
export const NextName = marked(
  "bound",
  bytes("If `more` is true, pass this name as `after` to get the next page."),
);

/** Without a leader, reads return the state that the node last applied. */
export const LastKnown = record(
  { sinceMs: count("How long this node has been without a leader.") },
  "Present if no leader is known. The result is then the last known state, which may be stale.",
);

/** Identifies a grant, either by its key or by lock name and token. */
export const GrantRef = Type.Union([record({ key: Key }), record({ name: Name, token: Token })]);
export const QueueName = marked("name", text("The name of a work queue: 1 to 256 bytes.", 1));
export const ClaimToken = count("The token of a claim. Each later claim has a higher token.", 1);
/** Identifies the claim on a queue item. */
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
  {
    description:
      "Why a grant or lease ended. `forgotten` means that it ended too long ago for the reason to be known.",
  },
);
export const Ended = record(
  { reason: EndReason },
  "Present if the grant or lease had already ended.",
);

export const KeyRecord = record(
  {
    key: Key,
    value: Value,
    createRevision: Revision,
    modRevision: Revision,
    version: count("The number of writes to the key since it was created."),
    lease: Type.Optional(Lease),
  },
  "A key with its value and revisions.",
);
/** Like {@link KeyRecord}, but the value is absent if the request asked for keys only. */
export const ListedRecord = record({
  key: Key,
  value: Type.Optional(Value),
  createRevision: Revision,
  modRevision: Revision,
  version: count("The number of writes to the key since it was created."),
  lease: Type.Optional(Lease),
  lock: Type.Optional(
    marked("requested", bytes("With `markLocks`, the name of the lock that this key requests.")),
  ),
  directory: Type.Optional(flag("With `markLocks`, set if the key was put with `directory`.")),
});

/** A client has asked the holder to release the lock. */
const deadline = {
  reason: Type.Union([Type.Literal("overdue"), Type.Literal("broken"), Type.Literal("denied")], {
    description:
      "`overdue` stands for `maxHoldMs` or `maxRunMs`, `broken` for a break, and `denied` for a revoked permission.",
  }),
  by: Type.Optional(text("Who set the deadline.")),
  why: Type.Optional(remark("Why.")),
};
export const Deadline = record(
  {
    ...deadline,
    inMs: count("The approximate time until the deadline. It may be too long."),
    afterRequestMs: count("The deadline is at least this long after the request was first sent."),
    stamp: Type.Optional(count("A `stamp` that the client has sent on this connection.")),
    afterStampMs: Type.Optional(count("The deadline is at least this long after `stamp`.")),
  },
  "Present if the cluster will end the grant or claim even if its lease is renewed.",
);
export const Deadlines = Type.Array(
  record({
    ...deadline,
    key: Type.Optional(Key),
    token: Type.Optional(count("The token of a claim on a queue item. A grant has `key` instead.")),
    inMs: count("The deadline is at least this long after the keep-alive was first sent."),
  }),
  { description: "The grants and claims that the cluster will end even if the lease is renewed." },
);

export const Asked = record(
  {
    by: Type.Optional(text("Who asked for the release.")),
    why: Type.Optional(remark("Why.")),
    graceMs: count("The time that the holder has left to release the lock, or 0 if there is none."),
    toKey: Type.Optional(Key),
    breaks: Type.Optional(flag("Whether the grant is broken when the grace period expires.")),
    stop: Type.Optional(flag("Whether the grant is the claim on a run that is being stopped.")),
  },
  "The holder was asked to release the lock.",
);

/** A lock's settings. */
export const Rule = record(
  {
    kind: Type.Union([Type.Literal("lock"), Type.Literal("semaphore")]),
    permits: Type.Optional(count("For a semaphore, the maximum number of concurrent holders.", 1)),
    lockDelayMs: Type.Optional(
      count(
        "The lock-delay: how long the lock stays unavailable after a holder's lease has expired.",
      ),
    ),
    maxHoldMs: Type.Optional(count("How long a grant may last, even if its lease is renewed.")),
  },
  "The settings of a lock.",
);

export const CannotBeNotified = flag(
  "True if the holder uses etcd's API. It is not told about a yield request or a break, and keeps working until its process is stopped.",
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
        description: "If absent, the mode is exclusive.",
      }),
    ),
    progress: Type.Optional(remark("The progress that the holder reports.")),
    progressMs: Type.Optional(count("How long ago the progress last changed.")),
    ttlMs: Type.Optional(LeaseTtlMs),
    remainingMs: Type.Optional(RemainingMs),
    aliveMs: Type.Optional(
      count(
        "How long ago the client last renewed the lease. Absent for a lengthened lease, if the leader is unavailable or has not received a keep-alive yet, or if too many listings are waiting for its reply.",
      ),
    ),
    asked: Type.Optional(Asked),
    cannotBeNotified: Type.Optional(CannotBeNotified),
    endsInMs: Type.Optional(count("The time until the grant ends, even if its lease is renewed.")),
    shutForMs: Type.Optional(
      count(
        "The remaining lock-delay. The holder's lease has expired, and the lock stays unavailable for this long.",
      ),
    ),
    sinceMs: count("How long the request has held the lock or waited for it, in cluster time."),
  },
  "A holder of the lock, or a waiting request.",
);
