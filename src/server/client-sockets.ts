/** Determines the socket threads and the limit on client connections, once at startup. */

import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { API_LIMITS } from "../api/limits.js";
import { COPIES } from "../transport/acceptors.js";
import { supportsReusePort } from "../transport/sockets/shared-port.js";
import type { Configuration } from "./configuration.js";
import { connectionsWithin, descriptorsAllowed } from "./descriptors.js";
import { connectionAdvice, heapBytes } from "./heap.js";
import type { ApiOptions } from "./listeners/index.js";
import type { NodeLogger } from "./logger.js";
import { socketThreads } from "./socket-threads.js";

function spawnListenerCopier(): ChildProcess {
  const program = fileURLToPath(new URL("./copy-listener.js", import.meta.url));
  // Settings such as NODE_OPTIONS are meant for the node only.
  return spawn(process.execPath, [program], {
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    env: {},
  });
}

const ACCEPTORS = supportsReusePort(process.versions.node) ? "reusePort" : spawnListenerCopier;

/** Logs a warning if the process lacks the file descriptors or the heap for the connections. */
export function clientSockets(
  configuration: Pick<Configuration, "maxConnections" | "socketThreads">,
  listeners: number,
  logger: Pick<NodeLogger, "warn">,
): Pick<ApiOptions, "socketThreads" | "acceptors" | "maxSockets" | "limits"> {
  const threads = socketThreads(configuration.socketThreads ?? 0);
  const maxConnections = configuration.maxConnections ?? API_LIMITS.maxConnections;
  const descriptors = descriptorsAllowed();
  // Socket threads accept connections without waiting for the main thread.
  const acceptors = process.platform === "linux" && threads === undefined ? ACCEPTORS : undefined;
  const wanted = (maxConnections + (acceptors === undefined ? 0 : COPIES)) * listeners;
  const connections = connectionsWithin(descriptors, wanted, threads?.count);
  if (connections !== null && connections < maxConnections * listeners)
    logger.warn(
      { connections, descriptors },
      `client connections are limited to ${connections} because this process can open only ` +
        `${descriptors} files; to allow more, raise LimitNOFILE= in the systemd unit or ulimit ` +
        "-n in the shell",
    );
  // An operator who raises the limit expects that many clients, whereas the default says nothing.
  const isRaised = maxConnections > API_LIMITS.maxConnections;
  const advice = isRaised ? connectionAdvice(heapBytes(), maxConnections) : null;
  if (advice !== null) logger.warn(advice);
  return {
    socketThreads: threads,
    acceptors,
    maxSockets: connections,
    limits: { ...API_LIMITS, maxConnections },
  };
}
