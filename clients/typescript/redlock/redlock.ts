/** The `Redlock` class, backed by one Holdfast cluster. */
import { invalid } from "./errors.js";
import { GrantTaker } from "./grant.js";
import type { Taker } from "./hold.js";
import { Locker } from "./locker.js";
import type { HoldfastClient, Settings } from "./types.js";

/**
 * The API of redlock 5 on top of a Holdfast client: `new Redlock([connect()])`. Pass exactly one
 * client. A Holdfast cluster provides its own quorum, and several clusters would be independent of
 * each other.
 */
export class Redlock extends Locker {
  readonly clients: ReadonlySet<HoldfastClient>;
  /** @internal */
  readonly taker: Taker;

  /** Throws `INVALID_PARAMETER` unless `clients` contains exactly one Holdfast client. */
  constructor(clients: Iterable<HoldfastClient>, settings?: Partial<Settings>) {
    super(settings);
    this.clients = new Set(Symbol.iterator in Object(clients) ? clients : []);
    const [client] = this.clients;
    // This check catches Redis clients, which a program still passes if its migration changed only
    // the import.
    if (this.clients.size !== 1 || typeof client?.session !== "function")
      throw invalid("clients", "exactly one Holdfast client, as in new Redlock([connect()])");
    this.taker = new GrantTaker(client, error => void this.emit("error", error));
  }
}
