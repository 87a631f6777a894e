/**
 * Limits how many requests of one stream are in progress. At the limit, the stream is paused until
 * a request is answered, so a client cannot send faster than the cluster responds.
 */
import { CALL_BYTES } from "../../api/overload/memory.js";
import type { RpcStream } from "./method.js";

/** With a latency of 5 ms, this limit still allows 50,000 requests per second on one stream. */
const MAX_PENDING = 256;

export class RequestWindow {
  readonly #stream: RpcStream<unknown>;
  #size = 0;

  constructor(stream: RpcStream<unknown>) {
    this.#stream = stream;
    stream.whenOver(() => stream.source.account.charge(-this.#size * CALL_BYTES));
  }

  get size(): number {
    return this.#size;
  }

  begin(): void {
    this.#size += 1;
    this.#charge(CALL_BYTES);
    if (this.#size === MAX_PENDING) this.#stream.pause(true);
  }

  end(): void {
    this.#size -= 1;
    this.#charge(-CALL_BYTES);
    if (this.#size === MAX_PENDING - 1) this.#stream.pause(false);
  }

  #charge(bytes: number): void {
    if (!this.#stream.isOver) this.#stream.source.account.charge(bytes);
  }
}
