/** The state machine's CPU time and memory for items that are addressed by their keys. */
import { type Command, findItem } from "#src/state/index.js";
import { BareMachine, times } from "../queues/bare-machine.js";

const QUEUE = "bench";
const BATCH = 1_000;
const DAY_MS = 86_400_000;
/** A prime step visits every key once, in an order that the CPU's caches cannot exploit. */
const STRIDE = 15_485_863;
const WARM_UP_ROUNDS = 2;
const REPLACED_KEYS = 100;
const SAMPLES = 5;

const KEY_OPERATIONS = ["find", "cancel", "replace"] as const;
type KeyOperation = (typeof KEY_OPERATIONS)[number];

export interface KeyCosts {
  readonly items: number;
  /** The microseconds of CPU time for one operation, in each round. */
  readonly us: Readonly<Record<KeyOperation, number[]>>;
}

export interface MemorySample {
  readonly replacements: number;
  /** The queue's size, as it counts towards the state's limit. */
  readonly stateBytes: number;
  /** The process's heap and buffers after a full garbage collection. */
  readonly heapBytes: number;
}

const keyOf = (number: number): string => `document-${number}`;

/** Every second item is delayed, because ready and delayed items are in different indexes. */
function replace(number: number, more: { readonly group?: string } = {}): Command {
  const item = { value: "x".repeat(100), delayMs: (number % 2) * DAY_MS, ...more };
  return {
    kind: "queue.push",
    name: QUEUE,
    items: [{ ...item, dedupeKey: keyOf(number), dedupeMode: "replace" }],
  };
}

function cpuUs(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

function collectGarbage(): void {
  if (globalThis.gc === undefined) throw new Error("start node with --expose-gc");
  globalThis.gc();
}

class KeyedQueue {
  readonly #machine = new BareMachine();
  readonly #items: number;
  #last = 0;

  /** The queue is full, so a replacement that added an item would fail. */
  constructor(items: number) {
    this.#items = items;
    this.#machine.run([{ kind: "queue.configure", name: QUEUE, settings: { maxItems: items } }]);
    for (let first = 0; first < items; first += BATCH)
      this.#machine.run(times(Math.min(BATCH, items - first), at => replace(first + at)));
  }

  /** Returns the microseconds of CPU time for one operation. The queue keeps its size. */
  measure(operation: KeyOperation, count: number): number {
    let us = 0;
    for (let left = count; left > 0; left -= BATCH)
      us += this[operation](times(Math.min(left, BATCH), () => this.#nextNumber()));
    return Math.round((100 * us) / count) / 100;
  }

  find(numbers: readonly number[]): number {
    const { state } = this.#machine;
    const keys = numbers.map(keyOf);
    return cpuUs(() => {
      for (const key of keys)
        if (findItem(state, QUEUE, key) === undefined) throw new Error(`${key} was not found`);
    });
  }

  cancel(numbers: readonly number[]): number {
    const payloads = this.#machine.encode(
      numbers.map(number => ({ kind: "queue.cancel", name: QUEUE, dedupeKey: keyOf(number) })),
    );
    const us = cpuUs(() => {
      for (const result of this.#machine.apply(payloads))
        if (result.kind !== "itemCancelled" || result.outcome !== "cancelled")
          throw new Error("an item was not cancelled");
    });
    this.replace(numbers);
    return us;
  }

  replace(numbers: readonly number[]): number {
    const payloads = this.#machine.encode(numbers.map(number => replace(number)));
    return cpuUs(() => this.#machine.apply(payloads));
  }

  #nextNumber(): number {
    this.#last = (this.#last + STRIDE) % this.#items;
    return this.#last;
  }
}

/** Compares queues with `items` items and ten times as many, in the order A, B, B, A. */
export function measureKeyCosts(items: number, rounds: number): [KeyCosts, KeyCosts] {
  const side = (size: number): { queue: KeyedQueue; costs: KeyCosts } => ({
    queue: new KeyedQueue(size),
    costs: { items: size, us: { find: [], cancel: [], replace: [] } },
  });
  const [few, many] = [side(items), side(10 * items)];
  collectGarbage();

  for (let round = -WARM_UP_ROUNDS; round < rounds; round++)
    for (const operation of KEY_OPERATIONS)
      for (const { queue, costs } of round % 2 === 0 ? [few, many] : [many, few]) {
        const us = queue.measure(operation, Math.ceil(items / 10));
        if (round >= 0) costs.us[operation].push(us);
      }
  return [few.costs, many.costs];
}

/** Replaces the same keys again and again, as a debouncing producer does. */
export function measureMemory(total: number): MemorySample[] {
  const machine = new BareMachine();
  // These two items stay first, so an index that deletes only at its front would grow.
  machine.run(times(2, at => replace(REPLACED_KEYS + at)));
  const commands = times(REPLACED_KEYS, number => replace(number, { group: keyOf(number) }));
  machine.run(commands);

  let replacements = 0;
  return times(SAMPLES + 1, sample => {
    for (; replacements < (sample * total) / SAMPLES; replacements += REPLACED_KEYS)
      machine.run(commands);
    // Buffers are freed in the background, and the second collection waits for that.
    times(2, collectGarbage);
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    const stateBytes = machine.state.workQueues.get(QUEUE)?.bytes ?? 0;
    return { replacements, stateBytes, heapBytes: heapUsed + arrayBuffers };
  });
}
