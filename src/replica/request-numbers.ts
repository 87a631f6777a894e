/**
 * Request identities that the node adds for clients that have none, such as etcd clients. With an
 * identity, a write that was in progress when the leader changed can be proposed again and takes
 * effect once. Without, its outcome would be unknown.
 */
import type { Random } from "../base/ports.js";
import { STATE_LIMITS } from "../state/index.js";
import type { RequestIdentity } from "./coordinator/index.js";

/** The state would not keep the responses of more concurrent requests. */
const MAX_OPEN = STATE_LIMITS.requestWindowPerClient / 2;

export class RequestNumbers {
  readonly #client: string;
  /** Numbers without a response, the lowest first. */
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
