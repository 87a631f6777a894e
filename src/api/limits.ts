/** Limits of the client API that tests can change. Others are in `LIMITS` of holdfast-protocol. */
import { LIMITS } from "holdfast-protocol";
import { SHARED_LIMITS } from "../base/limits.js";

const MIB = 1024 * 1024;

export const API_LIMITS = {
  maxRequestBytes: LIMITS.bodyBytes,
  /** One frame from a client. */
  maxFrameBytes: LIMITS.frameBytes,
  maxMessagesPerFrame: LIMITS.messagesPerFrame,
  /** Of one listener. */
  maxConnections: 10_000,
  maxPendingPerConnection: LIMITS.outstandingRequests,
  maxLeasesPerConnection: LIMITS.leasesPerMessage,
  /** Beyond it a connection's streams and requests pause. */
  maxWatchBacklogBytes: 8 * MIB,
  /** Requests of one connection that are incomplete or wait behind others; more are rejected. */
  maxBufferedRequestBytes: 64 * MIB,
  /** Of calls that wait for their client's turn. */
  maxQueuedCallBytes: 64 * MIB,
  maxConnectionBacklogBytes: SHARED_LIMITS.maxConnectionBacklogBytes,
} as const;

export type ApiLimits = { readonly [Name in keyof typeof API_LIMITS]: number };
