/**
 * Runs inside a node, which loads it with `--import`. It measures each event-loop iteration in CPU
 * time of the main thread, so that other processes on the machine do not change the result. Each
 * byte sent to the socket of the probe returns one reading and starts the next.
 */
import { openSync, readSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";

export interface ProbeReading {
  /** The CPU time of the longest iteration, and of all iterations together. */
  readonly longestMs: number;
  readonly busyMs: number;
  /** The highest heap usage, including garbage, and the highest resident size. */
  readonly heapMib: number;
  readonly residentMib: number;
}

const MIB = 1024 * 1024;
/** Memory is sampled after this much CPU time, because a sample costs more than a short iteration. */
const SAMPLE_EVERY_MS = 5;

function measure(socketPath: string): void {
  const file = openSync("/proc/thread-self/schedstat", "r");
  const text = Buffer.alloc(64);
  const threadMs = (): number => {
    // Linux updates the file only at a scheduler tick, or when the process asks for its CPU time.
    process.cpuUsage();
    return Number.parseInt(text.toString("latin1", 0, readSync(file, text, 0, 64, 0)), 10) / 1e6;
  };
  const empty = () => ({ longestMs: 0, busyMs: 0, heapMib: 0, residentMib: 0 });
  let reading = empty();
  let lastMs = threadMs();
  let sampledMs = 0;
  const sample = (): void => {
    sampledMs = lastMs;
    reading.heapMib = Math.max(reading.heapMib, getHeapStatistics().used_heap_size / MIB);
    reading.residentMib = Math.max(reading.residentMib, process.memoryUsage.rss() / MIB);
  };
  // An unreferenced immediate runs once in every iteration, but does not keep the loop awake.
  const iterated = (): void => {
    const nowMs = threadMs();
    reading.longestMs = Math.max(reading.longestMs, nowMs - lastMs);
    reading.busyMs += nowMs - lastMs;
    lastMs = nowMs;
    if (nowMs - sampledMs > SAMPLE_EVERY_MS) sample();
    setImmediate(iterated).unref();
  };
  setImmediate(iterated).unref();
  createServer(socket => {
    socket.unref().on("error", () => {});
    socket.on("data", () => {
      sample();
      socket.write(JSON.stringify(reading));
      reading = empty();
    });
  })
    .listen(socketPath)
    .unref();
}

const folder = new URL(import.meta.url).searchParams.get("folder");
if (isMainThread && folder !== null) measure(join(folder, `${process.pid}.probe`));
