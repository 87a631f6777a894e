/**
 * Pauses a socket that Node's HTTP server reads. `socket.pause()` alone has no effect there, because
 * the server resumes the socket after every request that it has parsed.
 */
import type { Duplex } from "node:stream";
import type { Pausable } from "../overload/source.js";

/** Node's server sets `_paused` while too many responses are unsent, and later resumes by itself. */
type ServedSocket = Duplex & { readonly _paused?: boolean; readonly parser?: object | null };

function stayPaused<T>(this: T): T {
  return this;
}

export class PausableSocket implements Pausable {
  readonly #socket: ServedSocket;

  constructor(socket: Duplex) {
    this.#socket = socket;
  }

  pause(): void {
    const socket = this.#socket;
    socket.resume = stayPaused;
    // The native parser reads past the stream, and only this event stops it. A paused stream that
    // fills its buffer starts the parser again, and `pause()` would not repeat the event.
    if (socket.isPaused()) socket.emit("pause");
    else socket.pause();
  }

  resume(): void {
    const socket = this.#socket;
    // Restores the method of the prototype.
    Reflect.deleteProperty(socket, "resume");
    // The server asserts that no data arrives while it has paused the socket.
    if (socket._paused !== true || !socket.parser) socket.resume();
  }
}
