/**
 * A workload in which workers request numbers for the same few keys, and push items with labels
 * and dedupe keys. Sometimes a worker drops the keys. `items.ts` checks the results.
 */
import type { SimClient } from "./client.js";
import { pick, type Work, type Workload } from "./work.js";
import { NAME, pushAndWork } from "./workers.js";

export const invoices: Workload = (me, work) => pushAndWork(me, work, false, () => bill(me, work));

async function bill(me: SimClient, work: Work): Promise<void> {
  const { client, random } = me;
  if (random.below(16) === 0) return dropKeys(me, work);
  const options = { key: `order${random.below(12)}`, keepMs: pick(me, [1_000, 3_000]) };
  const draw = { name: "numbers", ...options };
  const value = JSON.stringify(me.sized(`invoice:${me.name}:${work.nextNumber()}`));
  const dedupe = random.below(2) === 0 ? { dedupeKey: draw.key, dedupeMs: draw.keepMs } : {};
  const push = { name: NAME, value, labels: { order: draw.key }, ...dedupe };
  if (random.below(3) === 0) await client.call("kv.txn", { success: [{ draw }, { push }] });
  else await client.sequence(draw.name).next(options);
  work.count("number for a key");
}

async function dropKeys(me: SimClient, work: Work): Promise<void> {
  try {
    await pick(me, [me.client.queue(NAME), me.client.sequence("numbers")]).dropKeys();
    work.count("keys dropped");
  } catch (error) {
    // The commands are rejected until all members have agreed on entry format 8.
    const isTooEarly = error instanceof Error && error.message.includes("requires all members");
    if (!isTooEarly) throw error;
  }
}
