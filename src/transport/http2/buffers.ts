/**
 * Limits the total memory of a connection's streams. Flow control alone is not enough, because it
 * limits neither the incomplete requests that the server has already read nor the responses that
 * the client has not read.
 */
import type { EndOfTurn } from "../../base/ports.js";
import { Holdings } from "../holdings.js";
import { ERROR } from "./protocol.js";
import type { Http2Stream } from "./stream.js";

/**
 * The memory overhead of each chunk of a body. The overhead matters if a client sends one byte at a
 * time.
 */
export const PIECE_BYTES = 256;
/** A small chunk is copied if it is a view of a buffer that is larger than this size. */
const MAX_RETAINED_BYTES = 16 * 1024;

/** Copies `chunk` if it is a view that would keep a much larger buffer in memory. */
export const compact = (chunk: Buffer): Buffer =>
  chunk.buffer.byteLength > Math.max(MAX_RETAINED_BYTES, 2 * chunk.length)
    ? Buffer.from(chunk)
    : chunk;

export interface BufferLimits {
  /** The memory limit for request headers and for request bodies that are incomplete or queued. */
  readonly maxRequestBytes: number;
  /** The memory limit for unsent responses, not counting the largest response. */
  readonly maxUnsentBytes: number;
}

export class StreamBuffers {
  readonly requests: Holdings<Http2Stream>;
  readonly responses: Holdings<Http2Stream>;

  constructor({ maxRequestBytes, maxUnsentBytes }: BufferLimits, endOfTurn: EndOfTurn) {
    this.requests = new Holdings({
      limitBytes: maxRequestBytes,
      sparesLargest: false,
      evict: stream => {
        if (stream.reader?.overflowed === undefined) stream.reset(ERROR.enhanceYourCalm);
        else stream.reader.overflowed(maxRequestBytes);
      },
    });
    this.responses = new Holdings({
      limitBytes: maxUnsentBytes,
      sparesLargest: true,
      evict: stream => {
        stream.abandon();
        // The reset is deferred, because a service does not expect its call to close during a
        // write. The error code INTERNAL_ERROR tells clients that the outcome is unknown. It also
        // makes etcd clients resume their watches.
        endOfTurn.schedule(() => stream.reset(ERROR.internal));
      },
    });
  }

  forget(stream: Http2Stream): void {
    this.requests.set(stream, 0);
    this.responses.set(stream, 0);
  }
}
