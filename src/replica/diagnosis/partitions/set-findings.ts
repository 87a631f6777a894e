/** Examines a partition set. The set has at most one finding, which replaces those of its locks. */
import { failureIn, formatDuration, formatRanges, maskSecrets, plural } from "holdfast-protocol";
import {
  expectationOf,
  lockFacts,
  type PartitionSet,
  partitionLock,
  partitionOfLock,
  type ReadonlyState,
} from "../../../state/index.js";
import type { LastKeepAlive } from "../../features/leases/lease-clock.js";
import {
  command,
  type Finding,
  type Moment,
  needsPerson,
  quotedCommand,
  stated,
} from "../findings/finding.js";
import { ownerText, shownNote } from "../findings/words.js";
import { type Held, isHeld, waitOf } from "../locks/lock-findings.js";

/** How long a partition may be without an owner, for example while the only worker restarts. */
const NO_OWNER_MS = 60_000;
/** A shorter grant does not count as ownership, so that a crash loop cannot hide an outage. */
const BRIEF_HOLD_MS = 10_000;
/** The cluster does not know the workers' grace period, so this limit is generous. */
const HAND_OVER_MS = 3_600_000;
/** A silent owner needs no operator if its lease expires within this time. */
const SOON_MS = 30_000;
/** A crash loop is this many consecutive expiries of one partition within `CRASH_LOOP_MS`. */
const CRASHES = 5;
const CRASH_LOOP_MS = 600_000;
/** A crash loop is over after this time without an expiry. */
const RECOVERED_MS = 120_000;
/** A function that fails for a shorter time has probably met a restart of its database. */
const FAILING_MS = 60_000;
const MAX_RANGES = 10;

/** Whether the lock is a partition for which nothing is declared. */
export const isJudgedAsSet = (state: ReadonlyState, lock: string): boolean =>
  partitionOfLock(state, lock) !== null && expectationOf(state, "lock", lock) === undefined;

export interface ExaminedSet {
  readonly name: string;
  readonly unowned: number;
  /**
   * Since when this node's surveys have seen free partitions whose history does not show when they
   * lost their owner. Null if there are no such partitions.
   */
  readonly observedWallMs: number | null;
  readonly finding: Finding | null;
}

interface SilentOwner extends LastKeepAlive {
  readonly facts: Held;
}

/** A partition whose owner reports that its function keeps failing. */
interface Failing {
  readonly index: number;
  readonly facts: Held;
  readonly forMs: number;
  readonly error: string;
}

/** `silent` contains the silent leases, and `before` is the result of the previous survey. */
export function examineSet(
  state: ReadonlyState,
  moment: Moment,
  set: PartitionSet,
  silent: ReadonlyMap<string, LastKeepAlive>,
  before: ExaminedSet | undefined,
): ExaminedSet {
  const { name, count } = set;
  const unowned: number[] = [];
  const ofSilent: SilentOwner[] = [];
  const blocked: Held[] = [];
  const crashing: number[] = [];
  const failing: Failing[] = [];
  let crashingSinceMs = moment.wallMs;
  const firstSeenMs = Math.min(before?.observedWallMs ?? moment.wallMs, moment.wallMs);
  let observedWallMs: number | null = null;
  let freedMs = moment.wallMs;
  for (let index = 0; index < count; index++) {
    const facts = lockFacts(state, partitionLock(name, index));
    const firstCrashMs = crashLoopStartMs(state, moment, facts.name);
    if (firstCrashMs !== null) {
      crashing.push(index);
      crashingSinceMs = Math.min(crashingSinceMs, firstCrashMs);
    }
    if (isHeld(facts)) {
      const lastKeepAlive = silent.get(facts.holder.lease);
      if (lastKeepAlive !== undefined) ofSilent.push({ ...lastKeepAlive, facts });
      const failure = failureIn(facts.holder.request.extra.progress);
      if (failure !== null && failure.forMs >= FAILING_MS)
        failing.push({ ...failure, index, facts });
      if (waitOf(moment, facts) >= HAND_OVER_MS) blocked.push(facts);
      continue;
    }
    unowned.push(index);
    const endedMs = ownedUntilMs(state, facts.name);
    if (endedMs === null) observedWallMs = firstSeenMs;
    else freedMs = Math.min(freedMs, endedMs);
  }
  const sinceMs = moment.wallMs - Math.min(freedMs, observedWallMs ?? freedMs);
  const found = [
    sinceMs < NO_OWNER_MS || moment.isQuiet ? null : noOwner(state, moment, set, unowned, sinceMs),
    crashingOwners(moment, name, crashing, moment.wallMs - crashingSinceMs),
    failingFunctions(moment, set, failing),
    silentOwners(moment, name, ofSilent),
    blockedMoves(moment, name, blocked),
  ].filter(one => one !== null);
  const finding = found.find(needsPerson) ?? found[0] ?? null;
  return { name, unowned: unowned.length, observedWallMs, finding };
}

/** Uses the wall clock, because the log does not record the cluster time while no lock is held. */
function ownedUntilMs(state: ReadonlyState, lock: string): number | null {
  const last = state.lockQueues.get(lock)?.recent()[0];
  return last?.held && last.endedMs - last.sinceMs >= BRIEF_HOLD_MS ? last.endedWallMs : null;
}

/**
 * Returns the wall time of the first of the lock's last `CRASHES` expiries, or null if its owners
 * survive. A dead owner keeps the lock for its TTL, so a crash loop rarely leaves the lock free.
 */
