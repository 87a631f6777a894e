/** Creates the options for the threads that handle client sockets. */
import { Worker } from "node:worker_threads";
import type { SocketThreadOptions } from "../transport/sockets/index.js";

/** Returns undefined for a count of 0, the default: the main thread then owns the sockets. */
export function socketThreads(count: number): SocketThreadOptions | undefined {
  if (count === 0) return undefined;
  const program = new URL("./socket-thread.js", import.meta.url);
  // Preloaded modules (`--require`, also in NODE_OPTIONS) are meant for the main thread only.
  const options = { execArgv: [], env: {} };
  return { count, start: workerData => new Worker(program, { ...options, workerData }) };
}
