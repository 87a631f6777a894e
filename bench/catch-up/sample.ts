/** Reads a node's position in the log, and what the node uses of the machine. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** A metric is NaN if the node is not running, or if its release lacks the metric. */
export interface Sample {
  readonly term: number;
  readonly applied: number;
  readonly snapshot: number;
  readonly installed: number;
  readonly memoryMb: number;
  readonly diskMb: number;
}

/** Returns a metric's value, or NaN if the node did not report the metric. */
export type Metrics = (name: string) => number;

export async function readMetrics(url: string): Promise<Metrics> {
  const page = await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(3_000) })
    .then(response => response.text())
    .catch(() => "");
  return name => Number(new RegExp(`^${name} (.+)`, "m").exec(page)?.[1]);
}

export const directoryBytes = (directory: string): number =>
  readdirSync(directory)
    .map(name => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0);

export async function sample(url: string, directory: string): Promise<Sample> {
  const metric = await readMetrics(url);
  return {
    term: metric("holdfast_term"),
    applied: metric("holdfast_applied_index"),
    snapshot: metric("holdfast_snapshot_index"),
    installed: metric("holdfast_snapshots_installed_total"),
    memoryMb: Math.round(metric("process_resident_memory_bytes") / 1e6),
    diskMb: Math.round(directoryBytes(directory) / 1e6),
  };
}
