/** Defines a request that one replica can send to another, its reply, and the encoding of both. */
import type { Reader, Writer } from "../../../base/codec.js";

/**
 * The readers throw only `DecodeError`. A node that cannot decode a request does not reply. A
 * request is never null. A reply that is null or cannot be decoded counts as lost.
 */
export interface Method<Request, Reply> {
  /** One of `RPC`. */
  readonly code: number;
  /**
   * An urgent request is sent ahead of queued data, and may overtake requests that are not urgent.
   */
  readonly isUrgent: boolean;
  writeRequest(to: Writer, request: Request): void;
  readRequest(from: Reader): Request;
  writeReply(to: Writer, reply: Reply): void;
  readReply(from: Reader): Reply;
}

export type Handler<Request, Reply> = (request: Request, respond: (reply: Reply) => void) => void;
