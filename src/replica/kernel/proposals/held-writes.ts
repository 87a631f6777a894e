/**
 * Before its upgrade is finalized, a cluster cannot check the boundary of a namespace when it
 * applies a command. The proposing node checks instead, after a read barrier, because its state may
 * lack a lock outside. The namespace's later writes wait behind such a write, to keep their order.
 */
import type { Reads, ReadTask } from "../reads/reads.js";

interface Held {
  readonly task: ReadTask;
  awaitsBarrier: boolean;
}

export class HeldWrites {
  readonly #reads: Reads;
  /** By namespace. The first write of a queue always awaits its barrier. */
  readonly #queues = new Map<string, Held[]>();

  constructor(reads: Reads) {
    this.#reads = reads;
  }

  /** Returns false, without calling the task, if the namespace has no write to wait for. */
  follow(namespace: string | undefined, task: ReadTask): boolean {
    const queue = namespace === undefined ? undefined : this.#queues.get(namespace);
    queue?.push({ task, awaitsBarrier: false });
    return queue !== undefined;
  }

  afterBarrier(namespace: string, task: ReadTask): void {
    const queue = this.#queues.get(namespace) ?? [];
    this.#queues.set(namespace, queue);
    const held = { task, awaitsBarrier: true };
    queue.push(held);
    const take = (start: number, count: number): Held[] => {
      const taken = queue.splice(start, count);
      if (queue.length === 0) this.#queues.delete(namespace);
      return taken;
    };
    this.#reads.read({
      run: () => {
        held.awaitsBarrier = false;
        if (queue[0] !== held) return;
        const waiting = queue.findIndex(one => one.awaitsBarrier);
        for (const one of take(0, waiting < 0 ? queue.length : waiting)) one.task.run();
      },
      // The later writes fail too, or they would overtake the retry of this one.
      fail: failure => {
        const at = queue.indexOf(held);
        if (at >= 0) for (const one of take(at, queue.length)) one.task.fail(failure);
      },
    });
  }
}
