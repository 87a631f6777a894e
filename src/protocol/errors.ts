/**
 * The error table: every failure that a client can receive, declared once. HTTP statuses, the
 * client's error classes and docs/reference/errors.md follow from it; a test compares them. A
 * failed assertion stops the process and is not in this table; any other bug is `INTERNAL`.
 */

export interface ErrorDeclaration {
  /** The HTTP status of a response with this error. */
  readonly httpStatus: number;
  /** Whether repeating the same call may succeed. */
  readonly retryable: boolean;
  /** Whether the call certainly had no effect, or may have had one. */
  readonly outcome: "not-applied" | "unknown";
  /** What happened, for people. The message of a response adds details and what to do. */
  readonly message: string;
  /** The fields of `details`, for docs; "" if it is absent. */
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
    "The lock is held, and the request did not ask to wait. With `quietForMs` the cluster was " +
      "restored from a backup, and grants nothing yet.",
    "name, position, holders, quietForMs?",
  ),
  WAIT_TIMEOUT: refusedNow(
    409,
    "The lock was not granted within `waitMs`; the request has left the queue.",
    "position, holders",
  ),
  NOT_HELD: refused(
    409,
    "The lock is not held: the grant has ended, the request is still queued (`waiting`), or " +
      "it never existed (`never`).",
    "reason, currentToken?, by?, why?",
  ),
  ALREADY_IN_LINE: refused(
    409,
    "This lease and actor already hold this lock or wait for it; locks are not reentrant.",
    "key, mode",
  ),
  ONE_ENTRY_PER_LINE: refused(
    409,
    "A transaction may create only one lock request for each lock.",
    "name",
  ),
  RULE_MISMATCH: refused(
    409,
    "The lock has other settings: it is exclusive, or a semaphore with another number of " +
      "permits.",
    "name, rule",
  ),
  NO_UPGRADE: refused(
    409,
    "This lease and actor already hold this lock or wait for it in another mode; there is no " +
      "upgrade.",
    "key, mode",
  ),
  DEADLOCK: refusedNow(
    409,
    "Deadlock: the holders are themselves waiting, directly or indirectly, for this actor.",
    "members (each with lease, actor, owner?, key?, waitsFor?)",
  ),
  AMBIGUOUS_GRANT: refused(
    409,
    "Several readers share this token; name the grant by its key.",
    "name, token",
  ),
  NOT_IN_LINE: refused(
    409,
    "The lock request that is to be next does not wait for this lock.",
    "key, name?",
  ),
  NOT_MOVABLE: refused(
    409,
    "A request ahead of `toKey` cannot be requeued: it also waits for other locks, or is a " +
      "plain key.",
    "key",
  ),
  SLOT_TAKEN: refusedNow(
    409,
    "Another client has claimed this run and is working on it.",
    "job, slot, holders",
  ),
  SLOT_CLOSED: refused(
    409,
    "This run is over, or too old to be claimed.",
    "job, slot, outcome?, note?, floor?",
  ),
  SLOT_LATE: refused(
    409,
    "The run was scheduled for longer ago than `lateMs` allows.",
    "job, slot, lateMs",
  ),
  NOT_A_CLAIM: refused(409, "The grant is not the claim of a scheduled run.", "key"),
  // Work queues.
  NOT_CLAIMED: refused(
    409,
    "The claim has ended: another worker may have the item. Stop the work; its result does not count.",
    "name, token",
  ),
  QUEUE_FULL: refused(
    429,
    "The queue has as many items as it may have, or all queues together as many bytes.",
    "name, limit?, limitBytes?",
  ),
  NO_SUCH_ITEM: refused(404, "None of these items is there in that state.", "name"),
  SEQUENCE_MISMATCH: refused(
    409,
    "The next number is another one: a sequence is only set forward, and dropped by its next number.",
    "name, nextNumber",
  ),
  NO_SUCH_GRANT: refused(404, "No such grant ever existed.", "name?, token?, key?, reason?"),
  CANCELLED: refused(409, "The request was cancelled before the lock was granted."),
  LEASE_ENDED: refused(410, "The lease has ended.", "lease?, reason"),
  LEASE_EXISTS: refused(409, "A lease with this id already exists.", "lease"),
  NO_SUCH_LEASE: refused(
    404,
    "There is no such lease, or it ended too long ago to be remembered.",
    "lease",
  ),
  LEASE_FULL: refused(429, "The lease has as many keys as a lease may have.", "limit"),
  // The keyspace.
  NO_SUCH_KEY: refused(404, "There is no such key.", "key, revision"),
  CONDITION_FAILED: refused(
    412,
    "A condition of the request is not met; nothing was changed.",
    "current? (the record as it is), revision",
  ),
  ENTRY_PROTECTED: refused(
    409,
    "The key is a lock request: a put may change its value, but not its lease.",
    "key",
  ),
  RESERVED_NAME: refused(
    400,
    "Only `kv.append` can create a key whose last segment is 20 digits above the present revision.",
    "key",
  ),
  HISTORY_GONE: refused(
    410,
    "The requested revision is no longer in the history; `revision` is the present one.",
    "oldestRevision, revision",
  ),
  REVISION_IN_FUTURE: refused(400, "The requested revision does not exist yet.", "revision"),
  STATE_FULL: refused(
    429,
    "A limit of the replicated state is reached: its size (`limitBytes`), the number of " +
      "leases or of lock requests in the wait-for graph (`limit`), or the work of one log " +
      "entry: deadlock detection (`looks`), many keys (`work`). Deletes, releases and ends of " +
      "leases still work.",
    "limitBytes? or limit? or looks? or work?",
  ),
  TOO_MANY_KEYS: refused(
    400,
    "The command exceeds a limit: keys changed, keys scanned by a transaction, holders " +
      "addressed by one `lock.yield` (`holderCount`), or waiters overtaken by a release with " +
      "`toKey` (`ahead`).",
    "limit, holderCount?, ahead?",
  ),
  // Requests.
  REQUEST_EXPIRED: uncertain(
    409,
    false,
    "The response to this request is no longer stored: it was not executed now, and whether " +
      "it was before is unknown.",
    "low",
  ),
  REQUEST_ID_REUSED: refused(
    422,
    "The request id or Idempotency-Key was already used for a different request.",
  ),
  IDEMPOTENCY_FULL: uncertain(
    429,
    true,
    "The table of Idempotency-Keys is full. This copy of the request was not executed; an " +
      "earlier copy may have been.",
    "limit",
  ),
  REQUESTS_FULL: uncertain(
    429,
    true,
    "The deduplication table of clients is full. This copy of the request was not executed; " +
      "an earlier copy may have been.",
    "limit",
  ),
  // The cluster.
  UNAVAILABLE: refusedNow(
    503,
    "The node cannot serve the request: no leader is known, or none answered in time. With " +
      "`quietForMs` the cluster was restored from a backup, and grants nothing yet.",
    "leader?, quietForMs?, isStarting?",
  ),
  NO_QUORUM: refusedNow(503, "The node is the leader, but has lost contact with a majority."),
  OVERLOADED: refusedNow(503, "Too much work is waiting on the node.", "limit?"),
  SHUTTING_DOWN: refusedNow(503, "The node is shutting down."),
  NO_SUCH_MEMBER: refused(404, "The cluster has no member with this id or name.", "member"),
  MEMBER_EXISTS: refused(
    409,
    "A member already has this name or one of these peer URLs.",
    "member, name",
  ),
  MEMBERS_FULL: refused(429, "The cluster has the maximum number of members.", "limit"),
  NOT_A_LEARNER: refused(409, "The member is already a voter.", "member"),
  LEARNER_BEHIND: refusedNow(
    409,
    "The learner has not been started, or has not caught up with the log.",
    "member",
  ),
  CHANGE_PENDING: refusedNow(
    409,
    "Another membership change is in progress; there is one at a time.",
  ),
  WOULD_LOSE_QUORUM: refusedNow(
    409,
    "Too few of the voters after the change can be reached now.",
    "member",
  ),
  LAST_VOTER: refused(409, "The change would leave no voter.", "member"),
  NOT_A_VOTER: refused(409, "Only a voter can become the leader.", "member"),
  NOT_TAKEN_OVER: refusedNow(
    503,
    "No other node became the leader within an election timeout.",
    "member?",
  ),
  OUTCOME_UNKNOWN: uncertain(
    504,
    false,
    "The request was sent on and its response was lost: it may or may not have taken effect.",
  ),
  INTERNAL: uncertain(500, false, "A bug in the node; its log has more under the request id."),
  // The call itself.
  INVALID_PARAMETER: refused(
    400,
    "A parameter is missing, has the wrong type or is out of range.",
    "parameter",
  ),
  UNKNOWN_FIELD: refused(
    400,
    "The request has a field that the operation does not know.",
    "field, didYouMean?",
  ),
  UNKNOWN_OPERATION: refused(404, "There is no such operation.", "operation, didYouMean?"),
  NOT_FOUND: refused(404, "There is nothing at this path."),
  METHOD_NOT_ALLOWED: refused(405, "The path does not support this method.", "allow"),
  INVALID_REQUEST: refused(
    400,
    "The node cannot read the request: broken HTTP, or an encoding or upgrade that it does " +
      "not support.",
  ),
  INVALID_JSON: refused(400, "The body is not JSON."),
  INVALID_FRAME: refused(
    400,
    "A frame, or a message in it, cannot be decoded; the connection is closed.",
  ),
  KEY_TOO_LARGE: refused(413, "The key, prefix or name is too long.", "limitBytes"),
  VALUE_TOO_LARGE: refused(413, "The value is too large.", "limitBytes"),
  BODY_TOO_LARGE: refused(413, "The body is too large.", "limitBytes"),
  FRAME_TOO_LARGE: refused(413, "The frame is too large.", "limitBytes"),
  RESULT_TOO_LARGE: refused(
    413,
    "The response would not fit into a frame, or needs a scan of too many keys.",
    "limitBytes? or limit?",
  ),
  TOO_MANY_REQUESTS: refusedNow(
    429,
    "The connection has too many requests in flight, too many leases, or too many bytes of " +
      "unread responses.",
    "limit? or limitBytes?",
  ),
  TOO_MANY_CONNECTIONS: refusedNow(429, "The node has the maximum number of connections.", "limit"),
  TOO_MANY_WATCHES: refused(
    429,
    "The connection or the node has the maximum number of watches.",
    "limit",
  ),
  SLOW_READER: uncertain(
    429,
    true,
    "The client reads too slowly: its unsent data passed the limit, and the connection is " +
      "closed.",
    "limitBytes",
  ),
  HEADERS_TOO_LARGE: refused(431, "The request line and headers are too long.", "limitBytes"),
  REQUEST_TIMEOUT: refusedNow(400, "The request did not arrive in time; the connection is closed."),
  FORBIDDEN_ORIGIN: refused(
    403,
    "Pages of this origin may not use the node; see --allowed-origins.",
    "origin",
  ),
  TLS_REQUIRED: refused(400, "The port speaks TLS only: use https:// or wss://."),
  NOT_AUTHENTICATED: refused(
    401,
    "The client has not proved who it is: by a token, a password, or a valid certificate.",
    "reason",
  ),
  PERMISSION_DENIED: refused(
    403,
    "The user has no right to do this.",
    "user, verb? (the missing right) or role?, key? or prefix? or rangeEnd? or name? or lease?",
  ),
  TOO_MANY_LOGINS: refusedNow(
    429,
    "After wrong passwords the next one is checked only after a pause, or too many wait for it.",
    "retryAfterMs",
  ),
  NO_ADMIN: refused(
    409,
    "No user would have the role `root`, so nobody could change rights any more.",
  ),
  USER_EXISTS: refused(409, "There is a user of this name already.", "user"),
  ROLE_EXISTS: refused(409, "There is a role of this name already.", "role"),
  NO_SUCH_USER: refused(404, "There is no user of this name.", "user"),
  NO_SUCH_ROLE: refused(404, "There is no role of this name.", "role"),
  FORBIDDEN_HOST: refused(
    403,
    "The node does not know the host name in the Host header; see --allowed-hosts.",
    "host",
  ),
} as const satisfies Record<string, ErrorDeclaration>;

export type ErrorCode = keyof typeof ERRORS;

/** True for the codes of this table: an unknown one comes from a newer node. */
export function isErrorCode(value: string): value is ErrorCode {
  return Object.hasOwn(ERRORS, value);
}

/** An error in a response: over HTTP within `{"error": …}`, over WebSocket within `{id, error}`. */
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

/** Whether it says that a node cannot serve at the moment. A client repeats such a request. */
export const isTransient = (code: string): boolean => TRANSIENT.has(code);
