/**
 * A small fleet whose node fails without closing a connection. All clients start at that node, and
 * each must work again within its limit. The seed chooses between the leader and a follower.
 */
import { randomStream } from "../../../src/base/random.js";
import { FleetClient } from "./client.js";
import type { FleetCluster } from "./cluster.js";
import { clientUrlOf, type FleetNode, NODE_NAMES } from "./node.js";
import { costsOf } from "./plan.js";

const WITHIN_MS = { write: 2_000, lock: 2_000, waiter: 3_000, watch: 3_000 } as const;
type Kind = keyof typeof WITHIN_MS;

const CLIENTS_PER_KIND = 10;
const TTL_MS = 5_000;
/** The clients start within this time, so that the fault meets every phase of their timers. */
const START_WITHIN_MS = 2_000;
const SETTLE_MS = 6_000;

export class SilentRun {
  /** The longest time from the fault until a client of each kind worked again. */
  readonly figures = { write: 0, lock: 0, waiter: 0, watch: 0 };
  readonly #cluster: FleetCluster;
  readonly #atFault: (() => void)[] = [];
  readonly #unfinished = new Map<string, Kind>();
  #faultAtMs = 0;

  constructor(cluster: FleetCluster) {
    this.#cluster = cluster;
  }

  async whole(): Promise<void> {
    const cluster = this.#cluster;
    const random = randomStream(cluster.seed, "silent");
    for (const node of cluster.nodes) node.start();
    await cluster.until("a first leader", () => cluster.leader !== undefined);
    const victim = cluster.nodes.find(({ serves }) => serves === (cluster.seed % 2 === 1));
    const healthy = cluster.nodes.find(node => node !== victim);
    for (let n = 0; n < CLIENTS_PER_KIND; n++)
      this.#addClients(n, victim as FleetNode, healthy as FleetNode);
    cluster.costs = costsOf(cluster.plan);
    await cluster.run(SETTLE_MS + random.below(1_000));
    this.#strike(victim as FleetNode);
    while (cluster.nowMs < this.#faultAtMs + 2 * TTL_MS) {
      await cluster.run(10);
      cluster.truth.checkBeliefs();
      for (const [name, kind] of this.#unfinished)
        if (cluster.nowMs - this.#faultAtMs > WITHIN_MS[kind])
          cluster.truth.fail(`${name} does not work again within ${WITHIN_MS[kind]} ms`, "bound");
    }
  }

  #strike(victim: FleetNode): void {
    const cluster = this.#cluster;
    const { silent } = cluster.plan;
    cluster.note(`${silent} at the ${victim.serves ? "leader" : "follower"} ${victim.name}`);
    if (silent !== "freeze") cluster.network.isolate(victim.name, NODE_NAMES);
    if (silent !== "isolate") victim.freeze();
    victim.hasVanished = silent === "vanish";
    this.#faultAtMs = cluster.nowMs;
    for (const proceed of this.#atFault) proceed();
    cluster.hasClientRun = true;
  }

  /** Adds a client of each kind at `victim`, and their counterpart at `healthy`. */
  #addClients(n: number, victim: FleetNode, healthy: FleetNode): void {
    const fault = new Promise<void>(resolve => this.#atFault.push(resolve));
    const other = this.#client(`other${n}`, healthy);
    const add = (kind: Kind, work: (own: FleetClient) => Promise<unknown>): void => {
      const own = this.#client(`${kind}${n}`, victim);
      this.#unfinished.set(own.name, kind);
      own.start(START_WITHIN_MS, async () => {
        await own.client.ready();
        await work(own);
        this.#unfinished.delete(own.name);
        this.figures[kind] = Math.round(this.#cluster.nowMs - this.#faultAtMs);
      });
    };
    add("write", ({ client, name }) => fault.then(() => client.kv.put(name, "1")));
    add("lock", async own => {
      const held = await own.acquire(own.name);
      held?.signal.addEventListener("abort", () =>
        own.start(0, async () => this.#cluster.truth.fail(`${own.name} lost its lock`, "bound")),
      );
      await fault;
      await own.client.lock(`free${n}`).acquire();
    });
    add("waiter", async ({ client, name }) => {
      const held = await other.client.lock(name).acquire();
      await Promise.all([client.lock(name).acquire(), fault.then(() => held.release())]);
    });
    add("watch", ({ client, name }) => {
      const changes = client.kv.watch({ prefix: name })[Symbol.asyncIterator]();
      return Promise.all([changes.next(), fault.then(() => other.client.kv.put(name, "1"))]);
    });
  }

  #client(name: string, at: FleetNode): FleetClient {
    const options = { ttlMs: TTL_MS, preferredEndpoints: clientUrlOf(at.name) };
    return new FleetClient(this.#cluster, name, options);
  }
}
