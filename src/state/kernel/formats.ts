/**
 * The rules of each log entry format. An entry is applied by the rules of the format that it names,
 * whichever program reads it, so the code asks `format >= SINCE.limitedCascade`. Each rule's
 * comment describes the behaviour from its format on.
 *
 * A new command, field or effect is a rule of an unreleased format, and the first such rule opens
 * that format (README.md). The format of a released rule never changes, because old logs are
 * replayed (test/tidy/format-rules.test.ts).
 */
export const SINCE = {
  // Format 2 (0.1.0)

  /** Keys can be put, appended and deleted, also in transactions. */
  keys: 2,
  /** Leases can be granted and revoked, and they expire. */
  leases: 2,
  /** There are elections, shared locks, semaphores and multi-locks, with deadlock detection. */
  locks: 2,
  /** A scheduled run can be claimed and finished. */
  scheduledRuns: 2,
  /** `system.configure` changes the replicated limits. */
  configuredLimits: 2,

  // Format 3 (0.2.0)

  /** There are work queues, and the claim on an item can guard a write. */
  workQueues: 3,
  /** Sequences issue numbers. */
  sequences: 3,
  /** There are users and permissions. A command names its caller, and a lease records its user. */
  users: 3,
  /** `system.restore` marks the start of a restored cluster. */
  restores: 3,
  /** An entry has a work budget, and a command can carry its node's estimate of the work. */
  workBudget: 3,
  /** A put can create a private lease, which gives the key its own TTL. */
  keysWithTtl: 3,
  /** A delete can skip locks. */
  deletesSkipLocks: 3,
  /** A failed run can be claimed again. */
  runRetries: 3,
  /** A claim on a run can finish as `unused`. */
  unusedClaims: 3,
  /** `slot.forget` deletes the runs of a job. */
  forgottenRuns: 3,
  /** A closed run records how long it was held. */
  runDurations: 3,
  /** A range in a transaction obeys `revision`, has more options, and does not sort for a count. */
  rangeRevision: 3,
  /** The keys in a result have a limit in bytes, as the values have. */
  resultKeyBytes: 3,
  /** The deduplication tables may exceed their limit in rows, up to a limit in bytes. */
  responseBytes: 3,
  /** A tenth of the deduplication tables is reserved for commands with `dedupReserve`. */
  responsesForLocks: 3,
  /** An entry deletes only a limited number of expired rows from the deduplication tables. */
  gradualResponseExpiry: 3,
  /** `kv.compact` drops the history below a revision, for etcd's clients. */
  compaction: 3,
  /** A put can keep the key's value or lease, for etcd's clients. */
  keepingPuts: 3,
  /** Transactions have further kinds of steps, which can also create leases and directories. */
  moreTxnSteps: 3,
  /** The limits of a transaction, such as 128 steps, apply to each branch instead of their sum. */
  limitsPerBranch: 3,
  /** A key's suffix may be a past revision. Only future revisions are reserved. */
  pastRevisionSuffix: 3,
  /** The limits for values, TTLs and deletes are higher, as etcd's clients need (`limits.ts`). */
  raisedLimits: 3,

  // Format 4 (0.3.0)

  /** The state records the commands that an operator has skipped. */
  skippedCommands: 4,
  /** `token.renew` renews a session. */
  sessionRenewal: 4,
  /** An item that crashes its workers is isolated. */
  isolatedItems: 4,
  /** A work queue records who paused it, with the time and the reason. */
  queuePauseReason: 4,
  /** A lock request records the time of its holder's last progress report. */
  progressTime: 4,
  /** A deletion's cascade is planned in advance, and a transaction can put and delete one key. */
  plannedCascade: 4,
  /** A cascade counts as work, and leaves the keys beyond a limit to later entries. */
  limitedCascade: 4,
  /** A lock request below a directory gets its lock delay, and stays until the delay has passed. */
  lockDelayBelowDirectory: 4,
  /** A put without `isDirectory` turns a directory into a plain key. */
  putEndsDirectory: 4,
  /** A permission error does not reveal whether a lock is held. */
  discreetPermissionErrors: 4,
  /** Granting a permission to a role does not count as a revocation. */
  grantIsNoRevocation: 4,
  /** A full deduplication window keeps the claims that are waiting for items. */
  waitingClaimsStay: 4,
  /** Ended grants are remembered for a day (`limits.ts`). */
  endedGrantsForDay: 4,

  // Format 5 (0.4.0)

  /** A directory records who put it, and deletes nothing while that user lacks permission. */
  directoryUser: 5,
  /**
   * The work budget includes rejected commands, which stop early once the budget is used up. A plan
   * that ends a lease with too many keys is rejected before those keys are examined.
   */
  rejectedWork: 5,
  /** The work budget includes the keys below a directory that are examined but kept. */
  keptKeysWork: 5,
  /** The work budget includes each lease and claim that is examined after a revocation. */
  revocationWork: 5,
  /** The total number of keys that one entry deletes below directories is limited. */
  cascadeLimitPerEntry: 5,
  /** An isolated item keeps its backoff. */
  isolatedBackoff: 5,
  /** A private lease always ends in the entry in which it becomes unused. */
  promptPrivateLeases: 5,
  /** Jobs have definitions, and a claim on a run can obey its job's pause and overlap setting. */
  jobDefinitions: 5,
  /**
   * A job records the attempts that ended without an outcome, and keeps the outcome of a run that
   * ends after the job's floor has passed it.
   */
  recordedAttempts: 5,
  /** Operators can set expectations. */
  expectations: 5,
  /** Operators can mute findings. */
  mutes: 5,
  /** The state records the usual durations of holds, claims and waits. */
  usualDurations: 5,
  /** A work queue can have a rate limit. */
  rateLimits: 5,
  /** An item can be pushed for a wall-clock time. */
  timedItems: 5,
  /** `queue.purge` can be limited to delayed items. */
  purgeDelayed: 5,

  // Format 6 (0.5.0)

  /**
   * A restore keeps the claimed runs of a job open, and gives them no further attempt. It lists the
   * times of each job that had begun or were requested, and does not extend a timed pause.
   */
  restoreKeepsRuns: 6,
  /**
   * A restore makes the next entry move revisions, counters and sequences to that entry's
   * wall-clock time, instead of adding a constant to them.
   */
  restoreJumpsToClock: 6,
  /** `job.due` stores each job's next time, after which a waiting run cannot be claimed. */
  nextRunTime: 6,
  /** A skipped `job.due` postpones its jobs. */
  postponedJobs: 6,
  /**
   * A job records since when its schedule has applied. A new definition keeps the age of an
   * unchanged schedule.
   */
  scheduleAge: 6,
  /**
   * A job records when a holder last finished a run that blocked other runs, and `job.due` treats
   * earlier times as blocked.
   */
  endOfBlock: 6,
  /** A snapshot's jobs and attempts contain the fields that this format's other rules need. */
  widerJobRecords: 6,
  /**
   * The records of runs have a budget, and new jobs are rejected once the jobs' share is reserved.
   */
  runHistoryBudget: 6,
  /** A time below its job's floor does not become due, and the highest floor includes its slot. */
  strictFloor: 6,
  /** The texts of ended lock requests have a limit in bytes. */
  endedTextBytes: 6,
  /**
   * A grant that is released or revoked while a break is pending keeps that break's `by` and `why`.
   */
  pendingBreakRecorded: 6,
  /** Only the first 1,000 changes of a write contribute to the usual hold times of locks. */
  holdsPerWrite: 6,
  /**
   * A lock request that ends through a directory counts as 32 keys towards the limits on one write
   * and on an entry's work.
   */
  requestsWeighMore: 6,
  /** Jobs have descriptions. */
  jobDescriptions: 6,
  /** Attempts have output. */
  attemptOutput: 6,
  /**
   * An attempt that ends without an outcome takes the note that its holder has attached, and the
   * note of an attempt whose claim was broken names the break.
   */
  attemptCause: 6,
  /** Attempts record whether they were requested or stopped. */
  attemptMarks: 6,
  /** `job.report` stores what a worker has declared, and `job.forget` deletes those reports. */
  jobReports: 6,
  /** `job.request` stores past times, which workers then claim again. */
  requestedRuns: 6,
  /** `job.stop` marks claims whose end is final. */
  stoppedRuns: 6,
  /** `job.pause` can have a duration. */
  timedPauses: 6,
  /** An unused claim on a time inside a gap leaves only the gap, except for a pause's last time. */
  unusedClaimInGap: 6,

  // Format 7 (0.6.0)

  /** `lock.giveBack` releases a grant only if its key was never written again. */
  giveBack: 7,
  /**
   * Up to 1,000 runs that a requested run has delayed stay open and run in order. `overlap`,
   * `lateMs` and retries apply as if those runs had started on time.
   */
  delayedRuns: 7,
  /** A request outlives the record of its time. */
  requestOutlivesRecord: 7,
  /** A worker's claim on a due run removes a request for that time. */
  claimRemovesRequest: 7,
  /** Other data displaces neither records within 1/8 of the state limit nor output within 1/32. */
  guaranteedHistory: 7,
  /**
   * `job.claim` and `slot.claim` can carry a doubted jump of the clock, which counts towards
   * `lateMs`. So can `queue.push` and `kv.txn`, where an `atMs` within ten minutes of the doubted
   * time becomes a delay.
   */
  doubtedClock: 7,
  /**
   * `kv.deleteUnchanged` deletes a key unless it was written after a given revision, and needs no
   * `read` permission.
   */
  deleteUnchanged: 7,
  /**
   * There are partition sets with their workers and shares. A worker leaves when its lease ends or
   * its user loses the permission. A skipped `partition.assign` postpones the plans for its set.
   */
  partitionSets: 7,
  /** Items have labels. */
  itemLabels: 7,
  /**
   * `sequence.next` and its transaction step can bind numbers to a key, and `sequence.drop` deletes
   * those keys. Each entry deletes up to 1,000 expired keys.
   */
  sequenceKeys: 7,

  // Format 8 (0.7.0)

  /**
   * The state's size includes surcharges, declarations, and the space for the latest runs of
   * defined jobs.
   */
  surcharges: 8,
  /**
   * Growth other than data may use a reserve above the state limit. Snapshots store the admitted
   * size, and requeueing fails if there is no room.
   */
  reserve: 8,
  /** New rows of the deduplication tables may use the reserve, according to their purpose. */
  responsesUseReserve: 8,
  /** A refusal for lack of room names its budget. */
  namedBudgets: 8,
  /**
   * The errors of items, the notes of runs and the reasons for pausing or stopping a job are
   * shortened if there is no room.
   */
  shortenedTexts: 8,
  /** In a full state, a new record replaces an older run. */
  recordsReplaceRuns: 8,
  /** A tight state keeps fewer ended requests and usual durations. */
  tightState: 8,
  /** Small queues and sequences may exceed their shares. */
  spareForSmall: 8,
  /** The queues' share excludes sequences, and has a second limit that includes surcharges. */
  separateQueueShare: 8,
  /**
   * `queue.dropKeys` deletes up to 1,000 dedupe keys of a queue, and `sequence.dropKeys` deletes
   * the keys of a sequence.
   */
  dropKeys: 8,
  /**
   * A restore is recorded, marks all leases as unrenewable (`lease/restored.ts`), and empties the
   * partition sets. No number is issued in the quiet time, and that refusal is not stored for
   * retries.
   */
  recordedRestores: 8,
  /** A restore can hold sequences (`sequences/restored.ts`). */
  heldSequences: 8,
  /** `system.recover` changes the quiet time and ends the hold on sequences. */
  recover: 8,
  /**
   * While access control is enforced, each user has its own responses under a client ID. A request
   * that another user has executed under that ID is rejected.
   */
  windowsPerUser: 8,

  // Format 9 (0.9.0)

  /**
   * A group's item that is retried or returned waits in line with the other retries of groups, and
   * that line alternates with the other claimable items.
   */
  alternatingRetries: 9,
  /** A queue can have tenants, which take turns and have limits (`features/queues/tenants/`). */
  tenants: 9,

  // Format 10 (0.10.0)

  /**
   * An item can be found, cancelled and replaced by its dedupe key, and can keep that key until the
   * item has finished.
   */
  itemKeys: 10,
  /** A queue's dead items can expire. */
  deadItemsExpire: 10,
  /** A queue can have three priorities, which a label names. */
  priorities: 10,

  // Format 11 (0.11.0)

  /** A push can have the dedupe mode `latest` (`features/queues/latest.ts`). */
  latestValues: 11,
  /** A purge can select the waiting items (`features/queues/purge-waiting.ts`). */
  purgeWaiting: 11,

  // Format 12 (0.12.0)

  /** `NOT_AUTHENTICATED` is not stored for retries, and leaves a waiting claim's placeholder. */
  retryAfterLogin: 12,
  /** A dead item that blocks its group takes the value of a `latest` push, and keeps its place. */
  revivedBlockers: 12,
  /** A successor takes the place of a superseded item whose death would block its group. */
  successorOfBlocker: 12,

  // Format 13 (0.13.0)

  /** `blockOnDead` is on by default, and the first entry turns it on for all stored queues. */
  groupsWaitForDead: 13,
  /** A push with the mode `replace` supersedes a claimed item, and deletes a dead item. */
  replaceSupersedes: 13,
  /** A requeue skips an item that has lost its key (`features/queues/lost-keys.ts`). */
  requeueChecksKeys: 13,
  /** A push of any mode is rejected if its key is another tenant's, even after the item is gone. */
  keysOfTenants: 13,
  /** A purge of all items empties each group from the back, like a purge of the waiting items. */
  purgeAllFromBack: 13,
  /** No dead item expires while sequences are held, and the time restarts at the release. */
  noExpiryInHold: 13,
  /** `queue.extend` never moves a deadline closer, and gives none to a claim that has none. */
  extendNeverShortens: 13,
  /** A lock request's private lease acquires no other lock, run, item or share. */
  unsharedPrivateLeases: 13,
  /** `lease.lengthen` raises a lease's TTL, and a break or a revocation waits for the new TTL. */
  lengthenedLeases: 13,
  /** The key of etcd's lock recipe cannot be created in the quiet time. */
  quietEtcdLocks: 13,
  /** The grants at the end of the quiet time have a revision of their own. */
  revisionAfterQuietTime: 13,
  /** An append ignores trailing slashes, and rejects them on an existing lease. */
  appendIgnoresSlash: 13,
  /** A transaction's step that deletes a range keeps lock requests, unless it has `endsLocks`. */
  stepsKeepLocks: 13,
  /** A transaction can put a key that an earlier step has deleted. */
  putAfterDelete: 13,
  /** A new or restored state has no cluster ID until `system.identify` sets a random one. */
  randomClusterIds: 13,
  /** A description with `keepsPrivacy` leaves a private job private. */
  keptPrivacy: 13,
  /** A command can carry its namespace (`features/namespaces/boundary.ts`). */
  namespaceBoundary: 13,
  /** The state remembers the longest TTL of any request for a lock or an item. */
  longestTtl: 13,
} as const;
