/**
 * Tracks the waits whose calls have asked for position updates, grouped by lock queue. Only
 * positions near the front of a queue are computed and reported, however long the queue is. Only
 * pending-waits.ts uses this file.
 */

export interface Positioned {
  readonly name: string;
  /** The key of the lock request. Within one queue, keys are in queue order. */
  readonly key: string;
}

class OneQueue<Wait> {
  readonly byKey = new Map<string, Wait>();
  lastKey = "";
  inOrder = true;
}

export class Positions<Wait extends Positioned> {
  readonly #queues = new Map<string, OneQueue<Wait>>();

  get queues(): number {
    return this.#queues.size;
  }

  /** Does nothing if the wait is already in the list. */
  add(wait: Wait): void {
    let queue = this.#queues.get(wait.name);
    if (queue === undefined) {
      queue = new OneQueue();
      this.#queues.set(wait.name, queue);
    }
    if (queue.byKey.has(wait.key)) return;
    queue.byKey.set(wait.key, wait);
    // A client that previously waited on another node may join out of order.
    if (wait.key < queue.lastKey) queue.inOrder = false;
    else queue.lastKey = wait.key;
  }

  /** Does nothing if the wait is not in the list. */
  remove(wait: Wait): void {
    const queue = this.#queues.get(wait.name);
    if (queue === undefined) return;
    queue.byKey.delete(wait.key);
    if (queue.byKey.size === 0) this.#queues.delete(wait.name);
  }

  /**
   * Visits the waits in the first `most` positions. `positionOf` returns undefined for a request
   * that has ended.
   */
  eachNear(
    positionOf: (key: string) => number | undefined,
    most: number,
    visit: (wait: Wait, position: number) => void,
  ): void {
    for (const queue of this.#queues.values()) {
      if (!queue.inOrder) putInOrder(queue);
      for (const wait of queue.byKey.values()) {
        const position = positionOf(wait.key);
        if (position === undefined) continue;
        if (position > most) break;
        visit(wait, position);
      }
    }
  }
}

function putInOrder<Wait>(queue: OneQueue<Wait>): void {
  const waits = [...queue.byKey].sort(([a], [b]) => (a < b ? -1 : 1));
  queue.byKey.clear();
  for (const [key, wait] of waits) queue.byKey.set(key, wait);
  queue.inOrder = true;
}
