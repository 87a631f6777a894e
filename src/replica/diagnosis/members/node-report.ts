/**
 * The report that a node sends to the other members for the diagnosis. The report contains the
 * node's progress in the log, resources that are about to run out, and the workers that are waiting
 * for items on that node.
 */
import type { Reader, Writer } from "../../../base/codec.js";
import type { NodeId } from "../../../base/ids.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import { MAX_EXPIRING_TOKENS } from "../../features/access/expiring-tokens.js";
import type { StandbyLag } from "../../features/monitoring/standby-watch.js";
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";
import { type DiskReport, type FreeSpace, readDiskReport, writeDiskReport } from "./disk-report.js";
import { readUsageReport, type UsageReport, writeUsageReport } from "./usage-report.js";
import { readZoneReport, writeZoneReport, type ZoneReport } from "./zone-report.js";

/** Facts that the replica cannot determine itself. A field is absent if it is unknown. */
export interface NodeHealth extends FreeSpace {
  /** Whether the data directory has vanished. */
  readonly isDataMissing?: boolean;
  /** Certificate expiry times in milliseconds since the Unix epoch, keyed by `client` or `peer`. */
  readonly certificateEnds?: Readonly<Record<string, number>>;
  /** The total validity periods of those certificates in milliseconds, with the same keys. */
  readonly certificateLifetimes?: Readonly<Record<string, number>>;
  /** The usage and limit of V8's old generation. */
  readonly heapUsedBytes?: number;
  readonly heapLimitBytes?: number;
  /** Whether the memory budget for clients has rejected or evicted anything in the last minute. */
  readonly isShortOfMemory?: boolean;
  readonly zoneRules?: ZoneReport;
}

/** `zones` are the time zones that jobs use, and `wallMs` is the cluster's wall time. */
export type ReadHealth = (zones: ReadonlySet<string>, wallMs: number) => NodeHealth;

/** A worker that is waiting for an item. */
export interface WaitingWorker {
  readonly queue: string;
  /** Empty if the worker has no lease yet. */
  readonly lease: string;
  readonly owner: string;
}

/** A digest of a member's whole state after the log entry at `index`. */
export interface Fingerprint {
  readonly index: number;
  readonly digest: string;
}

export interface NodeReport extends NodeHealth, DiskReport, UsageReport {
  /** The index of the last entry that the node has applied. */
  readonly appliedIndex: number;
  /**
   * How long the leader has not been accepting the node's commands. The value is 0 if the leader is
   * accepting them or if the duration is unknown.
   */
  readonly blockedMs: number;
  /** How long the node has led without committing a waiting entry; see `LeaderWatch`. */
  readonly stalledMs?: number;
  /** The number of snapshots that the node has installed without catching up. */
  readonly snapshotsInRow?: number;
  /** The number of connections that renew leases. */
  readonly holders: number;
  /** The part of the capacity for a failover that those connections use; see `FleetLoad`. */
  readonly capacityPercent: number;
  /** The IDs of the API tokens that were used on the node shortly before their expiry. */
  readonly expiringTokens?: readonly number[];
  /** Empty unless the node is the leader. */
  readonly standbys?: readonly StandbyLag[];
  /** The latest fingerprints, oldest first. */
  readonly fingerprints?: readonly Fingerprint[];
  /** The first `MAX_WORKERS` waiting workers. */
  readonly workers: readonly WaitingWorker[];
}

/** The maximum number of workers in a report. */
export const MAX_WORKERS = 2_000;
/** A report has several fingerprints, because other members may lag or have a longer period. */
export const MAX_FINGERPRINTS = 16;
const TEXT = 4_096;
const COUNTED = ["freeDiskBytes", "heapUsedBytes", "heapLimitBytes"] as const;

