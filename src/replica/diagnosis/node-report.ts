/**
 * What a node tells the others about itself, for the diagnosis: how far it is, what will end soon,
 * and which workers wait there for items.
 */
import type { Reader, Writer } from "../../base/codec.js";
import type { Method } from "../rpc/method.js";
import { RPC } from "../rpc/wire.js";

/** What the replica cannot know itself. Absent: unknown. */
export interface NodeHealth {
  /** On the disk of the data directory. */
  readonly freeDiskBytes?: number;
  /** In milliseconds since 1970, by purpose: `client`, `peer`. */
  readonly certificateEnds?: Readonly<Record<string, number>>;
  readonly heapUsedBytes?: number;
  readonly heapLimitBytes?: number;
}

/** A worker that waits for an item. */
export interface WaitingWorker {
  readonly queue: string;
  /** "": it has none yet. */
  readonly lease: string;
  readonly owner: string;
}

export interface NodeReport extends NodeHealth {
  /** The last entry that is applied there. */
  readonly appliedIndex: number;
  /** For how long the leader has not accepted its commands; 0 if it does, or if that is unknown. */
  readonly blockedMs: number;
  /** The first ones. */
  readonly workers: readonly WaitingWorker[];
}

/** More are not told of. */
export const MAX_WORKERS = 2_000;
const TEXT = 4_096;
const COUNTED = ["freeDiskBytes", "heapUsedBytes", "heapLimitBytes"] as const;

function writeReport(to: Writer, report: NodeReport): void {
  to.count(report.appliedIndex);
  // 0: unknown.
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
  // The report of a 0.3.0 member ends here.
  const blockedMs = from.remaining > 0 ? from.count("blockedMs") : 0;
  return { appliedIndex, blockedMs, ...health, certificateEnds, workers };
}

export const NODE_REPORT: Method<"report", NodeReport> = {
  code: RPC.nodeReport,
  isUrgent: false,
  writeRequest: () => {},
  readRequest: () => "report",
  writeReply: writeReport,
  readReply: readReport,
};
