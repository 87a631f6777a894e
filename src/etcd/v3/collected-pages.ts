/**
 * Limits the memory of responses that consist of many pages. An etcd client may ask for the whole
 * keyspace in one response, and may do so on a thousand streams at once.
 */
import type { RpcCall } from "../grpc/method.js";
import { STATUS } from "../grpc/status.js";
import { holdfastError, ResultTooLarge } from "./errors.js";

type Call = Pick<RpcCall, "whenOver">;

export class CollectedPages {
  readonly #limitBytes: number;
  /** The bytes that each call holds, with the oldest call first. */
  readonly #calls = new Map<Call, number>();
  #bytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /**
   * Records that the call holds another page until it is over, or throws if there is no room. The
   * oldest call never fails because of other calls, so one of the calls always finishes. Encoded
   * pages are outside the heap, so the oldest call may hold any amount of them.
   */
  add(call: Call, bytes: number, isEncoded: boolean): void {
    const before = this.#calls.get(call);
    const own = (before ?? 0) + bytes;
    this.#calls.set(call, own);
    this.#bytes += bytes;
    if (before === undefined) call.whenOver(() => this.#release(call));
    if (!isEncoded && own > this.#limitBytes)
      throw new ResultTooLarge(
        "the result is too large for this node's heap; set a limit and read the range in pages",
      );
    if (this.#bytes > this.#limitBytes && this.#calls.keys().next().value !== call)
      throw holdfastError(
        STATUS.resourceExhausted,
        "too many large ranges are being read; retry, or set a limit and read the range in pages",
      );
  }

  #release(call: Call): void {
    this.#bytes -= this.#calls.get(call) ?? 0;
    this.#calls.delete(call);
  }
}
