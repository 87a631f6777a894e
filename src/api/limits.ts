/**
 * The limits of the client API that tests can override. The other limits are in `LIMITS` of
 * holdfast-protocol.
 */
import { LIMITS } from "holdfast-protocol";
import { SHARED_LIMITS } from "../base/limits.js";

const MIB = 1024 * 1024;

export const API_LIMITS = {
  maxRequestBytes: LIMITS.bodyBytes,
  /** The maximum size of a WebSocket frame from a client. */
  maxFrameBytes: LIMITS.frameBytes,
  maxMessagesPerFrame: LIMITS.messagesPerFrame,
  /** The maximum number of connections per listener. */
  maxConnections: 10_000,
  maxPendingPerConnection: LIMITS.outstandingRequests,
  maxLeasesPerConnection: LIMITS.leasesPerMessage,
  /** Above this much unsent data, a connection's streams and requests are paused. */
  maxWatchBacklogBytes: 8 * MIB,
  /** The maximum total size of the incomplete and queued requests on one connection. */
  maxBufferedRequestBytes: 64 * MIB,
  /** The maximum total size of the expensive calls that are queued. */
  maxQueuedCallBytes: 64 * MIB,
  maxConnectionBacklogBytes: SHARED_LIMITS.maxConnectionBacklogBytes,
} as const;

export type ApiLimits = { readonly [Name in keyof typeof API_LIMITS]: number };
