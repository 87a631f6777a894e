/**
 * The settings of one seed's cluster: limits are reduced at random, so that rare paths and refusals
 * are frequent. What is drawn has names in defaults.ts.
 */
import { API_LIMITS, type ApiLimits } from "../../src/api/limits.js";
import type { SeededRandom } from "../../src/base/random.js";
import { DEFAULT_LOG_LIMITS, type LogLimits } from "../../src/log/index.js";
import { REPLICA_LIMITS, type ReplicaLimits } from "../../src/replica/kernel/limits.js";
import { STATE_LIMITS, type StateLimits } from "../../src/state/index.js";
import { type Drawn, type DrawnApi, type DrawnNode, PLAIN, PLAIN_API } from "./defaults.js";
import { FINGERPRINT_LIMITS } from "./fingerprints.js";

/** The settings of one start of a node: its operator may choose others the next time. */
export interface NodeLimits {
  readonly logLimits: LogLimits;
  readonly replicaLimits: Partial<ReplicaLimits>;
}

export interface Settings extends NodeLimits {
  readonly stateLimits: StateLimits;
  readonly apiLimits: ApiLimits;
  /** The number of entries between two comparisons of the states' hashes. */
  readonly hashEvery: number;
  readonly delayMs: readonly [number, number];
  readonly syncMs: readonly [number, number];
}

type Pick = <T>(...from: readonly T[]) => T;

const pickOf =
  (random: SeededRandom): Pick =>
  (...from) =>
    from[random.below(from.length)] as (typeof from)[number];

export function draw(random: SeededRandom): Omit<Drawn, keyof DrawnApi> {
  const pick = pickOf(random);
  return {
    ...drawNode(random),
    bulkWindowBytes: pick(10_000, PLAIN.bulkWindowBytes),
    maxPendingProposals: pick(6, PLAIN.maxPendingProposals, PLAIN.maxPendingProposals),
    historyRevisions: pick(60, 400, 400),
    maxStateBytes: pick(12_000, 24_000, ...Array(4).fill(PLAIN.maxStateBytes)),
    maxIdempotencyKeys: pick(5, 40, PLAIN.maxIdempotencyKeys),
    // The client's own limit of requests in flight assumes a window of 1,024.
    requestWindowPerClient: pick(48, PLAIN.requestWindowPerClient),
    maxRequestClients: pick(6, PLAIN.maxRequestClients, PLAIN.maxRequestClients),
    maxLeases: pick(8, PLAIN.maxLeases, PLAIN.maxLeases),
    endedLeasesKept: pick(4, PLAIN.endedLeasesKept),
    endedEntriesKept: pick(4, PLAIN.endedEntriesKept),
    recentPerLine: pick(2, PLAIN.recentPerLine),
    slowness: PLAIN.slowness,
    linkBytesEachMs: PLAIN.linkBytesEachMs,
    delayMs: [pick(0, 0, 1), pick(1, 2, 8, 30)],
    syncMs: [pick(0, 1), pick(1, 3, 10)],
  };
}

