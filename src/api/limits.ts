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
  /** On a WebSocket, this limit applies separately to each `CallClass`. */
  maxPendingPerConnection: LIMITS.outstandingRequests,
  maxLeasesPerConnection: LIMITS.leasesPerMessage,
  /** Above this much unsent data, a connection's streams and requests are paused. */
  maxWatchBacklogBytes: 8 * MIB,
  /** The maximum total size of the incomplete and queued requests on one connection. */
  maxBufferedRequestBytes: 64 * MIB,
  /** The largest window for heavy writes, such as range deletes. */
  maxRunningCalls: 100,
  /** The largest window for large writes. A single write may be larger. */
  maxRunningCallBytes: 16 * MIB,
  /**
   * The maximum total size of the queued writes. Above the limit, the client with the most queued
   * data has its newest call rejected.
   */
  maxQueuedCallBytes: 64 * MIB,
  /**
   * How long a write may stay queued. This is shorter than the usual client timeout, so that the
   * client is still waiting for the response and learns that nothing was written.
   */
  maxQueuedWriteMs: 8_000,
  maxConnectionBacklogBytes: SHARED_LIMITS.maxConnectionBacklogBytes,
} as const;

export type ApiLimits = { readonly [Name in keyof typeof API_LIMITS]: number };
