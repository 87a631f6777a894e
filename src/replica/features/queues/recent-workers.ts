/** Presents the records of a queue's workers to `queue.inspect` and to the diagnosis. */
import type { ResultOf } from "holdfast-protocol";
import type { ReadonlyState } from "../../../state/index.js";
import { type Fault, Faults } from "./faults.js";
import type { WorkerRecord, WorkerRecords } from "./worker-records.js";

type Shown = NonNullable<ResultOf<"queue.inspect">["recentWorkers"]>[number];

export interface RecentWorker extends Shown {
  /** Present if the worker is at fault and still running. */
  readonly fault?: Fault & { readonly lease: string };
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
  const workers = [...records.of(queue)];
  const faults = new Faults(
    workers,
    state.workQueues.get(queue)?.settings.maxAttempts !== 1,
    nowMs,
  );
  for (const record of workers) {
    const { done, failed } = record.counts.totals(nowMs);
    const fault = isRunning(record, state, nowMs) ? faults.of(record) : null;
    if (done + failed === 0 && fault === null) continue;
    const hasError = record.lastError !== "" && (failed > 0 || fault !== null);
    found.push({
      owner: record.owner,
      done,
      failed,
      ...(hasError ? { lastError: record.lastError } : {}),
      ...(fault === null ? {} : { isFailing: true, fault: { ...fault, lease: record.lease } }),
    });
  }
  return found.sort(
    (a, b) =>
      Number(b.fault !== undefined) - Number(a.fault !== undefined) ||
      b.failed - a.failed ||
      b.done - a.done,
  );
}

const isRunning = ({ lease, lastMs }: WorkerRecord, state: ReadonlyState, nowMs: number): boolean =>
  nowMs - lastMs < (state.leases.has(lease) ? WITHOUT_ITEMS_MS : WITHOUT_LEASE_MS);
