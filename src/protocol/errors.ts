/**
 * The error table, which declares every failure that a client can receive. HTTP statuses, the
 * client's error classes and docs/reference/errors.md are derived from this table, and a test
 * checks that they match the table. A failed assertion stops the process and is not in this table.
 * Any other bug is reported as `INTERNAL`.
 */

export interface ErrorDeclaration {
  /** The HTTP status of a response with this error. */
  readonly httpStatus: number;
  /** Whether retrying the same call may succeed. */
  readonly retryable: boolean;
  /** Whether the call certainly had no effect, or may have had one. */
  readonly outcome: "not-applied" | "unknown";
  /** A human-readable description. The message in a response adds details and a remedy. */
  readonly message: string;
  /** The fields of `details`, for the documentation. Empty if the error has no details. */
  readonly details: string;
}

type Outcome = ErrorDeclaration["outcome"];

function declare(
  httpStatus: number,
  retryable: boolean,
  outcome: Outcome,
  [message, details = ""]: Texts,
): ErrorDeclaration {
  return { httpStatus, retryable, outcome, message, details };
}

type Texts = readonly [message: string, details?: string];

/** The call had no effect, and would fail again. */
const refused = (httpStatus: number, ...texts: Texts) =>
  declare(httpStatus, false, "not-applied", texts);
/** The call had no effect, and may succeed later. */
const refusedNow = (httpStatus: number, ...texts: Texts) =>
  declare(httpStatus, true, "not-applied", texts);
/** The call may have had an effect. */
const uncertain = (httpStatus: number, retryable: boolean, ...texts: Texts) =>
  declare(httpStatus, retryable, "unknown", texts);

