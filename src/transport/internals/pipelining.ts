/**
 * Divides the parsing of HTTP/1.1 among event-loop iterations. Node parses all the bytes of a read
 * at once, and 64 KiB can hold more than 2,000 pipelined requests, or 10,000 chunks of a body. The
 * connections with such input also take turns to close, because Node aborts each open request.
 */

import type { Slices } from "../fairness/slices.js";
import type { ClientSource } from "../fairness/source.js";
import type { ParsedSocket } from "./http-parser.js";

/** Parsing this many bytes of the shortest requests takes a few milliseconds. */
const PIECE_BYTES = 4 * 1024;
const EMPTY_LINE = Buffer.from("\r\n\r\n");
/** An empty line ends the headers of a request, and a second one ends a chunked body. */
const EMPTY_LINES_OF_ONE = 2;
const LINE_BREAK = Buffer.from("\r\n");
/** A single request rarely has more lines. Each chunk of a body takes two lines. */
const LINES_OF_ONE = 128;

function occursMoreThan(times: number, pattern: Buffer, chunk: Buffer): boolean {
  let at = -pattern.length;
  for (let found = 0; found <= times; found++) {
    at = chunk.indexOf(pattern, at + pattern.length);
    if (at < 0) return false;
  }
  return true;
}

/** Whether a read may hold many requests or chunks. Dividing a body of many lines is harmless. */
const isExpensive = (chunk: Buffer): boolean =>
  occursMoreThan(EMPTY_LINES_OF_ONE, EMPTY_LINE, chunk) ||
  (chunk.length > PIECE_BYTES / 4 && occursMoreThan(LINES_OF_ONE, LINE_BREAK, chunk));

const ignore = (): void => {};

/** The limit on stack frames that `closeWithoutStacks` has replaced, or null. */
let stackFrames: number | null = null;

function restoreStacks(): void {
  if (stackFrames !== null) Error.stackTraceLimit = stackFrames;
  stackFrames = null;
}

/**
 * Node's `close` listener creates an error for each unanswered request, and the stack traces take
 * most of that time. `restoreStacks` is also the next listener, so that later errors have a stack.
 */
function closeWithoutStacks(emitClose: () => void): void {
  stackFrames ??= Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    emitClose();
  } finally {
    restoreStacks();
  }
}

/** Call this after Node's HTTP server has received the socket. */
export function parseInSlices(socket: ParsedSocket, source: ClientSource, slices: Slices): void {
  socket.on("close", restoreStacks);
  // With a `data` listener, Node's parser gets its input from the stream and not from the handle.
  socket.on("data", ignore).off("data", ignore);
  const emit = socket.emit.bind(socket) as (event: string, ...rest: unknown[]) => boolean;
  const resume = (): void => source.pause("parsing", false);
  let wasExpensive = false;
  socket.emit = (event: string, ...rest: unknown[]): boolean => {
    if (event === "close" && wasExpensive && socket.parser) {
      slices.run(() => closeWithoutStacks(() => emit(event, ...rest)));
      return true;
    }
    const chunk = rest[0] as Buffer;
    if (event !== "data" || !socket.parser || !isExpensive(chunk)) return emit(event, ...rest);
    wasExpensive = true;
    const parsed = slices.isSpent ? 0 : Math.min(PIECE_BYTES, chunk.length);
    // A stream that is not paused would emit the returned bytes immediately, out of order.
    source.pause("parsing", true);
    if (parsed < chunk.length) socket.unshift(chunk.subarray(parsed));
    if (parsed === 0) slices.later(resume);
    else {
      // Resume first, because a request for an upgrade must be able to stop the stream.
      resume();
      slices.now(() => emit("data", chunk.subarray(0, parsed)));
    }
    return true;
  };
}