function writeReport(to: Writer, report: NodeReport): void {
  to.count(report.appliedIndex);
  // 0 encodes an unknown value.
  for (const name of COUNTED) to.count((report[name] ?? -1) + 1);
  const ends = Object.entries(report.certificateEnds ?? {});
  to.count(ends.length);
  for (const [purpose, endMs] of ends) {
    to.string(purpose);
    to.count(endMs);
  }
  to.count(report.workers.length);
  for (const { queue, lease, owner } of report.workers) {
    to.string(queue);
    to.string(lease);
    to.string(owner);
  }
  to.count(report.blockedMs);
  to.count(report.holders);
  to.count(report.capacityPercent);
  to.count(Number(report.isShortOfMemory ?? false));
  writeZoneReport(to, report.zoneRules);
  to.count(report.stalledMs ?? 0);
  const { isDataMissing = false, expiringTokens = [] } = report;
  to.boolean(isDataMissing);
  to.count(expiringTokens.length);
  for (const id of expiringTokens) to.count(id);
  const { standbys = [] } = report;
  to.count(standbys.length);
  for (const { id, awayMs, behindMs, behindEntries } of standbys)
    for (const count of [id, awayMs, behindMs, behindEntries]) to.count(count);
  writeFingerprints(to, report);
  writeDiskReport(to, report);
  writeUsageReport(to, report);
  to.count(report.snapshotsInRow ?? 0);
  for (const [purpose] of ends) to.count(report.certificateLifetimes?.[purpose] ?? 0);
}

function writeFingerprints(to: Writer, { fingerprints = [] }: NodeReport): void {
  to.count(fingerprints.length);
  for (const { index, digest } of fingerprints) {
    to.count(index);
    to.string(digest);
  }
}

function readFingerprints(from: Reader): Partial<NodeReport> {
  const length = from.items("fingerprints", MAX_FINGERPRINTS);
  const fingerprints = Array.from({ length }, () => ({
    index: from.count("index"),
    digest: from.string("digest", TEXT),
  }));
  return length === 0 ? {} : { fingerprints };
}

function readStandbys(from: Reader): Partial<NodeReport> {
  const length = from.items("standbys", SHARED_LIMITS.maxMembers);
  const standbys = Array.from({ length }, () => ({
    id: from.count("standby") as NodeId,
    awayMs: from.count("awayMs"),
    behindMs: from.count("behindMs"),
    behindEntries: from.count("behindEntries"),
  }));
  return length === 0 ? {} : { standbys };
}

function readSnapshotsInRow(from: Reader): Partial<NodeReport> {
  const snapshotsInRow = from.count("snapshotsInRow");
  return snapshotsInRow === 0 ? {} : { snapshotsInRow };
}

function readLifetimes(from: Reader, purposes: readonly string[]): Partial<NodeReport> {
  const all = purposes.map(purpose => [purpose, from.count("lifetimeMs")] as const);
  return { certificateLifetimes: Object.fromEntries(all.filter(([, ms]) => ms > 0)) };
}

function readDataAndTokens(from: Reader): Partial<NodeReport> {
  const isDataMissing = from.boolean("isDataMissing");
  const length = from.items("expiringTokens", MAX_EXPIRING_TOKENS);
  return { isDataMissing, expiringTokens: Array.from({ length }, () => from.count("token")) };
}

function readReport(from: Reader): NodeReport {
  const appliedIndex = from.count("appliedIndex");
  const health: Partial<Record<(typeof COUNTED)[number], number>> = {};
  for (const name of COUNTED) {
    const value = from.count(name);
    if (value > 0) health[name] = value - 1;
  }
  const certificateEnds: Record<string, number> = {};
  for (let left = from.items("certificates", 16); left > 0; left--)
    certificateEnds[from.string("purpose", TEXT)] = from.count("endMs");
  const workers: WaitingWorker[] = [];
  for (let left = from.items("workers", MAX_WORKERS); left > 0; left--)
    workers.push({
      queue: from.string("queue", TEXT),
      lease: from.string("lease", TEXT),
      owner: from.string("owner", TEXT),
    });
  const blockedMs = from.count("blockedMs");
  const holders = from.count("holders");
  const capacityPercent = from.count("capacityPercent");
  const isShortOfMemory = from.count("isShortOfMemory") > 0;
  return {
    isShortOfMemory,
    appliedIndex,
    blockedMs,
    holders,
    capacityPercent,
    ...health,
    certificateEnds,
    workers,
    ...readZoneReport(from),
    stalledMs: from.count("stalledMs"),
    ...readDataAndTokens(from),
    ...readStandbys(from),
    ...readFingerprints(from),
    ...readDiskReport(from),
    ...readUsageReport(from),
    ...readSnapshotsInRow(from),
    ...readLifetimes(from, Object.keys(certificateEnds)),
  };
}

export const NODE_REPORT: Method<"report", NodeReport> = {
  code: RPC.nodeReport,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "report",
  writeReply: writeReport,
  readReply: readReport,
};
