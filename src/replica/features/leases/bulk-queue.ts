/**
 * Holds the requests for many leases that have not been sent to the leader yet. Half of the leases
 * that leave the queue come from the clients with the fewest queued leases, so that small requests
 * go first. For the other half, clients are served round robin, so that large requests do not
 * starve. The client with the most queued leases gives way when the queue is full. A client that
 * floods the node therefore neither displaces the keep-alives of other clients nor delays them for
 * long.
 */
import type { ClientAccount } from "../../coordinator/index.js";

export interface BulkRequest {
  /** The number of leases. */
  readonly size: number;
  /** All requests without an account count as one client. */
  readonly account: ClientAccount | undefined;
  readonly answered: boolean;
}

interface Client<Request> {
  /** The client's requests, in order of arrival. */
  readonly requests: Set<Request>;
  leases: number;
}

export class BulkQueue<Request extends BulkRequest> {
  readonly #fail: (request: Request) => void;
  /** The clients that have queued requests, in round-robin order. */
  readonly #clients = new Map<ClientAccount | undefined, Client<Request>>();
  #leases = 0;
  /** The leases taken from the smallest clients, minus the leases taken round robin. */
  #smallestLead = 0;

  /** `fail` is called for each request that the queue drops. */
  constructor(fail: (request: Request) => void) {
    this.#fail = fail;
  }

  get isEmpty(): boolean {
    return this.#leases === 0;
  }

  /**
   * Drops requests of larger clients until `request` fits within `maxLeases`. Returns false if the
   * request's own client would be the largest.
   */
  makeRoom({ size, account }: Request, maxLeases: number): boolean {
    while (this.#leases + size > maxLeases) {
      let most = size + (this.#clients.get(account)?.leases ?? 0);
      let victim: Request | undefined;
      for (const { requests, leases } of this.#clients.values()) {
        if (leases <= most) continue;
        most = leases;
        [victim] = requests;
      }
      if (victim === undefined) return false;
      this.#drop(victim);
    }
    return true;
  }

  push(request: Request): void {
    const client = this.#clients.get(request.account) ?? { requests: new Set(), leases: 0 };
    this.#clients.set(request.account, client);
    client.requests.add(request);
    client.leases += request.size;
    this.#leases += request.size;
  }

  /** Removes the next requests, until they have `leases` leases or more. */
  take(leases: number): Request[] {
    const taken: Request[] = [];
    if (leases <= 0 || this.isEmpty) return taken;
    const roundRobin = this.#clients.values();
    const smallestLast = [...this.#clients.values()].sort((a, b) => a.leases - b.leases).reverse();
    for (let left = leases; left > 0; ) {
      while (smallestLast.at(-1)?.leases === 0) smallestLast.pop();
      const isSmallest = this.#smallestLead <= 0;
      const client = isSmallest ? smallestLast.at(-1) : roundRobin.next().value;
      if (client === undefined) break;
      const [request] = client.requests;
      if (request === undefined) break;
      taken.push(request);
      left -= request.size;
      this.#smallestLead += isSmallest ? request.size : -request.size;
      this.#remove(request);
      // The client moves to the end of the map, where `roundRobin` reaches it again.
      if (this.#clients.delete(request.account)) this.#clients.set(request.account, client);
    }
    if (this.isEmpty) this.#smallestLead = 0;
    return taken;
  }

  /** Drops the requests of the clients that have gone, which would fill the memory budget. */
  dropAbandoned(): void {
    for (const [account, { requests }] of this.#clients)
      if (account?.isGone) for (const request of requests) this.#drop(request);
  }

  removeAnswered(): void {
    for (const { requests } of this.#clients.values())
      for (const request of requests) if (request.answered) this.#remove(request);
  }

  #drop(request: Request): void {
    this.#remove(request);
    this.#fail(request);
  }

  #remove(request: Request): void {
    const client = this.#clients.get(request.account);
    if (client?.requests.delete(request) !== true) return;
    client.leases -= request.size;
    this.#leases -= request.size;
    if (client.requests.size === 0) this.#clients.delete(request.account);
  }
}
