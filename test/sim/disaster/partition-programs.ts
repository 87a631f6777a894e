/**
 * The workers of one set of partitions. In half of the runs, a deployment changes the count after
 * the first copy was taken, so that the copy contains dead workers with the old count.
 */
import type { Partition } from "../../../clients/typescript/core/index.js";
import { sometimes } from "../coverage.js";
import { isCode } from "../lock-kinds.js";
import type { Program } from "./program.js";

const NAME = "shards";
const OLD_COUNT = 3;
const NEW_COUNT = 5;
const SETTLE_MS = 400;

export class PartitionWorkers {
  #count = OLD_COUNT;
  #oldWorkers = 0;
  /** The era in which the new count was first accepted. No worker may be rejected afterwards. */
  #acceptedIn: number | null = null;
  readonly #running = new Set<Partition>();

  /** Stops all workers, and starts them with another count once the last worker has stopped. */
  changeCount(): void {
    this.#count = NEW_COUNT;
  }

  /** Whether every partition has a function that believes that it holds the partition. */
  get isComplete(): boolean {
    const held = [...this.#running].filter(one => one.count === this.#count && one.remainingMs > 0);
    return new Set(held.map(({ index }) => index)).size === this.#count;
  }

  readonly program = async (me: Program): Promise<void> => {
    while (!me.site.isOver) {
      if (this.#oldWorkers === 0 || this.#count === OLD_COUNT) await this.#work(me, this.#count);
      await me.sleep(100);
    }
  };

  async #work(me: Program, count: number): Promise<void> {
    const stop = new AbortController();
    const supervise = (): void => {
      if (me.site.isOver || count !== this.#count) stop.abort();
      else if (!stop.signal.aborted) me.process.after(100, supervise);
    };
    supervise();
    const options = { signal: stop.signal, onError: (error: unknown) => me.tolerate(error) };
    const set = me.client.partitions(NAME, { count, settleMs: SETTLE_MS });
    const mayMismatch = count === NEW_COUNT && this.#acceptedIn === null;
    const era = me.site.era.number;
    if (count === OLD_COUNT) this.#oldWorkers += 1;
    try {
      await set.work(partition => this.#follow(me, partition), options);
    } catch (error) {
      // A worker that stopped during a fault stays in the set until its lease expires. The response
      // to a join may also arrive after the first new worker was accepted.
      const isEarly = mayMismatch && (this.#acceptedIn ?? era) === me.site.era.number;
      const isExcused = isCode(error, "COUNT_MISMATCH") && (this.#acceptedIn === null || isEarly);
      if (!isExcused)
        me.site.fail(`a partition worker has stopped (${me.name}: ${error})`, "liveness");
    } finally {
      stop.abort();
      if (count === OLD_COUNT) this.#oldWorkers -= 1;
    }
  }

  async #follow(me: Program, partition: Partition): Promise<void> {
    const { site } = me;
    const { index, count, token, signal } = partition;
    if (count === NEW_COUNT) this.#acceptedIn ??= site.era.number;
    if (count === NEW_COUNT && this.#acceptedIn === 0 && site.era.number > 0)
      sometimes("partitions resumed with a count newer than the copy");
    const holds = (): boolean => partition.remainingMs > 0;
    const forget = site.beliefs.add({ who: me, name: NAME, token, part: { index, count }, holds });
    this.#running.add(partition);
    site.count("partitions started");
    while (!signal.aborted) {
      if (holds()) me.progressedMs = site.nowMs;
      await me.sleepUnless(signal, 200);
    }
    this.#running.delete(partition);
    forget();
  }
}