export function drawNode(random: SeededRandom): DrawnNode {
  const pick = pickOf(random);
  return {
    snapshotAfterBytes: pick(3_000, 10_000, 40_000, PLAIN.snapshotAfterBytes),
    snapshotSliceBytes: pick(700, PLAIN.snapshotSliceBytes),
    tailBytes: pick(2_000, 20_000, PLAIN.tailBytes),
    laggingTailBytes: pick(40_000, PLAIN.laggingTailBytes),
    windowEntries: pick(2, 64, PLAIN.windowEntries),
    windowBytes: pick(4_000, PLAIN.windowBytes),
    messageBytes: pick(2_000, PLAIN.messageBytes),
    committedBytes: pick(1_000, PLAIN.committedBytes),
    unappliedBytes: pick(30_000, PLAIN.unappliedBytes, PLAIN.unappliedBytes),
    segmentKiB: pick(16, 64, 256),
    pieceKiB: pick(4, 16),
    batchBytes: pick(4_000, PLAIN.batchBytes),
    synchronousBytes: pick(0, 0, 64 * 1024),
    sliceEntries: pick(2, PLAIN.sliceEntries),
    barrierMs: pick(300, PLAIN.barrierMs),
    maxPeerBacklogBytes: pick(20_000, PLAIN.maxPeerBacklogBytes, PLAIN.maxPeerBacklogBytes),
    maxAsksPerPeer: pick(8, PLAIN.maxAsksPerPeer, PLAIN.maxAsksPerPeer),
    askTimeoutMs: pick(1_000, PLAIN.askTimeoutMs),
    maxCommandsPerEntry: pick(1, 3, PLAIN.maxCommandsPerEntry),
    maxLeasesPerBatch: pick(1, PLAIN.maxLeasesPerBatch),
    proposalTimeoutMs: pick(1_500, PLAIN.proposalTimeoutMs),
    readTimeoutMs: pick(1_500, PLAIN.readTimeoutMs),
    watchSliceEvents: pick(1, 7, PLAIN.watchSliceEvents),
    watchProgressMs: pick(1_000, PLAIN.watchProgressMs),
  };
}

export function drawApi(random: SeededRandom): DrawnApi {
  const pick = pickOf(random);
  const seldom = (name: keyof DrawnApi, ...small: number[]): number =>
    pick(pick(...small), PLAIN[name], PLAIN[name]);
  return {
    maxRunningCalls: pick(1, 1, 2, PLAIN.maxRunningCalls),
    maxRunningCallBytes: seldom("maxRunningCallBytes", 20_000, 50_000),
    maxQueuedCallBytes: seldom("maxQueuedCallBytes", 30_000, 150_000),
    maxQueuedReadMs: seldom("maxQueuedReadMs", 20, 500),
    maxQueuedWriteMs: seldom("maxQueuedWriteMs", 20, 500),
    maxPendingPerConnection: seldom("maxPendingPerConnection", 4, 12),
    maxWatchBacklogBytes: seldom("maxWatchBacklogBytes", 2_000),
  };
}

function apiLimitsOf(drawn: DrawnApi): ApiLimits {
  const names = Object.keys(PLAIN_API) as (keyof DrawnApi)[];
  const limits = { ...API_LIMITS, ...Object.fromEntries(names.map(name => [name, drawn[name]])) };
  return drawn.maxRunningCalls === 1 ? { ...limits, maxRunningCallBytes: 1 } : limits;
}

export function settingsOf(drawn: Drawn): Settings {
  const { historyRevisions, maxStateBytes, maxIdempotencyKeys, requestWindowPerClient } = drawn;
  const { maxRequestClients, maxLeases, endedLeasesKept, endedEntriesKept, recentPerLine } = drawn;
  return {
    ...nodeLimitsOf(drawn),
    apiLimits: apiLimitsOf(drawn),
    stateLimits: {
      ...STATE_LIMITS,
      historyRevisions,
      maxStateBytes,
      maxIdempotencyKeys,
      requestWindowPerClient,
      maxRequestClients,
      maxLeases,
      endedLeasesKept,
      endedEntriesKept,
      recentPerLine,
      // A few dozen locks below a directory then end in several entries. A draw of its own would
      // change all seeds.
      ...(recentPerLine < PLAIN.recentPerLine ? { maxKeysPerLease: 256 } : {}),
    },
    hashEvery: 64,
    delayMs: drawn.delayMs,
    syncMs: drawn.syncMs,
  };
}

/**
 * Snapshots delay writes and pause applying, and the leader's snapshot never fits beside the state.
 */
export const SHORT_HEAP = { maxSnapshotRoomBytes: 16_000, largeWriteBytes: 100, twoStatesShare: 0 };

