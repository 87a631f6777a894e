/**
 * Pauses a socket that is owned by Node's HTTP server. `socket.pause()` alone has no effect on such
 * a socket, because the server resumes the socket after parsing each request.
 */
import type { Duplex } from "node:stream";
import type { Pausable } from "./fairness/source.js";

/** Node's server sets `_paused` while too many responses are unsent, and resumes automatically. */
type ServedSocket = Duplex & { readonly _paused?: boolean; readonly parser?: object | null };

export class PausableSocket implements Pausable {
  readonly #socket: Duplex;
  #isPaused = false;

  constructor(socket: ServedSocket) {
    this.#socket = socket;
    const { resume } = socket;
    socket.resume = () => {
      // The server asserts that no data arrives while it has paused the socket itself.
      const isPausedByServer = socket._paused === true && Boolean(socket.parser);
      return this.#isPaused || isPausedByServer ? socket : resume.call(socket);
    };
  }

  pause(): void {
    const socket = this.#socket;
    this.#isPaused = true;
    // The native parser bypasses the stream, and only the `pause` event stops the parser. The
    // parser restarts when a paused stream fills its buffer. `pause()` does not emit the event on a
    // stream that is already paused, so emit it directly.
    if (socket.isPaused()) socket.emit("pause");
    else socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }
}
