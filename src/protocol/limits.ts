/**
 * The limits that apply to clients. Every endpoint enforces them, and the `welcome` message and the
 * documentation list them. A node's own limits, such as the number of connections and the state
 * size, are configuration and not part of the protocol.
 */
export const LIMITS = {
  /** The maximum length of a key or prefix. */
  keyBytes: 4096,
  /**
   * The maximum length of a lock name or append prefix. The limit leaves room in the key for `/`
   * and 20 digits.
   */
  nameBytes: 4064,
  valueBytes: 1_572_864,
  /** The maximum length of `owner`, `actor` and a label's value, in UTF-8 bytes. */
  textBytes: 256,
  /** The maximum length of `progress`, `why` and `note`, in UTF-8 bytes. */
  remarkBytes: 1024,
  /** The maximum length of the stored command and output of an attempt, in UTF-8 bytes. */
  commandBytes: 4096,
  outputBytes: 16_384,
  labelNameBytes: 64,
  labels: 16,
  /** The maximum size of an HTTP body, or of a WebSocket frame from a client. */
  bodyBytes: 2_097_152,
  frameBytes: 4_194_304,
  messagesPerFrame: 10_000,
  /** The maximum number of requests in progress on one connection, including watches. */
  outstandingRequests: 10_000,
  watchesPerConnection: 10_000,
  /** The maximum number of leases in one hello or keep-alive. */
  leasesPerMessage: 10_000,
  ttlMinMs: 1000,
  /** The maximum TTL of a grant's private lease. Explicitly granted leases use `leaseTtlMaxMs`. */
  ttlMaxMs: 86_400_000,
  leaseTtlMaxMs: 9_000_000_000_000,
  /** The maximum number of names in one acquire. `permitsMax` limits the permits of a semaphore. */
  namesPerAcquire: 64,
  permitsMax: 1_000_000,
  lockDelayMaxMs: 86_400_000,
  /** The maximum `maxHoldMs`, which is one year. */
  holdMaxMs: 31_622_400_000,
  graceMaxMs: 86_400_000,
  /** The maximum duration of a mute, and of a declared hold or wait. Both are one year. */
  muteMaxMs: 31_622_400_000,
  expectedMaxMs: 31_622_400_000,
  /** The maximum `waitMs`. A `waitMs` of -1 means no limit. */
  waitMaxMs: 2_147_483_647,
  pollMinMs: 1,
  pollMaxMs: 2_147_483_647,
  /**
   * The maximum number of keys that one command may change, and that one lease may have attached.
   */
  keysPerCommand: 100_000,
  keysPerLease: 10_000,
  /**
   * The limits of a transaction: operations per branch, comparisons, and nesting depth. Nested
   * transactions share the first two limits with the transactions that enclose them.
   */
  txnOperations: 128,
  txnCompares: 128,
  txnDepth: 4,
  /** The maximum number of records in one response, and the default number if no limit is given. */
  rangeRecords: 10_000,
  rangeDefaultRecords: 1000,
  /** The maximum number of work queue items in one push, one claim, and one requeue or purge. */
  itemsPerPush: 1000,
  itemsPerClaim: 100,
  itemsPerChange: 1000,
  queueDelayMaxMs: 31_622_400_000,
  dedupeMaxMs: 604_800_000,
  /** The highest rate limit of a work queue, in claims per window. */
  queueRateLimit: 1_000_000_000,
  queueItems: 1_000_000_000,
  tenantsPerQueue: 250_000,
  /** The maximum `count` and `settleMs` of a partition set. */
  partitionsPerSet: 8192,
  settleMaxMs: 3_600_000,
  /** The maximum `retries` of a job. */
  jobRetries: 100,
  /** The maximum number of a job's past times that may be waiting to run again. */
  jobRequests: 1000,
  /** The maximum count of numbers that one request may allocate from a sequence. */
  numbersPerDraw: 1_000_000,
  /** The longest time for which a sequence remembers a key, which is 366 days. */
  sequenceKeepMaxMs: 31_622_400_000,
  /** The maximum number of peer URLs per member. */
  peerUrls: 16,
  /**
   * The maximum length of a peer URL. The limit leaves room for the longest host name, 253 bytes.
   */
  peerUrlBytes: 300,
  /** The maximum TTL of an API token, which is ten years. */
  tokenTtlMaxMs: 315_360_000_000,
  /** The maximum length of an `Idempotency-Key`, in bytes. */
  idempotencyKeyBytes: 255,
} as const;
