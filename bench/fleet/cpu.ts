/** Measures the CPU time that the nodes, the drivers and all other processes have really got. */
import { readFileSync } from "node:fs";
import { processorMs } from "../processes.js";

/** The unit of /proc/stat. */
const TICK_MS = 10;

export interface CpuTimes {
  readonly atMs: number;
  readonly nodes: number;
  readonly drivers: number;
  /** Other programs and the kernel's threads, without the benchmark's own process. */
  readonly others: number;
  /** The time for which the host of a virtual machine has withheld a core. */
  readonly stolen: number;
}

/** Each figure is a percentage of one core. */
export type CpuPercent = Omit<CpuTimes, "atMs">;

/** Returns a function that adds up the CPU time of processes, including those that have exited. */
function totalOf(processes: readonly { readonly pid?: number | undefined }[]): () => number {
  const lastSeen = new Map<number, number>();
  return () => {
    for (const { pid = 0 } of processes)
      lastSeen.set(pid, Math.max(processorMs(pid) ?? 0, lastSeen.get(pid) ?? 0));
    return [...lastSeen.values()].reduce((all, one) => all + one, 0);
  };
}

/** The caller may replace a process in the lists, and must read the meter just before a kill. */
export function cpuMeter(
  nodeProcesses: Parameters<typeof totalOf>[0],
  driverProcesses: Parameters<typeof totalOf>[0],
): () => CpuTimes {
  const [ofNodes, ofDrivers] = [totalOf(nodeProcesses), totalOf(driverProcesses)];
  const ofBenchmark = totalOf([process]);
  return () => {
    const fields = readFileSync("/proc/stat", "utf8").split(/\s+/, 9).slice(1);
    const ms = fields.map(ticks => Number(ticks) * TICK_MS);
    const [user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0, stolen = 0] = ms;
    const [nodes, drivers] = [ofNodes(), ofDrivers()];
    const others = user + nice + system + irq + softIrq - nodes - drivers - ofBenchmark();
    return { atMs: performance.now(), nodes, drivers, others, stolen };
  };
}

export function percentBetween(from: CpuTimes, to: CpuTimes): CpuPercent {
  const percent = (who: keyof CpuPercent): number =>
    Math.max(Math.round((100 * (to[who] - from[who])) / (to.atMs - from.atMs)), 0);
  return {
    nodes: percent("nodes"),
    drivers: percent("drivers"),
    others: percent("others"),
    stolen: percent("stolen"),
  };
}
