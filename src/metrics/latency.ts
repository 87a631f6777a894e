/**
 * The duration of operations: one array of buckets for each, so that counting costs nanoseconds.
 * Prometheus' text is created only on request.
 */
import { OPERATION_NAMES, type OperationName } from "holdfast-protocol";
import type { ObserveCall } from "../api/context.js";
import { Durations, histogramLines, totalOf } from "./histogram.js";

const BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];
const METRIC = "holdfast_operation_duration_seconds";

interface Buckets {
  readonly durations: Durations;
  errors: number;
}

export class Latencies {
  readonly #byName = new Map<OperationName, Buckets>(
    OPERATION_NAMES.map(name => [name, { durations: new Durations(BOUNDS_MS), errors: 0 }]),
  );

  /** The latency of a lock request includes the time in the queue. */
  readonly observe: ObserveCall = (operation, tookMs, ok) => {
    const buckets = this.#byName.get(operation);
    if (buckets === undefined) return;
    buckets.durations.add(tookMs);
    if (!ok) buckets.errors += 1;
  };

  /** Prometheus' text format; operations that were never called are left out. */
  render(): string {
    const lines = [
      `# HELP ${METRIC} How long operations took, from decoded request to answer.`,
      `# TYPE ${METRIC} histogram`,
    ];
    const errors = [
      "# HELP holdfast_operation_errors_total Operations answered with an error.",
      "# TYPE holdfast_operation_errors_total counter",
    ];
    for (const [name, buckets] of this.#byName) {
      if (totalOf(buckets.durations) === 0) continue;
      lines.push(...histogramLines(METRIC, `operation="${name}"`, buckets.durations));
      errors.push(`holdfast_operation_errors_total{operation="${name}"} ${buckets.errors}`);
    }
    return `${[...lines, ...errors].join("\n")}\n`;
  }
}
