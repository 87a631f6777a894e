/** Presents the records of a queue's workers to `queue.inspect` and to the diagnosis. */
import type { ResultOf } from "holdfast-protocol";
import type { ReadonlyState } from "../../../state/index.js";
import { isAtFault, type WorkerRecord, type WorkerRecords } from "./worker-records.js";

type Shown = NonNullable<ResultOf<"queue.inspect">["recentWorkers"]>[number];

export interface RecentWorker extends Shown {
  /** Present if the worker is at fault and still running. */
  readonly fault?: Fault;
}

export interface Fault {
  readonly lease: string;
  readonly failures: number;
  readonly evidence: number;
  readonly sinceMs: number;
}

/** A worker that takes a new lease for each item has none between its items. */
const WITHOUT_LEASE_MS = 60_000;
/** A worker that gets no further item cannot show that it has been repaired. */
const WITHOUT_ITEMS_MS = 3_600_000;

/** Returns the workers that are at fault first, and then those with the most failures. */
export function recentWorkers(
  records: WorkerRecords,
  state: ReadonlyState,
  queue: string,
  nowMs: number,
): RecentWorker[] {
  const found: RecentWorker[] = [];
  for (const record of records.of(queue)) {
    const totals = record.counts.totals(nowMs);
    const fault = faultOf(record, state, nowMs);
    if (totals.done + totals.failed === 0 && fault === null) continue;
    const hasError = record.lastError !== "" && (totals.failed > 0 || fault !== null);
    found.push({
      owner: record.owner,
      ...totals,
      ...(hasError ? { lastError: record.lastError } : {}),
      ...(fault === null ? {} : { isFailing: true, fault }),
    });
  }
  return found.sort(
    (a, b) =>
      Number(b.fault !== undefined) - Number(a.fault !== undefined) ||
      b.failed - a.failed ||
      b.done - a.done,
  );
}

function faultOf(record: WorkerRecord, state: ReadonlyState, nowMs: number): Fault | null {
  const { series, lease, lastMs } = record;
  const limitMs = state.leases.has(lease) ? WITHOUT_ITEMS_MS : WITHOUT_LEASE_MS;
  if (series === null || !isAtFault(record) || nowMs - lastMs >= limitMs) return null;
  const { failures, evidence } = series;
  return { lease, failures, evidence, sinceMs: Math.max(0, nowMs - series.sinceMs) };
}
