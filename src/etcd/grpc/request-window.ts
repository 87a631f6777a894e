/**
 * Limits how many requests of one stream are in progress. Above that the stream is paused until
 * some are answered: a client that sends faster than the cluster answers waits, as at its own
 * socket.
 */
import type { RpcStream } from "./method.js";

/** A cluster that answers within 5 ms then still serves 50,000 a second on one stream. */
const MAX_PENDING = 256;

export class RequestWindow {
  readonly #stream: Pick<RpcStream<unknown>, "pause">;
  #size = 0;

  constructor(stream: Pick<RpcStream<unknown>, "pause">) {
    this.#stream = stream;
  }

  get size(): number {
    return this.#size;
  }

  begin(): void {
    this.#size += 1;
    if (this.#size === MAX_PENDING) this.#stream.pause(true);
  }

  end(): void {
    this.#size -= 1;
    if (this.#size === MAX_PENDING - 1) this.#stream.pause(false);
  }
}
