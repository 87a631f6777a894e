/** prom-client's process metrics, adjusted so that the event-loop lag of an idle node is 0. */
import { collectDefaultMetrics, type Gauge, type Registry } from "prom-client";

/**
 * How often Node samples the event loop. With a shorter interval, sampling would wake an idle node
 * more often than the node's regular ticks do.
 */
const SAMPLE_EVERY_MS = 100;

/** Node measures the time between samples, so these statistics include the sampling interval. */
const LAGS = ["min", "max", "mean", "p50", "p90", "p99"] as const;

export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: SAMPLE_EVERY_MS });
  for (const name of LAGS) {
    const gauge = registry.getSingleMetric(`nodejs_eventloop_lag_${name}_seconds`);
    if (gauge !== undefined) withoutInterval(gauge as Gauge);
  }
}

function withoutInterval(gauge: Gauge): void {
  const set = gauge.set.bind(gauge) as (labels: object, seconds: number) => void;
  gauge.set = (labels: object | number, seconds?: number) => {
    // If there was no sample since the last reset, Node reports no mean and a minimum of 2^63 ns.
    const isSampled = seconds !== undefined && seconds < Number.MAX_SAFE_INTEGER / 1e9;
    set(labels as object, isSampled ? Math.max(0, seconds - SAMPLE_EVERY_MS / 1000) : 0);
  };
}
