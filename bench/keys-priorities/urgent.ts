/** Measures in virtual time how long urgent items wait behind a backlog of many tenants. */
import type { Item, Queue } from "holdfast-client";
import { startTestCluster, type TestCluster } from "#src/testing/index.js";
import { median } from "../load/report.js";
import { times } from "../queues/bare-machine.js";

const QUEUE = "bench";
const CLIENTS = 2;
const SLOTS = 5;
const TENANTS = 100;
const BACKLOG = 600;
/** The number of urgent items that arrive in each period. */
const ARRIVALS = times(60, period => (period === 30 ? 40 : 1));
const PERIOD_MS = 5_000;
const URGENT_MS = 2_000;
/** The benchmark fails if it takes longer than this virtual time. */
const LIMIT_MS = 3_600_000;

export interface UrgentWaits {
  readonly hasPriorities: boolean;
  readonly medianWaitMs: number;
  readonly longestWaitMs: number;
  readonly backlogMs: number;
}

const task = (durationMs: number, tenant: number, priority: string) => ({
  value: durationMs,
  labels: { tenant: `${tenant % TENANTS}`, priority },
});

/** Resolves when all items have been pushed and processed. */
async function produce(cluster: TestCluster, queue: Queue<number>): Promise<void> {
  await queue.pushAll(times(BACKLOG, at => task(8_000 + 1_000 * (at % 5), at, "low")));
  for (const [period, count] of ARRIVALS.entries()) {
    await queue.pushAll(times(count, at => task(URGENT_MS, period + at, "high")));
    await cluster.advance(PERIOD_MS);
  }

  for (let ms = 0; ms < LIMIT_MS; ms += PERIOD_MS) {
    const { ready, claimed } = await queue.inspect();
    if (ready + claimed === 0) return;
    await cluster.advance(PERIOD_MS);
  }
  throw new Error("some items were never served");
}

export async function measureUrgent(hasPriorities: boolean): Promise<UrgentWaits> {
  const cluster = await startTestCluster({ nodes: 1 });
  try {
    const connect = () => cluster.connect().queue<number>(QUEUE);
    const queue = connect();
    await queue.configureTenants({ label: "tenant", maxClaimed: 3 });
    if (hasPriorities) await queue.configure({ priorityLabel: "priority" });

    const begunMs = cluster.nowMs;
    const waitsMs: number[] = [];
    let backlogMs = 0;
    const handle = async ({ value, labels, ageMs }: Item<number>): Promise<void> => {
      await cluster.advance(value);
      if (labels?.priority === "high") waitsMs.push(ageMs);
      else backlogMs = Math.round(cluster.nowMs - begunMs);
    };
    const stop = new AbortController();
    const options = { concurrency: SLOTS, signal: stop.signal };
    const workers = times(CLIENTS, () => connect().work(handle, options));
    await produce(cluster, queue);
    stop.abort();
    await cluster.until(Promise.all(workers));

    const [medianWaitMs, longestWaitMs] = [median(waitsMs), Math.max(...waitsMs)];
    return { hasPriorities, medianWaitMs, longestWaitMs, backlogMs };
  } finally {
    await cluster.close();
  }
}
