/**
 * The surroundings of a simulated cluster: time, the network, the settings drawn for the seed, and
 * the log of events. Runs the loop, and lets the clients' promises run between two events.
 */
import { createHash } from "node:crypto";
import { randomStream, type SeededRandom } from "../../src/base/random.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import type { Drawn } from "./defaults.js";
import { SimNetwork } from "./network.js";
import type { NodeDisk } from "./node-disk.js";
import { Process } from "./process.js";
import { draw, drawApi, type Settings, settingsOf } from "./settings.js";
import { Violation } from "./truth.js";
import type { ValueSizes } from "./value-sizes.js";

/**
 * Steps in which promises may run between two events: enough for nearly all chains; a longer one
 * continues after the next event. Without the system's event loop, which would cost more than all
 * the rest.
 */
const PROMISE_STEPS = 32;
/** Waiting for one that exists already is quicker than for a value. */
const DONE = Promise.resolve();
export async function drain(): Promise<void> {
  for (let step = 0; step < PROMISE_STEPS; step += 1) await DONE;
}

/** Thrown when a run has reached the time at which it was to end early. */
export const ENOUGH = Symbol("enough");

const MAX_NOTES = 400;
/** A run has tens of thousands; one with this many does not end. */
const MAX_EVENTS = 3_000_000;

export class World {
  readonly seed: number;
  readonly loop = new VirtualEventLoop();
  readonly network: SimNetwork;
  readonly drawn: Drawn;
  readonly settings: Settings;
  /** Newest last; printed with a failure. */
  readonly notes: string[] = [];
  readonly random: SeededRandom;
  /** Null in a run whose values are not padded. */
  sizes: ValueSizes | null = null;
  events = 0;
  /** The run ends early at this time. */
  endsAtMs = Number.POSITIVE_INFINITY;
  /** An error within promises of workloads, where nothing would catch it. */
  failure: unknown = null;
  /** Receives every note as it is made. */
  onNote: ((atMs: number, what: string) => void) | null = null;
  /** A fraction of a millisecond; 0 in half of the seeds. */
  readonly #fraction: () => number;
  readonly #syncs: SeededRandom;
  readonly #operations: SeededRandom;
  /** Disk operations other than syncs take no time. */
  readonly #isInstant: boolean;
  readonly #digest = createHash("md5");
  #dirty = false;

  constructor(seed: number, overrides: Partial<Drawn>) {
    this.seed = seed;
    this.random = randomStream(seed, "cluster");
    this.drawn = { ...draw(this.random), ...drawApi(randomStream(seed, "api")), ...overrides };
    this.settings = settingsOf(this.drawn);
    this.network = new SimNetwork(this.loop, { random: randomStream(seed, "network") });
    const delays = randomStream(seed, "delays");
    const [least, most] = this.settings.delayMs;
    const fractions = randomStream(seed, "fractions");
    // With whole milliseconds everywhere, most events happen at the same time.
    const isWhole = fractions.below(2) === 0;
    this.#fraction = () => (isWhole ? 0 : fractions.below(1_000) / 1_000);
    this.network.draw = () =>
      least + delays.below(1 + most - Math.min(least, most)) + this.#fraction();
    this.#syncs = randomStream(seed, "syncs");
    this.#operations = randomStream(seed, "operations");
    this.#isInstant = this.#operations.below(2) === 0;
  }

  /** Makes the operations of `disk` take the times that were drawn for this seed. */
  timeDisk(disk: NodeDisk): void {
    const [quickest, slowest] = this.settings.syncMs;
    const span = 1 + slowest - Math.min(quickest, slowest);
    disk.usualSyncMs = () => quickest + this.#syncs.below(span) + this.#fraction();
    if (!this.#isInstant)
      disk.otherMs = slowMs =>
        this.#operations.below(1 + Math.floor(slowMs ?? slowest)) + this.#fraction();
  }

  /**
   * Records an event for the reader of a failing run; two runs of a seed must have the same notes.
   */
  note(what: string): void {
    const line = `${this.loop.monotonicMs().toFixed(3)} ${what}`;
    this.#digest.update(line);
    this.onNote?.(this.nowMs, what);
    this.notes.push(line);
    if (this.notes.length > 2 * MAX_NOTES) this.notes.splice(0, MAX_NOTES);
  }

  /** Returns the digest of all notes and the final state. Call it once, at the end of the run. */
  digestWith(state: string): string {
    return this.#digest.update(`${this.events} ${state}`).digest("hex");
  }

  /** A process of a client. */
  process(name: string, originMs: number, driftPpm: number): Process {
    const { loop } = this;
    return new Process({ loop, name, originMs, driftPpm, onRun: this.runPromises });
  }

  /** Lets promises continue before the next event. */
  readonly runPromises = (): void => {
    this.#dirty = true;
  };

  get nowMs(): number {
    return this.loop.monotonicMs();
  }

  /** Runs all events within `ms`; stops early when `until` holds. Returns whether it does. */
  async run(ms: number, until: () => boolean = () => false): Promise<boolean> {
    const endMs = this.loop.monotonicMs() + ms;
    await this.#settle();
    while (!until()) {
      if (!this.loop.turn(endMs)) {
        this.loop.advance(Math.max(0, endMs - this.loop.monotonicMs()));
        return until();
      }
      this.events += 1;
      if (this.nowMs > this.endsAtMs) throw ENOUGH;
      if (this.events > MAX_EVENTS) throw new Violation("never came: an end of events", "liveness");
      if (this.#dirty) await this.#settle();
    }
    return true;
  }

  async #settle(): Promise<void> {
    this.#dirty = false;
    await drain();
    if (this.failure !== null) throw this.failure;
  }
}
