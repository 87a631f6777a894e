/**
 * Generates request identities for clients that send none, such as etcd clients. A write with an
 * identity can be proposed again after a leader change and still takes effect only once. Without an
 * identity, the outcome of a write that was interrupted by a leader change would be unknown.
 */
import type { Random } from "../../../base/ports.js";
import { STATE_LIMITS } from "../../../state/index.js";
import type { RequestIdentity } from "../../coordinator/index.js";

/**
 * The limit on concurrent requests. The state stores only a limited number of responses per client,
 * and this limit stays below that number.
 */
const MAX_OPEN = STATE_LIMITS.requestWindowPerClient / 2;

export class RequestNumbers {
  readonly #client: string;
  /** The numbers of the requests that have no response yet, lowest first. */
  readonly #open = new Set<number>();
  #last = 0;

  constructor(random: Random) {
    const part = () =>
      random
        .below(2 ** 32)
        .toString(16)
        .padStart(8, "0");
    this.#client = part() + part();
  }

  /** Returns the identity for the next request, or null if too many requests are outstanding. */
  next(): RequestIdentity | null {
    if (this.#open.size >= MAX_OPEN) return null;
    const number = ++this.#last;
    this.#open.add(number);
    const [low = number] = this.#open;
    return { client: this.#client, number, low };
  }

  answered({ number }: RequestIdentity): void {
    this.#open.delete(number);
  }
}
