/** A client of the fleet. It holds a lock of its own, and acquires the lock again after a loss. */
import { connectOver } from "../../../clients/typescript/core/client.js";
import type { Client, Held, Platform } from "../../../clients/typescript/core/index.js";
import { randomStream, type SeededRandom } from "../../../src/base/random.js";
import { drawDrift, Process } from "../process.js";
import type { FleetCluster } from "./cluster.js";
import { clientUrlOf, NODE_NAMES } from "./node.js";
import { TTL_MS } from "./plan.js";
import { Socket } from "./socket.js";

/** Long enough for calls to survive the overload, so that the load does not vanish by itself. */
const CALL_TIMEOUT_MS = 3 * TTL_MS;
/** The pause before a client acquires its lock again. */
const RETRY_MS = 1_000;

export class Holder {
  readonly name: string;
  readonly #cluster: FleetCluster;
  readonly #random: SeededRandom;
  readonly #process: Process;
  readonly #client: Client;
  #held: Held | null = null;
  #openWrites = 0;

  constructor(cluster: FleetCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
    this.#random = randomStream(cluster.seed, name);
    this.#process = new Process({
      loop: cluster.time,
      name,
      originMs: this.#random.below(1_000_000_000),
      driftPpm: drawDrift(this.#random),
      onRun: () => {
        cluster.hasClientRun = true;
      },
    });
    const options = { owner: name, ttlMs: TTL_MS, timeoutMs: CALL_TIMEOUT_MS };
    this.#client = connectOver(this.#platform(), NODE_NAMES.map(clientUrlOf), options);
  }

  /** The client is connected and holds its lock. */
  get isServed(): boolean {
    return this.#held !== null && this.#client.state === "ready";
  }

  get isWriting(): boolean {
    return this.#openWrites > 0;
  }

  /** Starts at a random time, so that the keep-alives of the fleet are spread evenly. */
  hold(onLoss: (reason: string) => void): void {
    this.#start(TTL_MS / 3, async () => {
      for (;;) {
        this.#held = await this.#acquire(this.name);
        if (this.#held !== null) onLoss(await lossOf(this.#held));
        this.#held = null;
        await this.#sleep(RETRY_MS);
      }
    });
  }

  /** Also waits for the lock of `other`, and releases that lock as soon as it is granted. */
  contend(other: Holder): void {
    this.#start(TTL_MS / 3, async () => {
      await (await this.#acquire(other.name))?.release().catch(() => {});
    });
  }

  writeOnce(withinMs: number): void {
    this.#start(0, () => this.#write(this.#random.below(withinMs)));
  }

  writeSteadily(): void {
    this.#start(TTL_MS, async () => {
      await this.#write(0);
      for (;;) await this.#write(TTL_MS);
    });
  }

  async #write(afterMs: number): Promise<void> {
    this.#openWrites += 1;
    await this.#sleep(afterMs);
    await this.#client.kv.put(`seen/${this.name}`, "1").catch(() => {});
    this.#openWrites -= 1;
  }

  /** Returns null if the call fails. From now on, the grant is compared with the log. */
  async #acquire(name: string): Promise<Held | null> {
    const lock = this.#client.lock(`fleet/${name}`);
    const held = await lock.acquire().catch(() => null);
    if (held === null) return null;
    const believes = (): boolean => held.remainingMs > 0;
    this.#cluster.truth.believers.add({ who: this.name, name: held.name, key: held.key, believes });
    return held;
  }

  #start(withinMs: number, work: () => Promise<void>): void {
    this.#sleep(this.#random.below(withinMs + 1))
      .then(work)
      .catch(error => {
        this.#cluster.failure ??= error;
      });
  }

  #sleep(ms: number): Promise<void> {
    return new Promise(resolve => {
      this.#process.after(ms, resolve);
    });
  }

  #platform(): Platform {
    const process = this.#process;
    return {
      monotonicMs: () => process.monotonicMs(),
      wallMs: () => process.wallMs(),
      after: (delayMs, callback) => process.after(delayMs, callback),
      schedule: callback => process.schedule(callback),
      below: bound => this.#random.below(bound),
      dial: (url, events) => {
        const socket = new Socket(this.#cluster.time, process, events);
        this.#cluster.dial(new URL(url).hostname, socket);
        return socket;
      },
    };
  }
}

/** Resolves with the reason when the lock is lost. */
function lossOf({ signal }: Held): Promise<string> {
  return new Promise(resolve => {
    const lost = (): void => resolve(String(signal.reason.reason));
    if (signal.aborted) lost();
    else signal.addEventListener("abort", lost);
  });
}
