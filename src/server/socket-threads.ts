/** How many threads own the clients' sockets, and how one is started. */
import { Worker } from "node:worker_threads";
import type { SocketThreadOptions } from "../transport/sockets/index.js";

/** Returns undefined for a count of 0, the default: the main thread then owns the sockets. */
export function socketThreads(count: number): SocketThreadOptions | undefined {
  if (count === 0) return undefined;
  const program = new URL("./socket-thread.js", import.meta.url);
  // Modules that Node was told to load (`--require`, also in NODE_OPTIONS) are for the main thread.
  const options = { execArgv: [], env: {} };
  return { count, start: workerData => new Worker(program, { ...options, workerData }) };
}
