/** Reads and overrides the private state of the sockets that Node's HTTP server owns. */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { Pausable } from "../fairness/source.js";

/** Node's server sets `_paused` while too many responses are unsent, and clears it later. */
type ServedSocket = Duplex & { readonly _paused?: boolean; readonly parser?: object | null };

/** `socket.pause()` alone has no effect, because the server resumes after each parsed request. */
export class PausableSocket implements Pausable {
  readonly #socket: Duplex;
  #isPaused = false;

  constructor(socket: ServedSocket) {
    this.#socket = socket;
    const { resume } = socket;
    socket.resume = () => {
      // Do not resume a socket that Node's server has paused, because the server asserts that no
      // data arrives on such a socket.
      const isPausedByServer = socket._paused === true && Boolean(socket.parser);
      return this.#isPaused || isPausedByServer ? socket : resume.call(socket);
    };
  }

  pause(): void {
    const socket = this.#socket;
    this.#isPaused = true;
    // Node's native parser reads from the socket without going through the stream, and only the
    // `pause` event stops the parser. The parser can be running even though the stream is paused,
    // because it restarts when a paused stream refills its buffer. In that state, `pause()` would
    // not emit the event, so emit the event directly.
    if (socket.isPaused()) socket.emit("pause");
    else socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }
}

/** `readableEnded` becomes true only after the buffered bytes have been read. */
export const hasSentEverything = (socket: Duplex): boolean =>
  (socket as Duplex & { _readableState?: { ended?: boolean } })._readableState?.ended === true;

/** Whether this is an upgrade request. Node sets `upgrade`, but its type declarations omit it. */
export const isUpgrade = (request: IncomingMessage): boolean =>
  (request as IncomingMessage & { readonly upgrade?: boolean }).upgrade === true;

/** Restores the state in which Node hands over a socket: data flows once a reader is attached. */
export function flowWhenRead(socket: Duplex): void {
  // The empty push completes the read that is still pending if the native parser was paused.
  Object.assign(socket, { readableFlowing: null }).push("");
}

/**
 * Call this when a request is answered before its body has fully arrived. If Node then tries to
 * close the connection, the close is delayed until the client has sent the rest of the body or the
 * request's time limit expires.
 *
 * The delay is needed because a client that is uploading, say, 20 MB reads the 413 response only
 * after the upload. Closing earlier would reset the connection and discard that response.
 */
export function closeWhenReceived(request: IncomingMessage): void {
  const { socket } = request;
  socket.destroySoon = () => {
    // Remove the override, so that the prototype's method applies again.
    Reflect.deleteProperty(socket, "destroySoon");
    if (request.complete) return socket.destroySoon();
    request.once("end", () => socket.destroy());
    socket.end();
  };
}
