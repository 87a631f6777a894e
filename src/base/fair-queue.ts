/**
 * A queue that serves addresses round-robin, and the connections of each address round-robin. A
 * client cannot increase its share by sending more requests or opening more connections. Behind a
 * proxy, where all clients have the same address, connections are still served fairly.
 */
import { Ring } from "./ring.js";
import { RingElement } from "./ring-element.js";

/** A client's connection. */
export interface Source {
  readonly address: string;
  /** An object that represents the connection. It is compared by identity. */
  readonly connection: object;
}

interface Queued<Item> {
  readonly item: Item;
  readonly bytes: number;
}

/** All waiting items of one connection. */
class ConnectionQueue<Item> extends RingElement {
  readonly connection: object;
  readonly items = new Ring<Queued<Item>>();

  constructor(connection: object) {
    super();
    this.connection = connection;
  }
}

/** All waiting items of one address. */
class AddressQueue<Item> extends RingElement {
  readonly address: string;
  /** Contains only queues that are not empty. */
  readonly connections = new Map<object, ConnectionQueue<Item>>();
  readonly ring = new ConnectionQueue<Item>(this);
  bytes = 0;

  constructor(address: string) {
    super();
    this.address = address;
  }
}

export class FairQueue<Item> {
  /** Contains only queues that are not empty. */
  readonly #addresses = new Map<string, AddressQueue<Item>>();
  readonly #ring = new AddressQueue<Item>("");
  #size = 0;
  #bytes = 0;

  get size(): number {
    return this.#size;
  }

  /** The total size of the queued items, as passed to `push`. */
  get bytes(): number {
    return this.#bytes;
  }

  push({ address, connection }: Source, item: Item, bytes = 0): void {
    let queue = this.#addresses.get(address);
    if (queue === undefined) {
      queue = new AddressQueue(address);
      this.#addresses.set(address, queue);
      queue.join(this.#ring);
    }
    let own = queue.connections.get(connection);
    if (own === undefined) {
      own = new ConnectionQueue(connection);
      queue.connections.set(connection, own);
      own.join(queue.ring);
    }
    own.items.push({ item, bytes });
    queue.bytes += bytes;
    this.#size += 1;
    this.#bytes += bytes;
  }

  /** Whether an item of this connection is queued. */
  has({ address, connection }: Source): boolean {
    return this.#addresses.get(address)?.connections.has(connection) ?? false;
  }

  /** The number of queued items of this connection. */
  lengthOf({ address, connection }: Source): number {
    return this.#addresses.get(address)?.connections.get(connection)?.items.length ?? 0;
  }

  /** Returns the next item without removing it. */
  peek(): Item | undefined {
    return this.#ring.next.ring.next.items.peek()?.item;
  }

  /** Returns the oldest item of this connection without removing it. */
  peekOf({ address, connection }: Source): Item | undefined {
    return this.#addresses.get(address)?.connections.get(connection)?.items.peek()?.item;
  }

  /** Removes and returns the next item, and moves its connection and address to the back. */
  take(): Item | undefined {
    const queue = this.#ring.next;
    const own = queue.ring.next;
    const taken = own.items.shift();
    if (taken === undefined) return undefined;
    queue.leave();
    queue.join(this.#ring);
    own.leave();
    own.join(queue.ring);
    this.#removed(queue, own, 1, taken.bytes);
    return taken.item;
  }

  /**
   * Removes and returns the oldest item of this connection, without changing which connection is
   * next.
   */
  takeOf({ address, connection }: Source): Item | undefined {
    const queue = this.#addresses.get(address);
    const own = queue?.connections.get(connection);
    const taken = own?.items.shift();
    if (queue === undefined || own === undefined || taken === undefined) return undefined;
    this.#removed(queue, own, 1, taken.bytes);
    return taken.item;
  }

  /**
   * Finds the address with the most queued bytes, and removes and returns the newest item from that
   * address.
   */
  takeFromLargest(): Item | undefined {
    let largest: AddressQueue<Item> | undefined;
    for (const queue of this.#addresses.values())
      if (largest === undefined || queue.bytes > largest.bytes) largest = queue;
    const own = largest?.ring.last;
    const taken = own?.items.pop();
    if (largest === undefined || own === undefined || taken === undefined) return undefined;
    this.#removed(largest, own, 1, taken.bytes);
    return taken.item;
  }

  /** Removes and returns all items of this connection. */
  drop({ address, connection }: Source): readonly Item[] {
    const queue = this.#addresses.get(address);
    const own = queue?.connections.get(connection);
    if (queue === undefined || own === undefined) return [];
    const dropped: Item[] = [];
    let bytes = 0;
    for (let one = own.items.shift(); one !== undefined; one = own.items.shift()) {
      dropped.push(one.item);
      bytes += one.bytes;
    }
    this.#removed(queue, own, dropped.length, bytes);
    return dropped;
  }

  #removed(
    queue: AddressQueue<Item>,
    own: ConnectionQueue<Item>,
    count: number,
    bytes: number,
  ): void {
    queue.bytes -= bytes;
    this.#bytes -= bytes;
    this.#size -= count;
    if (own.items.length > 0) return;
    own.leave();
    queue.connections.delete(own.connection);
    if (queue.connections.size > 0) return;
    queue.leave();
    this.#addresses.delete(queue.address);
  }
}
