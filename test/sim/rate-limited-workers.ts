/**
 * A workload: clients push items for wall-clock times to a queue with a rate limit, and process
 * them. rate-limited-items.ts checks the claims. A missed wake-up leaves items in the queue, and
 * keeps the run from ending.
 */
import { tolerateLockErrors } from "./lock-kinds.js";
import { AHEAD_MS, NAME, RATE } from "./rate-limited-items.js";
import type { Workload } from "./work.js";
import { isConfigured, WORKING } from "./workers.js";

/** Limits the backlog, so that the rate limit lets the run end soon. */
const MAX_LEFT = 20;

export const rateLimitedWorkers: Workload = async (me, work) => {
  const { truth } = me.cluster;
  const queue = me.client.queue<string>(NAME);
  if (!(await isConfigured(me, work, NAME, RATE))) return;
  // A node that lags behind rejects a time until it has applied an entry of format 5.
  const tolerate = (error: unknown): void =>
    tolerateLockErrors(error, me, work, [...WORKING, "NO_SUCH_ITEM", "INVALID_PARAMETER"]);
  const end = new AbortController();
  const handle = async (): Promise<void> => {
    await me.sleep(me.random.below(50));
    work.count("paced item worked on");
  };
  const options = { concurrency: 3, ttlMs: 3_000, drainMs: 1_000, onError: tolerate };
  const working = queue.work(handle, { ...options, signal: end.signal });
  for (; !work.isOver(); await me.sleep(me.random.below(150))) {
    if (truth.items.leftIn(NAME) >= MAX_LEFT) continue;
    // The times follow the log, so that a client's wrong clock cannot put them out of reach.
    // A producer on the machine of a single node shares that node's clock.
    const [node, other] = me.cluster.nodes.values();
    const isLocal = other === undefined && node?.isUp === true && me.random.below(2) === 0;
    const nowMs = isLocal ? Math.floor(node.process.wallMs()) : truth.machine.wallTimeMs;
    const at = nowMs + me.random.below(AHEAD_MS) - 300;
    await queue.push(me.sized(`paced:${me.name}:${work.nextNumber()}`), { at }).catch(tolerate);
  }
  for (; truth.items.leftIn(NAME) > 0; await me.sleep(1_000)) {
    const stranded = truth.claimTimes.stranded(truth.machine);
    if (stranded.length > 0) await queue.requeue(stranded).catch(tolerate);
  }
  end.abort();
  await working;
};
