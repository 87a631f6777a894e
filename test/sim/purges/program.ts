/**
 * Fills a queue with more items than one batch of a purge deletes, and purges the waiting items
 * while workers claim them. Until the upgrade is finalized, the purges fail.
 */
import type { Item } from "../../../clients/typescript/core/index.js";
import { oneOf } from "../disaster/choice.js";
import { isStuck, tolerateLockErrors } from "../lock-kinds.js";
import type { Workload } from "../work.js";
import { supervised, WORKING } from "../workers.js";
import { NAME as name } from "./model.js";

const ITEMS_PER_PUSH = 300;
const ENOUGH_ITEMS = 1_100;

export const purgedItems: Workload = async (me, work) => {
  const { client, random } = me;
  const queue = client.queue<string>(name);
  const tolerate = (error: unknown): void => {
    if (!isStuck(error))
      tolerateLockErrors(error, me, work, [...WORKING, "INVALID_PARAMETER", "QUEUE_FULL"]);
  };
  // A delayed item joins its group behind items with higher ids.
  const someItem = () => ({
    value: "",
    ...oneOf(random, [{}, { group: "a" }, { group: "b" }]),
    ...oneOf(random, [{}, {}, { delayMs: 50 }, { delayMs: 2_000 }]),
  });
  const step = async (): Promise<void> => {
    const { ready, blocked } = await queue.inspect();
    if (ready + blocked < ENOUGH_ITEMS) {
      await queue.pushAll(Array.from({ length: ITEMS_PER_PUSH }, someItem));
    } else {
      await queue.purge("waiting", { includeDelayed: random.below(2) === 0 });
      work.count("waiting items purged");
      await me.sleep(random.below(3_000));
    }
  };

  const end = new AbortController();
  const lead = async (): Promise<void> => {
    for (; !work.isOver(); await me.sleep(random.below(300))) await step().catch(tolerate);
    end.abort();
  };
  const handle = async (item: Item<string>): Promise<void> => {
    await me.sleep(random.below(400));
    const dice = random.below(10);
    if (dice === 0) await item.nack({ outcome: "dead" });
    if (dice === 1) await item.nack({ delayMs: 500 });
  };
  const options = { ttlMs: 3_000, drainMs: 1_000, signal: end.signal, onError: tolerate };
  await Promise.all([supervised(queue, handle, options), lead()]);
};
