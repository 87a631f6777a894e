/**
 * Divides the parsing of pipelined HTTP/1.1 requests among event-loop iterations. Node parses all
 * the bytes of a read at once, and 64 KiB can hold more than 2,000 requests. The connections with
 * such requests also take turns to close, because Node aborts each unanswered request.
 */

import type { Slices } from "../fairness/slices.js";
import type { ClientSource } from "../fairness/source.js";
import type { ParsedSocket } from "./http-parser.js";

/** Parsing this many bytes of the shortest requests takes a few milliseconds. */
const PIECE_BYTES = 4 * 1024;
const EMPTY_LINE = Buffer.from("\r\n\r\n");
/** An empty line ends the headers of a request, and a second one ends a chunked body. */
const EMPTY_LINES_OF_ONE = 2;

/** Whether the chunk may hold many requests. A body with empty lines is divided too, harmlessly. */
function isPipelined(chunk: Buffer): boolean {
  let at = -EMPTY_LINE.length;
  for (let found = 0; found <= EMPTY_LINES_OF_ONE; found++) {
    at = chunk.indexOf(EMPTY_LINE, at + EMPTY_LINE.length);
    if (at < 0) return false;
  }
  return true;
}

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
  let hasPipelined = false;
  socket.emit = (event: string, ...rest: unknown[]): boolean => {
    if (event === "close" && hasPipelined && socket.parser) {
      slices.run(() => closeWithoutStacks(() => emit(event, ...rest)));
      return true;
    }
    const chunk = rest[0] as Buffer;
    if (event !== "data" || !socket.parser || !isPipelined(chunk)) return emit(event, ...rest);
    hasPipelined = true;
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
