/**
 * A workload in which workers request numbers for the same few keys, and push items with labels.
 * `items.ts` checks the numbers and labels against the log.
 */
import type { SimClient } from "./client.js";
import { pick, type Work, type Workload } from "./work.js";
import { NAME, pushAndWork } from "./workers.js";

export const invoices: Workload = (me, work) => pushAndWork(me, work, false, () => bill(me, work));

async function bill(me: SimClient, work: Work): Promise<void> {
  const { client, random } = me;
  const options = { key: `order${random.below(12)}`, keepMs: pick(me, [1_000, 3_000]) };
  const draw = { name: "numbers", ...options };
  const value = JSON.stringify(`invoice:${me.name}:${work.nextNumber()}`);
  const push = { name: NAME, value, labels: { order: draw.key } };
  if (random.below(3) === 0) await client.call("kv.txn", { success: [{ draw }, { push }] });
  else await client.sequence(draw.name).next(options);
  work.count("number for a key");
}
