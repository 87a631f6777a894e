/**
 * A hold that outlasts `keepDeadMs`, with only one program because the run is long. Every order
 * needs a number and has one attempt. No order may be lost, although the operator requeues the dead
 * items only shortly before their time after the release is over.
 */
import { Disasters } from "./disasters.js";
import { SEQUENCES } from "./ledger.js";
import { Mishaps } from "./mishaps.js";
import { Program } from "./program.js";
import type { Site } from "./site.js";

const NAME = "billing";
const ORDERS = ["order 1", "order 2", "order 3"];
const KEEP_DEAD_MS = 600_000;
/** Covers the quiet time and the workers' attempts. */
const MARGIN_MS = 120_000;
const WITHIN_MS = 60_000;

export async function playLongHold(site: Site): Promise<void> {
  const disasters = new Disasters(site, new Mishaps(site), () => {});
  const me = new Program(site, "billing1");
  const step = async (what: string, task: Promise<unknown>): Promise<void> => {
    let isDone = false;
    site.spawn(task.then(() => (isDone = true)));
    await site.mustCome(what, WITHIN_MS, () => isDone);
  };
  await disasters.startCluster();
  const queue = me.client.queue<string>(NAME);
  await step("a configuration", queue.configure({ maxAttempts: 1, keepDeadMs: KEEP_DEAD_MS }));
  await step("a push", queue.pushAll(ORDERS.map(value => ({ value }))));
  await site.run(2_000);
  await disasters.strike(site.plan.first);

  const numbered = new Set<string>();
  const stop = new AbortController();
  const sequence = me.client.sequence(SEQUENCES[0] as string);
  const working = queue.work(
    async ({ value }) => {
      await sequence.next({ key: value, timeoutMs: 1_000 });
      numbered.add(value);
    },
    { signal: stop.signal, onError: error => me.tolerate(error) },
  );
  site.spawn(working);
  await site.run(KEEP_DEAD_MS + MARGIN_MS);
  await step("the release", disasters.operator.setSequences(true));
  await site.run(KEEP_DEAD_MS - MARGIN_MS);
  await step("a requeue", queue.requeue("dead"));
  if (!(await site.run(WITHIN_MS, () => numbered.size === ORDERS.length)))
    site.fail(`${ORDERS.length - numbered.size} orders were lost in the hold`);
  stop.abort();
  await step("the worker stops", working);
}
