/**
 * Resolves host names. DNS may be slow or unavailable while the cluster is healthy, so the last
 * result is cached and used if a lookup takes too long.
 *
 * Only one lookup per name runs at a time. Each lookup occupies one of Node's four pool threads, so
 * several slow lookups could leave no thread for log writes.
 */
import { type LookupAddress, lookup } from "node:dns";
import type { Cancel } from "../../base/ports.js";

export type Addresses = readonly LookupAddress[];
type Found = (error: Error | null, addresses: Addresses) => void;
export type Lookup = (host: string, found: Found) => void;

/**
 * The time limit for one lookup. With one or two name servers, the system resolver times out before
 * this limit.
 */
const LOOKUP_LIMIT_MS = 15_000;
/**
 * The maximum number of cached names. It exceeds the number of peer URLs that a cluster can have.
 */
const MAX_KEPT = 1_024;

const systemLookup: Lookup = (host, found) => {
  lookup(host, { all: true }, (error, addresses) => found(error, error === null ? addresses : []));
};

export class HostNames {
  readonly #lookup: Lookup;
  readonly #known = new Map<string, Addresses>();
  readonly #waiting = new Map<string, Set<Found>>();

  constructor(lookup: Lookup = systemLookup) {
    this.#lookup = lookup;
  }

  /**
   * Resolves `host` and, unless cancelled, calls `found` once with either an error or at least one
   * address. If the lookup takes longer than `patienceMs`, the cached addresses are used.
   */
  find(host: string, patienceMs: number, found: Found): Cancel {
    const end: Found = (error, addresses) => {
      clearTimeout(patience);
      clearTimeout(limit);
      waiting.delete(end);
      const known = this.#known.get(host) ?? [];
      if (error !== null && known.length > 0) found(null, known);
      else found(error, addresses);
    };
    const late = new Error(`the DNS lookup timed out after ${LOOKUP_LIMIT_MS} ms`);
    const patience = setTimeout(() => {
      if (this.#known.has(host)) end(late, []);
    }, patienceMs);
    const limit = setTimeout(() => end(late, []), LOOKUP_LIMIT_MS);
    const waiting = this.#ask(host);
    waiting.add(end);
    return () => {
      clearTimeout(patience);
      clearTimeout(limit);
      waiting.delete(end);
    };
  }

  /**
   * Starts a lookup unless one is already in progress. Returns the set of callers that are waiting
   * for the result.
   */
  #ask(host: string): Set<Found> {
    const present = this.#waiting.get(host);
    if (present !== undefined) return present;
    const waiting = new Set<Found>();
    this.#waiting.set(host, waiting);
    this.#lookup(host, (error, addresses) => {
      this.#waiting.delete(host);
      const failure =
        error ?? (addresses.length === 0 ? new Error("the name has no address") : null);
      if (failure === null) this.#keep(host, addresses);
      for (const end of [...waiting]) end(failure, addresses);
    });
    return waiting;
  }

  #keep(host: string, addresses: Addresses): void {
    this.#known.delete(host);
    this.#known.set(host, addresses);
    const [oldest] = this.#known.keys();
    if (this.#known.size > MAX_KEPT && oldest !== undefined) this.#known.delete(oldest);
  }
}
