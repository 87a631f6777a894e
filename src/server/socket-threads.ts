/** Creates the options for the threads that handle client sockets. */
import { Worker } from "node:worker_threads";
import type { SocketThreadOptions } from "../transport/sockets/index.js";

/**
 * Returns undefined if `count` is 0, which is the default. The main thread then owns the sockets.
 */
export function socketThreads(count: number): SocketThreadOptions | undefined {
  if (count === 0) return undefined;
  const program = new URL("./socket-thread.js", import.meta.url);
  // Preloaded modules (`--require`, also in NODE_OPTIONS) are meant for the main thread only.
  const options = { execArgv: [], env: {} };
  return { count, start: workerData => new Worker(program, { ...options, workerData }) };
}
