/** The durations and error counts of operations. */
import { OPERATION_NAMES, type OperationName } from "holdfast-protocol";
import type { ObserveCall } from "../api/context.js";
import { counter, type Family, histogram } from "./family.js";
import { Durations, totalOf } from "./histogram.js";

const BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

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

  /** Omits operations that were never called. */
  families(): Family[] {
    const called = [...this.#byName].filter(([, { durations }]) => totalOf(durations) > 0);
    return [
      histogram(
        "holdfast_operation_duration_seconds",
        "How long operations took, from decoded request to answer.",
        called.map(([operation, { durations }]) => [{ operation }, durations]),
      ),
      counter(
        "holdfast_operation_errors_total",
        "Operations answered with an error.",
        called.map(([operation, { errors }]) => ({ labels: { operation }, value: errors })),
      ),
    ];
  }
}
