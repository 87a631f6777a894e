/**
 * Sizes the memory budget for clients. The budget is the part of the heap that the state does not
 * need, so the two fit in the heap together. The state has priority: as it grows, the budget
 * shrinks.
 */
import type { Clock } from "../base/ports.js";
import type { Replica } from "../replica/index.js";
import type { HeapMeter } from "./heap.js";

/** V8 spends most of its time collecting garbage if more than this share of the heap is in use. */
const USABLE = 0.9;
/** The bounds of the budget, as shares of the heap. The state's limit leaves at least a fifth free. */
const [LEAST, MOST] = [1 / 8, 1 / 2];
/** The heap usage of an idle node. */
const IDLE_BYTES = 24 * 1024 * 1024;
/** How long the size of the state is reused, because reading it is too slow for every request. */
const STATE_EVERY_MS = 1_000;

export class ClientMemory {
  readonly #heapBytes: number;
  readonly #clock: Clock;
  readonly #readStateBytes: () => number;
  #stateBytes = 0;
  #readMs = Number.NEGATIVE_INFINITY;
  /** The heap that was in use for anything but clients after the last full garbage collection. */
  #measuredBytes = 0;

  constructor(heapBytes: number, clock: Clock, stateBytes: () => number) {
    this.#heapBytes = heapBytes;
    this.#clock = clock;
    this.#readStateBytes = stateBytes;
  }

  /** Call this after each full garbage collection, with the used part of the budget. */
  measured(liveBytes: number, clientBytes: number): void {
    this.#measuredBytes = liveBytes - clientBytes;
  }

  /**
   * The size of the state is a lower bound of its heap usage, and is always current. The
   * measurement is older, but also covers the kinds of state that need more heap than they count.
   */
  readonly sizeBytes = (): number => {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#readMs >= STATE_EVERY_MS) {
      this.#readMs = nowMs;
      this.#stateBytes = this.#readStateBytes();
    }
    const heap = this.#heapBytes;
    const free = USABLE * heap - Math.max(IDLE_BYTES + this.#stateBytes, this.#measuredBytes);
    return Math.floor(Math.min(MOST * heap, Math.max(LEAST * heap, free)));
  };
}

/** Returns the function that sizes a node's budget. `usedBytes` returns the budget's usage. */
export function clientMemory(
  meter: HeapMeter,
  clock: Clock,
  { coordinator }: Replica,
  usedBytes: () => number,
): () => number {
  const stateBytes = (): number => coordinator.status().counters["state_state_bytes"] ?? 0;
  const memory = new ClientMemory(meter.heapBytes, clock, stateBytes);
  meter.onMeasured = liveBytes => memory.measured(liveBytes, usedBytes());
  return memory.sizeBytes;
}
