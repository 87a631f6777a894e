/** Three real nodes and their clients in virtual time, with links and disks of a chosen speed. */
import type { Client } from "holdfast-client";
import { DEFAULT_ELECTION_TIMING } from "../../../src/base/election-timing.js";
import { TestClient } from "../../../src/testing/client.js";
import { LoopDriver } from "../../../src/testing/loop-driver.js";
import { MemoryNetwork } from "../../../src/testing/memory-network.js";
import { TestNode } from "../../../src/testing/node.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

const NAMES = ["n1", "n2", "n3"];

/** The links between nodes. Clients are next to their node. */
class Links extends MemoryNetwork {
  roundTripMs: (...ends: string[]) => number = () => 0;
  bytesPerMs: (to: string) => number | null = () => null;

  override delayBetween(from: string, to: string): number {
    return NAMES.includes(from) && NAMES.includes(to) ? this.roundTripMs(from, to) / 2 : 0;
  }

  override bytesEachMs(from: string, to: string): number | null {
    return NAMES.includes(from) && NAMES.includes(to) ? this.bytesPerMs(to) : null;
  }
}

export interface SiteOptions {
  readonly electionTimeoutMs?: number;
  readonly syncMs?: number;
}

export class Sites {
  readonly #loop = new VirtualEventLoop();
  readonly links = new Links(this.#loop);
  readonly #driver = new LoopDriver(this.#loop, () => false);
  readonly #clients: TestClient[] = [];
  syncMs: (node: string) => number;
  /** The leader comes first. */
  #nodes: TestNode[];

  private constructor({ syncMs = 0, electionTimeoutMs = 500 }: SiteOptions) {
    this.syncMs = () => syncMs;
    const environment = {
      loop: this.#loop,
      network: this.links,
      seed: 1,
      names: NAMES,
      timing: { ...DEFAULT_ELECTION_TIMING, electionTimeoutMs },
      syncMs: (name: string) => this.syncMs(name),
      onFatal: (message: string) => {
        throw new Error(message);
      },
    };
    this.#nodes = NAMES.map(name => new TestNode(name, environment));
  }

  static async start(options: SiteOptions = {}): Promise<Sites> {
    const sites = new Sites(options);
    const nodes = sites.#nodes;
    for (const node of nodes) node.start();
    const isReady = () => nodes.some(node => node.serves) && nodes.every(node => node.knowsLeader);
    if (!(await sites.#driver.advance(60_000, isReady))) throw new Error("no leader was elected");
    sites.#nodes = nodes.toSorted((a, b) => Number(b.serves) - Number(a.serves));
    return sites;
  }

  get leader(): TestNode {
    return this.#nodes[0] as TestNode;
  }

  get follower(): TestNode {
    return this.#nodes[1] as TestNode;
  }

  get third(): TestNode {
    return this.#nodes[2] as TestNode;
  }

  get nowMs(): number {
    return this.#loop.monotonicMs();
  }

  /** Connects a client that knows only this node. */
  connect({ name }: TestNode): Client {
    const environment = {
      loop: this.#loop,
      network: this.links,
      driver: this.#driver,
      seed: 1,
      nodes: [name],
    };
    const made = new TestClient(`c${this.#clients.length}`, environment, {});
    this.#clients.push(made);
    return made.client;
  }

  /** Resolves after `ms`, provided that `until` runs the clock. */
  pause(ms: number): Promise<void> {
    return new Promise(resolve => {
      this.#loop.after(Math.max(0, ms), () => {
        this.#driver.ran();
        resolve();
      });
    });
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    if (await this.#driver.advance(120_000, () => isSettled)) return promise;
    throw new Error("the promise did not settle");
  }

  async close(): Promise<void> {
    await this.until(Promise.allSettled(this.#clients.map(({ client }) => client.close())));
    this.#driver.stop(new Error("the cluster is closed"));
    for (const node of this.#nodes) node.kill();
  }
}
