/** The process of one client in a fleet run, with its own clock and the real client library. */
import { connectOver } from "../../../clients/typescript/core/client.js";
import type {
  Client,
  ConnectOptions,
  Held,
  Platform,
} from "../../../clients/typescript/core/index.js";
import { randomStream, type SeededRandom } from "../../../src/base/random.js";
import { drawDrift, Process } from "../process.js";
import type { FleetCluster } from "./cluster.js";
import { clientUrlOf, NODE_NAMES } from "./node.js";
import { Socket } from "./socket.js";

export class FleetClient {
  readonly name: string;
  readonly random: SeededRandom;
  readonly client: Client;
  readonly #cluster: FleetCluster;
  readonly #process: Process;

  constructor(cluster: FleetCluster, name: string, options: ConnectOptions) {
    this.#cluster = cluster;
    this.name = name;
    this.random = randomStream(cluster.seed, name);
    this.#process = new Process({
      loop: cluster.time,
      name,
      originMs: this.random.below(1_000_000_000),
      driftPpm: drawDrift(this.random),
      onRun: () => {
        cluster.hasClientRun = true;
      },
    });
    const endpoints = NODE_NAMES.map(clientUrlOf);
    this.client = connectOver(this.#platform(), endpoints, { owner: name, ...options });
  }

  /** Returns null if the call fails. From now on, the grant is compared with the log. */
  async acquire(name: string): Promise<Held | null> {
    const lock = this.client.lock(`fleet/${name}`);
    const held = await lock.acquire().catch(() => null);
    if (held === null) return null;
    const believes = (): boolean => held.remainingMs > 0;
    this.#cluster.truth.believers.add({ who: this.name, name: held.name, key: held.key, believes });
    return held;
  }

  start(withinMs: number, work: () => Promise<void>): void {
    this.sleep(this.random.below(Math.floor(withinMs) + 1))
      .then(work)
      .catch(error => {
        this.#cluster.failure ??= error;
      });
  }

  sleep(ms: number): Promise<void> {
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
      below: bound => this.random.below(bound),
      dial: (url, events) => {
        const socket = new Socket(this.#cluster.time, process, events);
        this.#cluster.dial(new URL(url).hostname, socket);
        return socket;
      },
    };
  }
}
