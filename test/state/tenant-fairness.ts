/**
 * Measures in virtual time how one tenant's burst affects the other tenants. Four clients have five
 * slots each, and small tenants push single items until the burst is done.
 */
import type { Client, Item } from "holdfast-client";
import { startTestCluster, type TestCluster } from "../../src/testing/index.js";

const QUEUE = "bench";
const CLIENTS = 4;
const SLOTS = 5;
const LARGE_TENANT = 0;
const SMALL_TENANTS = 499;
/** A rejected call asks the worker to retry after this time. */
const RETRY_AFTER_MS = 1_000;
/** A case fails if it takes longer than this virtual time. */
const LIMIT_MS = 3_600_000;

interface Workload {
  readonly burst: number;
  /** The time between two items of small tenants. */
  readonly everyMs: number;
  /** The number of calls that a tenant's API accepts in each second of the clock. */
  readonly callsPerSecond: number;
  /** The number of groups of each tenant, or 0 for items without a group. */
  readonly groups: number;
  durationMs(item: number): number;
}

const WEBHOOKS: Workload = {
  burst: 900,
  everyMs: 500,
  callsPerSecond: 10,
  groups: 300,
  durationMs: () => 200,
};
const IMPORTS: Workload = {
  burst: 150,
  everyMs: 10_000,
  callsPerSecond: Number.POSITIVE_INFINITY,
  groups: 0,
  durationMs: item => 1_000 * (2 + ((7 * item * item + item) % 17)),
};

interface Case {
  readonly workload: Workload;
  readonly settings: {
    readonly returnDelaysTenant?: boolean;
    readonly rateLimit?: number;
    readonly rateWindowMs?: number;
    readonly maxClaimed?: number;
  };
}

const CASES = {
  "webhooks, returnDelaysTenant": { workload: WEBHOOKS, settings: { returnDelaysTenant: true } },
  "webhooks, known rate": { workload: WEBHOOKS, settings: { rateLimit: 10, rateWindowMs: 1_000 } },
  "imports, maxClaimed 3": { workload: IMPORTS, settings: { maxClaimed: 3 } },
} as const satisfies Record<string, Case>;

type CaseName = keyof typeof CASES;

interface Fairness {
  /** The longest wait of a small tenant, from the push to the start of the accepted call. */
  readonly longestWaitMs: number;
  readonly rejectedCalls: number;
  readonly burstMs: number;
  /** The peak number of concurrent handlers for one tenant, including rejected calls. */
  readonly mostAtOnce: number;
}

interface Task {
  readonly tenant: number;
  readonly pushedMs: number;
  readonly durationMs: number;
}

/** The producers, the workers' handler and the tenants' APIs. */
class Service {
  readonly waitsMs: number[] = [];
  rejectedCalls = 0;
  mostAtOnce = 0;
  burstDoneMs = 0;
  #burstLeft: number;
  readonly #running = new Map<number, number>();
  readonly #calls = new Map<string, number>();
  readonly #cluster: TestCluster;
  readonly #workload: Workload;

  constructor(cluster: TestCluster, workload: Workload) {
    this.#cluster = cluster;
    this.#workload = workload;
    this.#burstLeft = workload.burst;
  }

  /** Resolves when the burst is done and every small tenant has been served. */
  async produce(client: Client): Promise<void> {
    const { burst, everyMs } = this.#workload;
    const numbers = Array.from({ length: burst }, (_, number) => number);
    await this.#push(client, LARGE_TENANT, numbers);
    const deadlineMs = this.#cluster.nowMs + LIMIT_MS;
    let small = 0;
    while (this.#burstLeft > 0 || this.waitsMs.length < small) {
      if (this.#cluster.nowMs > deadlineMs) throw new Error("some items were never served");
      if (this.#burstLeft > 0) await this.#push(client, 1 + (small++ % SMALL_TENANTS), [small]);
      await this.#cluster.advance(everyMs);
    }
  }

  async handle(item: Item<Task>): Promise<void> {
    const { tenant, pushedMs, durationMs } = item.value;
    const { nowMs } = this.#cluster;
    const calls = add(this.#calls, `${tenant} ${Math.floor(nowMs / 1_000)}`, 1);
    const isAccepted = calls <= this.#workload.callsPerSecond;
    if (!isAccepted) this.rejectedCalls++;
    else if (tenant !== LARGE_TENANT) this.waitsMs.push(nowMs - pushedMs);
    this.mostAtOnce = Math.max(this.mostAtOnce, add(this.#running, tenant, 1));
    await this.#cluster.advance(durationMs);
    add(this.#running, tenant, -1);
    if (!isAccepted) await item.nack({ outcome: "return", delayMs: RETRY_AFTER_MS });
    else if (tenant === LARGE_TENANT && --this.#burstLeft === 0)
      this.burstDoneMs = this.#cluster.nowMs;
  }

  async #push(client: Client, tenant: number, numbers: readonly number[]): Promise<void> {
    const { groups, durationMs } = this.#workload;
    const items = numbers.map(number => ({
      value: { tenant, pushedMs: this.#cluster.nowMs, durationMs: durationMs(number) },
      labels: { tenant: `${tenant}` },
      ...(groups > 0 ? { group: `${tenant}/${number % groups}` } : {}),
    }));
    await this.#cluster.until(client.queue<Task>(QUEUE).pushAll(items));
  }
}

function add<Key>(counts: Map<Key, number>, key: Key, amount: number): number {
  const count = (counts.get(key) ?? 0) + amount;
  counts.set(key, count);
  return count;
}

export async function measureFairness(name: CaseName): Promise<Fairness> {
  const { workload, settings }: Case = CASES[name];
  const cluster = await startTestCluster({ nodes: 1 });
  try {
    const hf = cluster.connect();
    const tenancy = { name: QUEUE, label: "tenant", ...settings };
    await cluster.until(hf.call("queue.configuretenants", tenancy));
    const service = new Service(cluster, workload);
    const stop = new AbortController();
    const workers = Array.from({ length: CLIENTS }, () =>
      cluster
        .connect()
        .queue<Task>(QUEUE)
        .work(item => service.handle(item), { concurrency: SLOTS, signal: stop.signal }),
    );
    await cluster.advance(1_000);
    const begunMs = cluster.nowMs;
    await service.produce(hf);
    stop.abort();
    await cluster.until(Promise.all(workers));
    const { waitsMs, rejectedCalls, burstDoneMs, mostAtOnce } = service;
    return {
      longestWaitMs: Math.round(Math.max(...waitsMs)),
      rejectedCalls,
      burstMs: Math.round(burstDoneMs - begunMs),
      mostAtOnce,
    };
  } finally {
    await cluster.close();
  }
}