export const ERRORS = {
  // Locks, elections and leases.
  LOCK_HELD: refusedNow(
    409,
    "The lock is held or has waiters, and the request did not ask to wait. If `quietForMs` is " +
      "set, the cluster was restored from a backup and is not granting locks yet.",
    "name, position, holders, quietForMs?",
  ),
  WAIT_TIMEOUT: refusedNow(
    409,
    "The lock was not granted within `waitMs`, and the request was removed from the queue.",
    "position, holders",
  ),
  NOT_HELD: refused(
    409,
    "The specified request does not hold the lock. The grant or the wait has ended, the request " +
      "is still queued (reason `waiting`), or the request never existed (reason `never`).",
    "reason, currentToken?, by?, why?",
  ),
  ALREADY_IN_LINE: refused(
    409,
    "The same lease and actor already hold this lock or are waiting for it. Locks are not " +
      "reentrant.",
    "key, mode",
  ),
  ONE_ENTRY_PER_LINE: refused(
    409,
    "A transaction can create only one request for each lock.",
    "name",
  ),
  RULE_MISMATCH: refused(
    409,
    "The request does not match the lock's settings. The lock is exclusive, or it is a " +
      "semaphore with a different number of permits.",
    "name, rule",
  ),
  NO_UPGRADE: refused(
    409,
    "The same lease and actor already hold or are waiting for this lock in another mode. A " +
      "lock cannot be upgraded or downgraded.",
    "key, mode",
  ),
  DEADLOCK: refusedNow(
    409,
    "Waiting would cause a deadlock, because the lock's holders or earlier waiters are " +
      "directly or indirectly waiting for this actor.",
    "members (each with lease, actor, owner?, key?, waitsFor?)",
  ),
  AMBIGUOUS_GRANT: refused(
    409,
    "Several readers share this token, so the token does not identify a single grant.",
    "name, token",
  ),
  NOT_IN_LINE: refused(
    409,
    "The request chosen as the next holder is not waiting for this lock.",
    "key, name?",
  ),
  NOT_MOVABLE: refused(
    409,
    "A request ahead of `toKey` cannot be requeued, because it is also waiting for other " +
      "locks or is an ordinary key.",
    "key",
  ),
  SLOT_TAKEN: refusedNow(
    409,
    "Another client has claimed this run and is working on it.",
    "job, slot, holders",
  ),
  NO_RUN_DUE: refusedNow(409, "No run of the job became available within `waitMs`.", "job"),
  NO_SUCH_JOB: refused(404, "The job has no definition.", "job"),
  SLOT_CLOSED: refused(
    409,
    "This run has already finished, is too old to be claimed, or is paused or skipped by its job.",
    "job, slot, outcome?, note?, floor?",
  ),
  SLOT_LATE: refused(
    409,
    "The run's scheduled time is more than `lateMs` in the past.",
    "job, slot, lateMs",
  ),
  NOT_A_CLAIM: refused(
    409,
    "The grant is an ordinary lock, not a claim on a scheduled run.",
    "key",
  ),
  // Partition sets.
  COUNT_MISMATCH: refused(
    409,
    "The partition set has a different number of partitions. The count can change only while the " +
      "set has no workers and none of its partitions is held.",
    "name, count, requested, workers",
  ),
  SET_IN_USE: refused(
    409,
    "The partition set has workers, or one of its partitions is held.",
    "name, workers",
  ),
  NO_SUCH_SET: refused(404, "The partition set does not exist.", "name"),
  // Namespaces.
  NAMESPACE_IN_USE: refused(
    409,
    "The namespace has held locks, running jobs, claimed items or workers of partition sets.",
    "locks, runs, claims, workers",
  ),
  // Work queues.
  NOT_CLAIMED: refused(
    409,
    "The claim has ended, and another worker may now have the item. Stop working on the item; " +
      "the result will not be accepted.",
    "name, token",
  ),
  QUEUE_FULL: refused(
    429,
    "The queue or a tenant has reached its item limit, the queue has too many tenants, or all queues together have reached their size limit.",
    "name, tenant?, limit?, of?, limitBytes?, budget?",
  ),
  NO_SUCH_ITEM: refused(404, "None of the specified items exists in the required state.", "name"),
  SEQUENCE_MISMATCH: refused(
    409,
    "The number conflicts with the sequence's next number. A sequence cannot be moved back " +
      "past a number that it has issued, and deleting it requires its exact next number.",
    "name, nextNumber, lowestNumber?",
  ),
  NO_SUCH_GRANT: refused(
    404,
    "The specified grant never existed. The request is unknown, or has not been granted.",
    "name?, token?, key?, reason?",
  ),
  CANCELLED: refused(409, "The request was cancelled while it was waiting."),
  LEASE_ENDED: refused(
    410,
    "The lease has expired or was revoked, or it was a private lease that ended with its key, " +
      "lock request or claim. In a transaction, an earlier step may be about to end the lease. " +
      "If `isRestored` is set, the lease is from before a restore and cannot be renewed.",
    "lease?, reason, isRestored?",
  ),
  LEASE_EXISTS: refused(409, "A lease with this ID already exists.", "lease"),
  NO_SUCH_LEASE: refused(
    404,
    "The lease does not exist, or it ended so long ago that the cluster has no record of it.",
    "lease",
  ),
  LEASE_FULL: refused(
    429,
    "The lease has reached the maximum number of attached keys, of claimed queue items, or of " +
      "joined partition sets.",
    "limit, of?",
  ),
  // The keyspace.
  NO_SUCH_KEY: refused(404, "The key does not exist.", "key, revision"),
  CONDITION_FAILED: refused(
    412,
    "A condition of the request was not met, so nothing was changed.",
    "current? (the current record), revision",
  ),
  ENTRY_PROTECTED: refused(
    409,
    "The key is a lock request. A put can change its value, but not its lease.",
    "key",
  ),
  RESERVED_NAME: refused(
    400,
    "The key's last segment is a 20-digit number greater than the revision that this write " +
      "would create. Such keys are reserved for `kv.append` and for lock requests.",
    "key",
  ),
  HISTORY_GONE: refused(
    410,
    "The requested revision has been compacted from the history. `revision` is the current " +
      "revision.",
    "oldestRevision, revision",
  ),
  REVISION_IN_FUTURE: refused(400, "The requested revision does not exist yet.", "revision"),
  STATE_FULL: refused(
    429,
    "The replicated state has reached a limit on its size (`limitBytes`, with `jobs` or " +
      "`sequenceKeys` if only their share is full), on the number of " +
      "leases, jobs, users, roles, permissions, tokens or requests in the wait-for graph " +
      "(`limit`), on the number of partition sets, partitions or workers of a set (`limit` and " +
      "`of`), on the number of `mutes` or `expectations`, or on the work in one log entry " +
      "(`looks` for deadlock detection, `work` for keys and items). The limit on size does not " +
      "block deletes, lock releases or lease revocations. `budget` names the budget, if it is " +
      "one that all programs share.",
    "budget?, limitBytes?, jobs?, sequenceKeys? or limit?, of? or mutes? or expectations? or looks? or work?",
  ),
  TOO_MANY_KEYS: refused(
    400,
    "The command exceeds the limit on keys changed, keys scanned by a transaction, holders " +
      "addressed by one `lock.yield` (`holderCount`), or waiters overtaken by a release with " +
      "`toKey` (`ahead`).",
    "limit, holderCount?, ahead?",
  ),
  // Requests.
  REQUEST_EXPIRED: uncertain(
    409,
    false,
    "The response to this request is no longer stored. This attempt was not executed, but an " +
      "earlier attempt may have been.",
    "low",
  ),
  REQUEST_ID_REUSED: refused(
    422,
    "The request ID or Idempotency-Key was already used for a different request.",
  ),
  IDEMPOTENCY_FULL: uncertain(
    429,
    true,
    "The table of Idempotency-Keys is full. This attempt was not executed, but an earlier " +
      "attempt may have been.",
    "limit, budget?",
  ),
  REQUESTS_FULL: uncertain(
    429,
    true,
    "The deduplication table is full. This attempt was not executed, but an earlier attempt " +
      "may have been.",
    "limit, budget?",
  ),
  // The cluster.
  UNAVAILABLE: refusedNow(
    503,
    "The node cannot serve the request now. For example, the node is starting, there is no " +
      "leader, the leader or the requested `member` did not respond in time, or the operation " +
      "needs a log format that a new cluster may be about to choose. If `quietForMs` is set, " +
      "the cluster was restored and is not granting locks or issuing numbers yet. If `isHeld` " +
      "is set, the sequence or queue `name` waits until sequences are set after a restore.",
    "leader?, member?, quietForMs?, isStarting?, isLoading?, name?, isHeld?",
  ),
  NO_QUORUM: refusedNow(
    503,
    "The node is the leader, but has lost contact with a majority. If `isLoading` is set, the " +
      "node is loading the leader's snapshot, and has rejected a write on a WebSocket.",
    "isStarting?, isLoading?",
  ),
  OVERLOADED: refusedNow(503, "The node is overloaded.", "limit?"),
  SHUTTING_DOWN: refusedNow(503, "The node is shutting down."),
  NO_SUCH_MEMBER: refused(404, "The cluster has no member with this ID or name.", "member"),
  MEMBER_EXISTS: refused(
    409,
    "A member already uses this name or one of these peer URLs.",
    "member, name",
  ),
  MEMBERS_FULL: refused(429, "The cluster has reached the maximum number of members.", "limit"),
  MEMBERS_NOT_UPGRADED: refused(
    409,
    "The upgrade cannot be finalized, because members are unreachable or run an older release.",
    "tooOld, unreachable",
  ),
  NOT_A_LEARNER: refused(409, "The member is already a voter.", "member"),
  LEARNER_BEHIND: refusedNow(
    409,
    "The learner has not been started, or has not caught up with the log.",
    "member",
  ),
  CHANGE_PENDING: refusedNow(409, "Another membership change is in progress."),
  WOULD_LOSE_QUORUM: refusedNow(
    409,
    "The change would leave too few reachable voters for a quorum.",
    "member",
  ),
  LAST_VOTER: refused(409, "The change would leave the cluster without a voter.", "member"),
  NOT_A_VOTER: refused(409, "Only a voter can become the leader.", "member"),
  NOT_TAKEN_OVER: refusedNow(
    503,
    "No other voter can be reached, or the leadership transfer did not complete within an " +
      "election timeout or before the leader stopped.",
    "member?",
  ),
  OUTCOME_UNKNOWN: uncertain(
    504,
    false,
    "The node could not determine the result of the request, for example because the leader " +
      "changed or the node is stopping. The request may or may not have taken effect.",
  ),
  INTERNAL: uncertain(
    500,
    false,
    "The node encountered an internal error. Search its log for the request ID.",
  ),
  // The call itself.
  INVALID_PARAMETER: refused(
    400,
    "A parameter is missing, has the wrong type, or is out of range.",
    "parameter",
  ),
  UNKNOWN_FIELD: refused(
    400,
    "The request contains a field that the operation does not support.",
    "field, didYouMean?",
  ),
  UNKNOWN_OPERATION: refused(404, "The operation does not exist.", "operation, didYouMean?"),
  NOT_FOUND: refused(404, "The path does not exist."),
  METHOD_NOT_ALLOWED: refused(405, "The path does not support this method.", "allow"),
  INVALID_REQUEST: refused(
    400,
    "The request is not valid HTTP, or the node does not support its form. Examples are an " +
      "unsupported encoding, `Expect` header or protocol upgrade, a body in a GET request, and a " +
      "body in too many chunks.",
  ),
  INVALID_JSON: refused(400, "The request body is not a valid JSON object in UTF-8."),
  INVALID_FRAME: refused(
    400,
    "A frame or one of its messages could not be decoded, so the node closed the connection.",
  ),
  KEY_TOO_LARGE: refused(413, "The key, prefix or name is too long.", "limitBytes, parameter?"),
  VALUE_TOO_LARGE: refused(413, "The value is too large.", "limitBytes, parameter?"),
  BODY_TOO_LARGE: refused(413, "The request body is too large.", "limitBytes"),
  FRAME_TOO_LARGE: refused(413, "The frame is too large.", "limitBytes"),
  RESULT_TOO_LARGE: refused(
    413,
    "The response would not fit in a frame, or would require scanning too many keys.",
    "limitBytes? or limit?",
  ),
  TOO_MANY_REQUESTS: refusedNow(
    429,
    "The connection has too many requests in flight, too many leases, or too many bytes of " +
      "unread responses.",
    "limit? or limitBytes?",
  ),
  TOO_MANY_CONNECTIONS: refusedNow(429, "The node has reached its connection limit.", "limit"),
  TOO_MANY_WATCHES: refused(
    429,
    "The connection or the node has reached its limit on watches.",
    "limit",
  ),
  SLOW_READER: uncertain(
    429,
    true,
    "The node closed the connection, because its unsent data exceeded the limit or the client " +
      "read nothing for 60 s while the connection was paused.",
  ),
  HEADERS_TOO_LARGE: refused(431, "The request line and headers are too long.", "limitBytes"),
  REQUEST_TIMEOUT: refusedNow(
    400,
    "The complete request, or the `hello` of a WebSocket, did not arrive in time, so the node " +
      "closed the connection.",
  ),
  FORBIDDEN_ORIGIN: refused(
    403,
    "Web pages from this origin are not allowed to use the node; see --allowed-origins.",
    "origin",
  ),
  TLS_REQUIRED: refused(400, "This port accepts only TLS connections; use https:// or wss://."),
  SEPARATE_CLUSTERS: refused(
    409,
    "The client's endpoints belong to separate clusters, so the client did not send the write.",
  ),
  NOT_AUTHENTICATED: refused(
    401,
    "The client did not present a valid token, password or certificate.",
    "reason",
  ),
  PERMISSION_DENIED: refused(
    403,
    "The user does not have permission for this operation.",
    "user, verb? (the missing permission) or role?, key? (with rangeEnd? or toEnd? for a range) " +
      "or prefix? or name? or lease?",
  ),
  TOO_MANY_LOGINS: refusedNow(
    429,
    "Logins are being throttled after a wrong password, or too many passwords are waiting to " +
      "be checked.",
    "retryAfterMs",
  ),
  NO_ADMIN: refused(
    409,
    "The change would leave no user with the `root` role, so nobody could manage permissions.",
  ),
  MEMBERS_UNREACHABLE: refused(
    409,
    "Access control was not enabled, because members are unreachable or lag behind.",
    "members",
  ),
  ENABLED_UNCONFIRMED: uncertain(
    409,
    false,
    "Access control is enabled, but members have not confirmed that.",
    "members",
  ),
  USER_EXISTS: refused(409, "A user with this name already exists.", "user"),
  ROLE_EXISTS: refused(409, "A role with this name already exists.", "role"),
  NO_SUCH_USER: refused(404, "The user does not exist.", "user"),
  NO_SUCH_ROLE: refused(404, "The role does not exist.", "role"),
  FORBIDDEN_HOST: refused(
    403,
    "The node does not recognize the host name in the Host header; see --allowed-hosts.",
    "host",
  ),
} as const satisfies Record<string, ErrorDeclaration>;

export type ErrorCode = keyof typeof ERRORS;

/** Returns true for the codes in this table. A newer node may send other codes. */
export function isErrorCode(value: string): value is ErrorCode {
  return Object.hasOwn(ERRORS, value);
}

/** An error in a response. HTTP wraps it in `{"error": …}`, and WebSocket in `{id, error}`. */
export interface WireError {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retryable: boolean;
  readonly outcome: Outcome;
  /** Identifies the call in the node's log. */
  readonly requestId?: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

const TRANSIENT: ReadonlySet<string> = new Set<ErrorCode>([
  "UNAVAILABLE",
  "NO_QUORUM",
  "OVERLOADED",
  "SHUTTING_DOWN",
  "TOO_MANY_REQUESTS",
  "TOO_MANY_CONNECTIONS",
  "REQUESTS_FULL",
  "IDEMPOTENCY_FULL",
]);

/**
 * Whether the code means that the node is temporarily unable to serve. Clients retry such errors.
 */
export const isTransient = (code: string): boolean => TRANSIENT.has(code);
