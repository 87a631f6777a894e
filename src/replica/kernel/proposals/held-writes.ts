/**
 * Before its upgrade is finalized, a cluster cannot check the boundary of a namespace when it
 * applies a command. The proposing node checks instead, after a read barrier, because its state may
 * lack a lock outside. The namespace's later writes wait behind such a write, to keep their order.
 */
import { Ring } from "../../../base/ring.js";
import type { Reads, ReadTask } from "../reads/reads.js";

interface Held {
  readonly task: ReadTask;
  stage: "barrier" | "ready" | "failed";
}

export class HeldWrites {
  readonly #reads: Pick<Reads, "read">;
  /** By namespace. The first write of a queue always awaits its barrier. */
  readonly #queues = new Map<string, Ring<Held>>();

  constructor(reads: Pick<Reads, "read">) {
    this.#reads = reads;
  }

  has(namespace: string): boolean {
    return this.#queues.size > 0 && this.#queues.has(namespace);
  }

  /** Runs the task after the namespace's held writes, or immediately if there are none. */
  follow(namespace: string | undefined, task: ReadTask): void {
    const queue = namespace === undefined ? undefined : this.#queues.get(namespace);
    if (queue === undefined) task.run();
    else queue.push({ task, stage: "ready" });
  }

  afterBarrier(namespace: string, task: ReadTask): void {
    const queue = this.#queues.get(namespace) ?? new Ring<Held>();
    this.#queues.set(namespace, queue);
    const held: Held = { task, stage: "barrier" };
    queue.push(held);
    const forgetIfEmpty = (): void => {
      if (queue.length === 0) this.#queues.delete(namespace);
    };
    this.#reads.read({
      run: () => {
        if (held.stage === "failed") return;
        held.stage = "ready";
        while (queue.peek()?.stage === "ready") queue.shift()?.task.run();
        forgetIfEmpty();
      },
      // The later writes fail too, or they would overtake the retry of this one.
      fail: failure => {
        if (held.stage === "failed") return;
        const failed: Held[] = [];
        while (failed.at(-1) !== held) failed.push(queue.pop() as Held);
        forgetIfEmpty();
        for (const one of failed) one.stage = "failed";
        for (const one of failed.reverse()) one.task.fail(failure);
      },
    });
  }
}
