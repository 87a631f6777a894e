/**
 * A workload that keeps a small state full. It builds a backlog, fills the rest of the state with
 * keys, and returns items with long errors. The other workloads must go on in the reserve.
 */
import type { SimClient } from "./client.js";
import { pick, type Work, type Workload } from "./work.js";
import { NAME, pushAndWork } from "./workers.js";

const MAX_BACKLOG = 40;
const ERROR = "connection refused ".padEnd(1_000, "at query (pool.js:45) ");

export const fillers: Workload = (me, work) =>
  pushAndWork(me, work, false, async () => {
    const steps = [pushSome(me, work), putSome(me, work), returnSome(me, work)];
    for (const step of await Promise.allSettled(steps))
      if (step.status === "rejected") throw step.reason;
  });

async function pushSome(me: SimClient, work: Work): Promise<void> {
  if (me.cluster.truth.items.leftIn(NAME) >= MAX_BACKLOG) return;
  const items = Array.from({ length: 8 }, () => ({
    value: JSON.stringify(me.sized(`item:${me.name}:${work.nextNumber()}`)),
    // A delay keeps the backlog from the workers until the keys have filled the state.
    delayMs: pick(me, [0, 1_500]),
  }));
  await me.client.call("queue.push", { name: NAME, items });
}

/** The keys expire, so that the state is empty again at the end of the run. */
async function putSome({ client }: SimClient, work: Work): Promise<void> {
  const put = (bytes: number) =>
    client.call("kv.put", {
      key: `fill/${work.nextNumber()}`,
      value: "x".repeat(bytes),
      ttlMs: 4_000,
    });
  for (const step of await Promise.allSettled([40_000, 8_000, 1_500, 100].map(put)))
    if (step.status === "rejected") throw step.reason;
}

async function returnSome({ client }: SimClient, work: Work): Promise<void> {
  const { lease } = await client.call("lease.grant", { ttlMs: 3_000 });
  const { items } = await client.call("queue.claim", { name: NAME, lease, limit: 12, waitMs: 0 });
  const nack = { name: NAME, outcome: "return", delayMs: 300, error: ERROR } as const;
  for (const { token } of items) await client.call("queue.nack", { ...nack, token });
  await client.call("lease.revoke", { lease });
  work.count("items returned with long errors");
}
