/**
 * Pauses a socket that Node's HTTP server reads. `socket.pause()` alone has no effect there,
 * because the server resumes the socket after every request that it has parsed.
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
    // The native parser bypasses the stream, and only this event stops it. A paused stream that
    // fills its buffer restarts the parser, and `pause()` would not emit the event again.
    if (socket.isPaused()) socket.emit("pause");
    else socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#socket.resume();
  }
}
