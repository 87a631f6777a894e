/**
 * What a connection owns and ends when it closes, in order of creation. A linked list through the
 * members and not a Set, for the reason given in base/number-map.ts. Used by connection.ts alone.
 */

/** Something that ends with its connection, or before. */
export interface ConnectionResource {
  /** Its links in the list of its connection's resources, which alone sets them. */
  before: ConnectionResource | null;
  after: ConnectionResource | null;
  /** The connection is closed; see Connection.close. */
  connectionClosed(abandon: boolean): void;
  /** The connection can take events again. */
  resumed?(): void;
  /** For a watch: whether it has sent, or will send, all changes up to this revision at once. */
  isUpTo?(revision: number): boolean;
  /** The revision up to which a stream got all its changes, given that of live streams. */
  deliveredRevision?(liveRevision: number): number;
}

export class ConnectionResources {
  #first: ConnectionResource | null = null;
  #last: ConnectionResource | null = null;

  /** Does nothing if it is in the list already. */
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

  /** Removes and returns all. */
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
