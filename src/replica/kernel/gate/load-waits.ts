/**
 * Limits how long a write waits while the node has no state. The gate then holds back the ticks
 * that enforce every other deadline, and a load can take minutes. A write that ran afterwards could
 * overwrite what its caller has written through another node in the meantime.
 *
 * Time is measured on a clock that runs only during a load, so the pause for a large command does
 * not count, and a node that has its state never reads the real clock for this purpose.
 */
import { LinkedList } from "../../../base/linked-list.js";
import type { Cancel } from "../../../base/ports.js";
import type { NodeTime } from "../clock/time.js";
import type { ReplicaLimits } from "../limits.js";

interface Wait {
  readonly sinceMs: number;
  readonly expire: () => void;
  readonly cancel: Cancel;
}

export class LoadWaits {
  readonly #time: Pick<NodeTime, "nowMs">;
  readonly #limits: Pick<ReplicaLimits, "proposalTimeoutMs">;
  readonly #waits = new LinkedList<Wait>();
  #finishedMs = 0;
  #beganMs: number | null = null;

  constructor(time: Pick<NodeTime, "nowMs">, limits: Pick<ReplicaLimits, "proposalTimeoutMs">) {
    this.#time = time;
    this.#limits = limits;
  }

  /** The total time for which this node has been without its state. */
  get loadMs(): number {
    if (this.#beganMs === null) return this.#finishedMs;
    return this.#finishedMs + Math.floor(this.#time.nowMs() - this.#beganMs);
  }

  began(): void {
    this.#beganMs = this.#time.nowMs();
  }

  /** Call this before the gate opens, so that no overdue write starts. */
  ended(): void {
    this.expire();
    this.#finishedMs = this.loadMs;
    this.#beganMs = null;
  }

  /**
   * Calls `expire` once a write's time limit has passed since `sinceMs`, which is a reading of
   * `loadMs`. `expire` must not read the state.
   */
  add(sinceMs: number, expire: () => void): Cancel {
    const cancel = (): void => void this.#waits.remove(link);
    const link = this.#waits.add({ sinceMs, expire, cancel });
    return cancel;
  }

  expire(): void {
    const dueMs = this.loadMs - this.#limits.proposalTimeoutMs;
    for (let wait = this.#waits.first; wait && wait.sinceMs <= dueMs; wait = this.#waits.first) {
      wait.cancel();
      wait.expire();
    }
  }
}
