/**
 * What is drawn for a cluster, by name, and the defaults. Imports nothing of the product, so that a
 * tool can read it without loading that.
 */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Settings that may differ between two starts of a node: its operator may change them. */
export interface DrawnNode {
  readonly snapshotAfterBytes: number;
  readonly snapshotSliceBytes: number;
  readonly tailBytes: number;
  readonly laggingTailBytes: number;
  readonly windowEntries: number;
  readonly windowBytes: number;
  readonly messageBytes: number;
  readonly committedBytes: number;
  readonly unappliedBytes: number;
  readonly segmentKiB: number;
  readonly pieceKiB: number;
  readonly batchBytes: number;
  readonly synchronousBytes: number;
  readonly sliceEntries: number;
  readonly barrierMs: number;
  readonly maxPeerBacklogBytes: number;
  readonly maxAsksPerPeer: number;
  readonly askTimeoutMs: number;
  readonly maxCommandsPerEntry: number;
  readonly maxLeasesPerBatch: number;
  readonly proposalTimeoutMs: number;
  readonly readTimeoutMs: number;
  readonly watchSliceEvents: number;
  readonly watchProgressMs: number;
}

/** The defaults of the API's limits that are drawn. */
export const PLAIN_API = {
  maxRunningCalls: 100,
  maxRunningCallBytes: 16 * MIB,
  maxQueuedCallBytes: 64 * MIB,
  maxQueuedReadMs: 30_000,
  maxQueuedWriteMs: 8_000,
  maxPendingPerConnection: 10_000,
  maxWatchBacklogBytes: 8 * MIB,
};
export type DrawnApi = Readonly<typeof PLAIN_API>;

/**
 * Settings that all nodes share: the state's limits, and sizes that both ends of a link must
 * accept.
 */
export interface Drawn extends DrawnNode, DrawnApi {
  readonly bulkWindowBytes: number;
  readonly maxPendingProposals: number;
  readonly historyRevisions: number;
  readonly maxStateBytes: number;
  readonly maxIdempotencyKeys: number;
  readonly requestWindowPerClient: number;
  readonly maxRequestClients: number;
  readonly maxLeases: number;
  readonly endedLeasesKept: number;
  readonly endedEntriesKept: number;
  readonly recentPerLine: number;
  /** The cost of computing: see `ProcessOptions.slowness`. */
  readonly slowness: number;
  /** Bytes per millisecond of each connection between two nodes; 0: no limit. */
  readonly linkBytesEachMs: number;
  readonly delayMs: readonly [number, number];
  readonly syncMs: readonly [number, number];
}

/** The defaults: a reduced run returns to them where it can. */
export const PLAIN: Drawn = {
  ...PLAIN_API,
  snapshotAfterBytes: 1_000_000,
  snapshotSliceBytes: 16 * KIB,
  tailBytes: 16 * MIB,
  laggingTailBytes: 128 * MIB,
  windowEntries: 1024,
  windowBytes: 8 * MIB,
  messageBytes: MIB,
  committedBytes: 4 * MIB,
  unappliedBytes: 64 * MIB,
  segmentKiB: 256,
  pieceKiB: 16,
  batchBytes: MIB,
  synchronousBytes: 0,
  sliceEntries: 256,
  barrierMs: 1_000,
  maxPeerBacklogBytes: 64 * MIB,
  maxAsksPerPeer: 65_536,
  askTimeoutMs: 5_000,
  maxCommandsPerEntry: 4_096,
  maxLeasesPerBatch: 10_000,
  proposalTimeoutMs: 5_000,
  readTimeoutMs: 5_000,
  watchSliceEvents: 1_000,
  watchProgressMs: 15_000,
  bulkWindowBytes: 4 * MIB,
  maxPendingProposals: 100_000,
  historyRevisions: 400,
  maxStateBytes: 2 * 1024 * MIB,
  maxIdempotencyKeys: 100_000,
  requestWindowPerClient: 1_024,
  maxRequestClients: 100_000,
  maxLeases: 1_000_000,
  endedLeasesKept: 10_000,
  endedEntriesKept: 32_768,
  recentPerLine: 16,
  slowness: 0,
  linkBytesEachMs: 0,
  delayMs: [0, 1],
  syncMs: [0, 1],
};

/** The plans of the adversary: see adversary.ts. */
export const PLANS = [
  "powerStorm",
  "leaderHunt",
  "musicalChairs",
  "emptyDisk",
  "figureEight",
  "doubleVote",
  "lonelyCopy",
  "stallingLeader",
  "silentLeader",
  "lonelyChange",
  "lonelyFarewell",
  "hastyCandidate",
  "slowReplay",
  "pausedFailover",
  "stallingPair",
] as const;
export type Plan = (typeof PLANS)[number];

/** The scenarios with tight bounds: see fixed/. */
export const FIXED_SCENARIOS = [
  "fullState",
  "failedSnapshot",
  "latentDamage",
  "outage",
  "catchUp",
  "shortMemory",
  "resentItemClaim",
  "resentRunClaim",
  "damagedDisk",
  "divergence",
  "expiry",
  "sharedKey",
  "slowDisks",
  "lateCleanUp",
] as const;
export type FixedScenario = (typeof FIXED_SCENARIOS)[number];

/** How far the upgrade from the previous release gets while clients work: see upgrader.ts. */
export const UPGRADES = ["none", "pending", "finalized"] as const;
export type Upgrade = (typeof UPGRADES)[number];

/** What can be slow for a whole run: see slow.ts. */
export const SLOW_PARTS = ["computing", "links", "disks", "distance"] as const;
export type SlowPart = (typeof SLOW_PARTS)[number];

/** The state limit of a run with the workload `filler`. Its reserve holds about ten locks. */
export const FILLED_STATE_BYTES = 200_000;
