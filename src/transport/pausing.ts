/**
 * Pauses a socket that is owned by Node's HTTP server. `socket.pause()` alone has no effect on such
 * a socket, because the server resumes the socket after parsing each request.
 */
import type { Duplex } from "node:stream";
import type { Pausable } from "./fairness/source.js";

/**
 * Node's server sets `_paused` while too many responses are unsent, and later resumes the socket
 * automatically.
 */
type ServedSocket = Duplex & { readonly _paused?: boolean; readonly parser?: object | null };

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
