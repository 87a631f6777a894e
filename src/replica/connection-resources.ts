/**
 * The resources that a connection owns and ends when it closes, in order of creation. This is an
 * intrusive linked list instead of a Set, for the reason given in base/number-map.ts. Only
 * connection.ts uses it.
 */

/** A resource that lives no longer than its connection. */
export interface ConnectionResource {
  /** The links of the connection's resource list. Only the list sets them. */
  before: ConnectionResource | null;
  after: ConnectionResource | null;
  /** The connection is closed; see Connection.close. */
  connectionClosed(abandon: boolean): void;
  /** The connection can take events again. */
  resumed?(): void;
  /** For a watch: whether it has sent, or will send, all changes up to this revision at once. */
  isUpTo?(revision: number): boolean;
  /** Returns the revision up to which this stream has all its changes, given the live revision. */
  deliveredRevision?(liveRevision: number): number;
}

export class ConnectionResources {
  #first: ConnectionResource | null = null;
  #last: ConnectionResource | null = null;

  /** Does nothing if the resource is already in the list. */
  add(resource: ConnectionResource): void {
    if (this.#has(resource)) return;
    resource.before = this.#last;
    if (this.#last === null) this.#first = resource;
    else this.#last.after = resource;
    this.#last = resource;
  }

  /** Does nothing if it is not in the list. */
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

  /** A copy of the list, so that resources may be removed during an iteration. */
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
