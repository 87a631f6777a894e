/**
 * Limits the total memory of a connection's streams. Flow control is not enough, because it limits
 * neither an incomplete request that has been read nor a response that the client does not read.
 */
import type { EndOfTurn } from "../../base/ports.js";
import { Holdings } from "../holdings.js";
import { ERROR } from "./protocol.js";
import type { Http2Stream } from "./stream.js";

/** The memory overhead of one piece of a body. A client can send a body byte by byte. */
export const PIECE_BYTES = 256;
/** The largest buffer that a small piece of a body may keep in memory. */
const MAX_RETAINED_BYTES = 16 * 1024;

/** Copies a view that would keep a much larger buffer in memory. */
export const compact = (chunk: Buffer): Buffer =>
  chunk.buffer.byteLength > Math.max(MAX_RETAINED_BYTES, 2 * chunk.length)
    ? Buffer.from(chunk)
    : chunk;

export interface BufferLimits {
  /** The limit for headers and for bodies that are incomplete or queued. */
  readonly maxRequestBytes: number;
  /** The limit for unsent responses, not counting the largest. */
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
        // write. This error code tells clients that the outcome is unknown, and makes etcd clients
        // resume their watches.
        endOfTurn.schedule(() => stream.reset(ERROR.internal));
      },
    });
  }

  forget(stream: Http2Stream): void {
    this.requests.set(stream, 0);
    this.responses.set(stream, 0);
  }
}