function crashLoopStartMs(state: ReadonlyState, { wallMs }: Moment, lock: string): number | null {
  const grants = state.lockQueues.get(lock)?.recent() ?? [];
  const last = grants[0];
  const first = grants[CRASHES - 1];
  if (last === undefined || first === undefined) return null;
  if (wallMs - last.endedWallMs >= RECOVERED_MS) return null;
  if (last.endedWallMs - first.endedWallMs > CRASH_LOOP_MS) return null;
  const haveExpired = grants.slice(0, CRASHES).every(({ reason }) => reason === "expired");
  return haveExpired ? first.endedWallMs : null;
}

function crashingOwners(
  moment: Moment,
  name: string,
  partitions: readonly number[],
  sinceMs: number,
): Finding | null {
  if (partitions.length === 0) return null;
  return {
    kind: "partitions",
    name,
    code: "holder-silent",
    severity: "warning",
    ...stated(
      `The owners of ${plural(partitions.length, "partition")} keep crashing or freezing.`,
      `The leases of the last ${CRASHES} owners have expired. Affected: ${formatRanges(partitions, MAX_RANGES)}.`,
    ),
    sinceMs,
    waitingCount: 0,
    affectedCount: partitions.length,
    advice:
      "Check the workers' logs for crashes, and check that the workers can reach the cluster.",
    ...command(moment, "partitions", "show", name),
  };
}

function noOwner(
  state: ReadonlyState,
  moment: Moment,
  { name, count }: PartitionSet,
  unowned: readonly number[],
  sinceMs: number,
): Finding {
  const workers = state.partitions.countWorkers(name);
  const have = unowned.length === 1 ? "has" : "have";
  return {
    kind: "partitions",
    name,
    code: "no-owner",
    severity: "warning",
    ...stated(
      `${unowned.length} of ${plural(count, "partition")} ${have} had no owner for ${formatDuration(sinceMs)}.`,
      workers === 0
        ? "The set has no workers."
        : `The set has ${plural(workers, "worker")}. Not acquired: ${formatRanges(unowned, MAX_RANGES)}.`,
    ),
    sinceMs,
    waitingCount: 0,
    affectedCount: unowned.length,
    advice:
      workers === 0
        ? `Start the workers. If the set was retired, use ${quotedCommand(moment, "partitions", "forget", name)}.`
        : "Check the logs of the workers that are waiting for these partitions, and restart those workers if they are stuck.",
    ...command(moment, "partitions", "show", name),
  };
}

const holderText = ({ bytes }: Moment, { holder }: Held): string =>
  ownerText(bytes, holder.request.owner, holder.lease);

function failingFunctions(
  moment: Moment,
  { name, count }: PartitionSet,
  partitions: readonly Failing[],
): Finding | null {
  if (partitions.length === 0) return null;
  const reportedMs = ({ facts }: Failing): number => facts.holder.request.extra.progressMs;
  const last = partitions.reduce((a, b) => (reportedMs(b) > reportedMs(a) ? b : a));
  const sinceMs = partitions.reduce((longest, { forMs }) => Math.max(longest, forMs), 0);
  const indexes = partitions.map(({ index }) => index);
  return {
    kind: "partitions",
    name,
    code: "partitions-failing",
    severity: "warning",
    ...stated(
      `The work on ${partitions.length} of ${plural(count, "partition")} has been failing for ${formatDuration(sinceMs)}.`,
      `Affected: ${formatRanges(indexes, MAX_RANGES)}. The last error, on ${holderText(moment, last.facts)}: "${shownNote(moment.bytes, maskSecrets(last.error))}".`,
    ),
    sinceMs,
    waitingCount: 0,
    affectedCount: partitions.length,
    advice:
      "Check the workers' logs, and fix the cause. The workers retry automatically. If the error is normal, let the function return or report its progress.",
    ...command(moment, "partitions", "show", name),
  };
}

/** `partitions` contains one entry for each partition of a silent owner. */
function silentOwners(
  moment: Moment,
  name: string,
  partitions: readonly SilentOwner[],
): Finding | null {
  if (partitions.length === 0) return null;
  const last = partitions.reduce((a, b) => (b.remainingMs > a.remainingMs ? b : a));
  const others = new Set(partitions.map(({ facts }) => facts.holder.lease)).size - 1;
  const are = others === 0 ? "is" : `and ${plural(others, "other worker")} are`;
  return {
    kind: "partitions",
    name,
    code: "holder-silent",
    severity: last.remainingMs > SOON_MS ? "warning" : "notice",
    ...stated(
      `${holderText(moment, last.facts)} ${are} probably dead.`,
      `Without further keep-alives, ${plural(partitions.length, "partition")} will be released within ${formatDuration(last.remainingMs)}.`,
    ),
    sinceMs: last.silentMs,
    waitingCount: 0,
    affectedCount: partitions.length,
    advice:
      "Wait for the release, or check that a worker's process has exited and then revoke its lease.",
    ...command(moment, "partitions", "show", name),
  };
}

function blockedMoves(moment: Moment, name: string, locks: readonly Held[]): Finding | null {
  if (locks.length === 0) return null;
  const oldest = locks.reduce((a, b) => (waitOf(moment, b) > waitOf(moment, a) ? b : a));
  const sinceMs = waitOf(moment, oldest);
  return {
    kind: "partitions",
    name,
    code: "wait-long",
    severity: "warning",
    ...stated(
      `The hand-over of ${plural(locks.length, "partition")} is not finishing.`,
      `${holderText(moment, oldest)} still holds partition ${oldest.name.slice(name.length + 1)}, for which a request has been waiting for ${formatDuration(sinceMs)}.`,
    ),
    sinceMs,
    waitingCount: locks.length,
    affectedCount: locks.length,
    advice: "Check what the holder is doing, and stop its process if it is stuck.",
    ...command(moment, "who", oldest.name),
  };
}
