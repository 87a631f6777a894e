/**
 * Limits the memory of responses that consist of many pages. An etcd client may ask for the whole
 * keyspace in one response, and may do so on a thousand streams at once.
 */
import { getHeapStatistics } from "node:v8";
import type { ApiContext } from "../../api/context.js";
import type { RpcCall } from "../grpc/method.js";
import { STATUS } from "../grpc/status.js";
import { holdfastError, ResultTooLarge } from "./errors.js";

type Call = Pick<RpcCall, "whenOver">;

/** The heap that a record needs until it is encoded, and the copies of its bytes in JSON. */
export const RECORD_HEAP_BYTES = 600;
export const JSON_COPIES = 3;

export const collectedPages = ({ memory }: ApiContext): CollectedPages =>
  new CollectedPages(getHeapStatistics().heap_size_limit / 4, () => memory.usage().sizeBytes);

export class CollectedPages {
  readonly #limitBytes: number;
  /** The bytes that each call holds, with the oldest call first. */
  readonly #calls = new Map<Call, number>();
  #bytes = 0;

  readonly #freeHeapBytes: () => number;
  /** Read only while no pages are held, because a later measurement would include the pages. */
  #heapLimitBytes = 0;

  /** `freeHeapBytes` returns the part of the heap that the state leaves for clients. */
  constructor(limitBytes: number, freeHeapBytes: () => number) {
    this.#freeHeapBytes = freeHeapBytes;
    this.#limitBytes = limitBytes;
  }

  /**
   * Records that the call holds another page until it is over, or throws if there is no room. The
   * oldest call never fails because of other calls, so one of the calls always finishes. Encoded
   * pages are outside the heap, so the oldest call may hold any amount of them.
   */
  add(call: Call, bytes: number, isEncoded: boolean): void {
    if (this.#calls.size === 0)
      this.#heapLimitBytes = Math.min(this.#limitBytes, this.#freeHeapBytes());
    const limitBytes = isEncoded ? this.#limitBytes : this.#heapLimitBytes;
    const before = this.#calls.get(call);
    const own = (before ?? 0) + bytes;
    this.#calls.set(call, own);
    this.#bytes += bytes;
    if (before === undefined) call.whenOver(() => this.#release(call));
    if (!isEncoded && own > limitBytes)
      throw new ResultTooLarge(
        "the result is too large for this node's heap; set a limit and read the range in pages",
      );
    if (this.#bytes > limitBytes && this.#calls.keys().next().value !== call)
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