export function nodeLimitsOf(drawn: Drawn): NodeLimits {
  const { raft, storage, peer } = DEFAULT_LOG_LIMITS;
  const { tailBytes, windowEntries, windowBytes, messageBytes } = drawn;
  const { committedBytes, unappliedBytes, batchBytes, synchronousBytes } = drawn;
  const { maxPeerBacklogBytes, maxAsksPerPeer, askTimeoutMs, bulkWindowBytes } = drawn;
  const { maxCommandsPerEntry, maxPendingProposals, maxLeasesPerBatch } = drawn;
  const { proposalTimeoutMs, readTimeoutMs, watchSliceEvents, watchProgressMs } = drawn;
  const { sliceEntries, barrierMs, snapshotAfterBytes, snapshotSliceBytes } = drawn;
  const segmentBytes = drawn.segmentKiB * 1024;
  const pieceBytes = drawn.pieceKiB * 1024;
  // A lower value than usual while a snapshot is sent would make followers lag for no other reason.
  const laggingTailBytes = Math.max(tailBytes, drawn.laggingTailBytes);
  // Short, so that members need snapshots when they return.
  const tail = { tailBytes, laggingTailBytes, awayTicks: raft.electionTicksMin };
  const window = { windowEntries, windowBytes, messageBytes, committedBytes, unappliedBytes };
  // With the smallest interval of snapshots, snapshots also have to catch up with the log.
  const snapshotLeadBytes = snapshotAfterBytes === 3_000 ? 4 * 1024 : storage.maxLeadBytes;
  const hasShortTail = drawn.laggingTailBytes < PLAIN.laggingTailBytes;
  return {
    logLimits: {
      ...DEFAULT_LOG_LIMITS,
      raft: { ...raft, ...tail, ...window },
      storage: {
        ...storage,
        segmentBytes,
        batchBytes,
        pieceBytes,
        synchronousBytes,
        maxLeadBytes: snapshotLeadBytes,
        // The states are small, so lagging members would otherwise nearly always get a snapshot.
        ...(drawn.windowEntries === 64 ? { logPerSnapshot: 100 } : {}),
      },
      peer: { ...peer, maxPeerBacklogBytes, maxAsksPerPeer, askTimeoutMs, bulkWindowBytes },
      sliceEntries,
      barrierMs,
      ...(hasShortTail ? { maxBacklogBytes: 2 * laggingTailBytes } : {}),
      // One of four drawn values, so that only a quarter of the runs spend time on verifying.
      ...(snapshotAfterBytes === 10_000 ? { verifyEveryMs: 2_000 } : {}),
    },
    replicaLimits: {
      ...FINGERPRINT_LIMITS,
      snapshotAfterBytes,
      // The check for leaks waits 30 s, so a snapshot that lacked space must be retried sooner.
      snapshotRetryMs: 20_000,
      snapshotSliceBytes,
      snapshotLeadBytes,
      // A node with a short log in memory also behaves as if its heap were nearly full.
      ...(hasShortTail && tailBytes === 2_000 ? SHORT_HEAP : {}),
      maxCommandsPerEntry,
      maxPendingProposals,
      maxLeasesPerBatch,
      proposalTimeoutMs,
      readTimeoutMs,
      maxQueuedReadMs: drawn.maxQueuedReadMs,
      minReadBytes: Math.floor(REPLICA_LIMITS.maxRunningReadBytes / drawn.maxRunningCalls),
      watchSliceEvents,
      // Equally small, so that live events wait for later iterations, too.
      watchTurnEvents: watchSliceEvents,
      // With the small slices, live streams also fall behind in the middle of a revision.
      watchPendingBytes: 200 * watchSliceEvents,
      watchProgressMs,
      // One grant in each iteration postpones the others. A draw of its own would change all seeds.
      ...(watchSliceEvents < PLAIN.watchSliceEvents ? { grantsPerTurn: 1 } : {}),
      // Even a small delete, or the end of a lease with one key, then needs several slices.
      ...(watchSliceEvents === 1 ? { commandSliceSteps: 2 } : {}),
    },
  };
}
