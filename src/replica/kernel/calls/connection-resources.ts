/**
 * The resources that a connection owns, in order of creation. When the connection closes, it closes
 * these resources. The list is an intrusive linked list instead of a Set, for the reason given in
 * base/number-map.ts. Only connection.ts uses the list.
 */

/** A resource that lives no longer than its connection. */
export interface ConnectionResource {
  /** The links of the connection's resource list. Only the list sets them. */
  before: ConnectionResource | null;
  after: ConnectionResource | null;
  /** Called when the connection closes. See `Connection.close`. */
  connectionClosed(abandon: boolean): void;
  /** Called when the connection can accept events again. */
  resumed?(): void;
  /**
   * Watches only: whether all changes up to this revision have been sent or are about to be sent.
   */
  isUpTo?(revision: number): boolean;
  /**
   * Returns the revision up to which this stream has delivered all its changes. `liveRevision` is
   * the revision that live streams have reached.
   */
  deliveredRevision?(liveRevision: number): number;
}

export class ConnectionResources {
  #first: ConnectionResource | null = null;
  #last: ConnectionResource | null = null;

  get isEmpty(): boolean {
    return this.#first === null;
  }

  /** Does nothing if the resource is already in the list. */
  add(resource: ConnectionResource): void {
    if (this.#has(resource)) return;
    resource.before = this.#last;
    if (this.#last === null) this.#first = resource;
    else this.#last.after = resource;
    this.#last = resource;
  }

  /** Does nothing if the resource is not in the list. */
  remove(resource: ConnectionResource): void {
    if (!this.#has(resource)) return;
    const { before, after } = resource;
    if (before === null) this.#first = after;
    else before.after = after;
    if (after === null) this.#last = before;
    else after.before = before;
    resource.before = null;
    resource.after = null;
  }

  /** Returns a copy of the list, so that the caller can remove resources while iterating. */
  all(): ConnectionResource[] {
    const all: ConnectionResource[] = [];
    for (let one = this.#first; one !== null; one = one.after) all.push(one);
    return all;
  }

  /** Removes and returns all resources. */
  takeAll(): ConnectionResource[] {
    const all = this.all();
    for (const one of all) {
      one.before = null;
      one.after = null;
    }
    this.#first = null;
    this.#last = null;
    return all;
  }

  #has(resource: ConnectionResource): boolean {
    return resource.before !== null || this.#first === resource;
  }
}
