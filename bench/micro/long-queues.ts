/**
 * Long lock queues, for line.ts to measure: many queues of one length in one state machine, which
 * have that length again after each operation. Knows all requests, so that it can name the one that
 * it releases or cancels. Compares every result with the expected one: a refused request would
 * measure nothing.
 */
import { nodeBytes } from "#src/server/ports/index.js";
import {
  type Command,
  ENTRY_FORMAT,
  EntryBuilder,
  type MachineOutput,
  SILENT,
  STATE_LIMITS,
  StateMachine,
} from "#src/state/index.js";
import { median } from "../load/report.js";

const PER_ENTRY = 64;
const PER_SESSION = 1_000;
const PERMITS = 8;

/** Queues of exclusive requests; of readers and writers in turn; of a semaphore. */
export type Kind = "exclusive" | "mixed" | "semaphore";

export interface LongQueue {
  readonly name: string;
  /** Keys of the queued requests, the head first. */
  keys: string[];
}

export const keyOf = (name: string, revision: number): string =>
  `${name}/${String(revision).padStart(20, "0")}`;
export const session = (number: number): string => (0x5e550000 + number).toString(16);

export class LongQueues {
  /** A short history, so that forgetting old changes is not part of the measurement. */
  readonly machine = new StateMachine(nodeBytes, { ...STATE_LIMITS, historyRevisions: 1_000 });
  readonly queues: readonly LongQueue[];
  readonly sessions: number;
  readonly #kind: Kind;
  readonly #builder = new EntryBuilder(nodeBytes);
  readonly #answers = new Map<string, number>();
  readonly #out: MachineOutput;
  #index = 0;
  #timeMs = 1_700_000_000_000;
  #asked = 0;
  #at = 0;

  readonly #waiters: number;

  /** Empty queues, `length` for each, for `waiters` requests in total. */
  constructor(kind: Kind, length: number, waiters: number) {
    this.#kind = kind;
    this.#waiters = waiters;
    this.sessions = Math.ceil(waiters / PER_SESSION);
    this.#out = {
      ...SILENT,
      answer: (_boot, _number, { kind }) => {
        this.#answers.set(kind, (this.#answers.get(kind) ?? 0) + 1);
      },
    };
    this.queues = Array.from({ length: Math.ceil(waiters / length) }, (_, i) => ({
      name: `bench/line-${i}`,
      keys: [],
    }));
    const grants = Array.from({ length: this.sessions }, (_, i) => ({
      kind: "lease.grant" as const,
      lease: session(i),
      ttlMs: 15_000,
    }));
    this.run(grants, "leaseGranted");
  }

  /** Fills one queue after the other, holders first. */
  fill(): this {
    const held = (this.#kind === "semaphore" ? PERMITS : 1) * this.queues.length;
    this.enter(held, "granted", true);
    this.enter(this.#waiters, "waiting", true);
    return this;
  }

  /** The queue that is being measured. */
  get queue(): LongQueue {
    const queue = this.queues[this.#at];
    if (queue === undefined) throw new Error("there are no queues");
    return queue;
  }

  /** Measures the next queue from now on. */
  turn(): void {
    this.#at = (this.#at + 1) % this.queues.length;
  }

  /**
   * Microseconds for each command: the median over pieces of one log entry each, which excludes
   * pauses of the garbage collector and of the machine.
   */
  run(commands: readonly Command[], expected: string, piece = PER_ENTRY): number {
    const payloads: Uint8Array[] = [];
    for (let at = 0; at < commands.length; at += piece) {
      this.#timeMs += 4;
      this.#builder.begin(this.#timeMs, this.#timeMs, ENTRY_FORMAT);
      for (const command of commands.slice(at, at + piece))
        this.#builder.encode(command, { boot: 0x123456789abc, number: ++this.#asked }, null);
      payloads.push(this.#builder.finish());
    }
    this.#answers.clear();
    const took = payloads.map((payload, i) => {
      const size = Math.min(piece, commands.length - i * piece);
      return micros(() => this.machine.apply(++this.#index, payload, this.#out)) / size;
    });
    if (this.#answers.get(expected) !== commands.length) {
      const got = JSON.stringify([...this.#answers]);
      throw new Error(`expected ${commands.length} of ${expected}, got ${got}`);
    }
    return median(took);
  }

  /** Adds this many requests at the end of the queue, or of all queues in turn. */
  enter(count: number, expected = "waiting", toAll = false): number {
    let { revision } = this.machine;
    const commands = Array.from({ length: count }, (_, i): Command => {
      if (toAll) this.turn();
      const { name, keys } = this.queue;
      keys.push(keyOf(name, ++revision));
      return { ...this.#request(keys.length), name, lease: session(i % this.sessions) };
    });
    return this.run(commands, expected);
  }

  #request(place: number): Command & { kind: "lock.acquire" } {
    const request = { kind: "lock.acquire", name: "", lease: "", wait: true } as const;
    if (this.#kind === "semaphore") return { ...request, mode: "permit", permits: PERMITS };
    return this.#kind === "mixed" && place % 2 === 0 ? { ...request, mode: "shared" } : request;
  }

  /** Cancels this many requests in the middle of the queue. */
  cancel(count: number): number {
    const commands = Array.from({ length: count }, (): Command => {
      const { keys } = this.queue;
      const [key = ""] = keys.splice(keys.length >> 1, 1);
      return { kind: "lock.cancel", key };
    });
    return this.run(commands, "cancelled");
  }

  /** Releases the head this many times, each of which grants the next request. */
  release(count: number): number {
    const commands = Array.from({ length: count }, (): Command => {
      const key = this.queue.keys.shift() ?? "";
      return { kind: "lock.release", grant: { key } };
    });
    return this.run(commands, "released");
  }

  /**
   * Releases this many times to a successor that has `ahead` requests before it. Returns the time
   * for each of those.
   */
  handOver(count: number, ahead: number): number {
    let { revision } = this.machine;
    const commands = Array.from({ length: count }, (): Command => {
      const { queue } = this;
      const [key = "", ...passed] = queue.keys.slice(0, 1 + ahead);
      const rest = queue.keys.slice(1 + ahead);
      queue.keys = [...rest, ...passed.map(() => keyOf(queue.name, ++revision))];
      // The release itself comes last.
      revision++;
      return { kind: "lock.handOver", grant: { key }, to: rest[0] ?? "" };
    });
    return this.run(commands, "released", 1) / ahead;
  }
}

export function micros(work: () => void): number {
  const start = process.hrtime.bigint();
  work();
  return Number(process.hrtime.bigint() - start) / 1_000;
}

/** Bytes in use after a garbage collection. */
export function heapBytes(): number {
  globalThis.gc?.();
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}
