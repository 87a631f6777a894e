/**
 * Pushes a few keys with the mode `latest` much faster than its worker completes them, and works on
 * them until every newest value is done or dead. Until the upgrade is finalized, the pushes fail.
 */
import type { Item } from "../../../clients/typescript/core/index.js";
import type { SimClient } from "../client.js";
import { oneOf } from "../disaster/choice.js";
import { isStuck, tolerateLockErrors } from "../lock-kinds.js";
import type { Workload } from "../work.js";
import { supervised, WORKING } from "../workers.js";
import { NAME as name, SETTINGS } from "./model.js";

const TTL_MS = 3_000;
const FAILURE = "the handler failed";
const KEYS = ["a", "b", "c", "d", "e", "grouped 1", "grouped 2", "urgent", "timed"];

export const latestValues: Workload = async (me, work) => {
  const { client, random } = me;
  const tolerate = (error: unknown): void => {
    const isOwn = error instanceof Error && error.message === FAILURE;
    if (!isOwn && !isStuck(error))
      tolerateLockErrors(error, me, work, [...WORKING, "INVALID_PARAMETER", "QUEUE_FULL"]);
  };
  const repeat = async (step: (me: SimClient) => Promise<void>, maxPauseMs: number) => {
    for (; !work.isOver(); await me.sleep(random.below(maxPauseMs))) await step(me).catch(tolerate);
  };

  const end = new AbortController();
  const lead = async (): Promise<void> => {
    await Promise.all([repeat(produce, 60), repeat(claimAndCrash, 2_000)]);
    while (me.cluster.truth.latest.left > 0) await me.sleep(200);
    end.abort();
  };
  const handle = async (item: Item<string>): Promise<void> => {
    // A grouped item often dies at once, so that it blocks its group before it has a successor.
    const diesAtOnce = item.group !== undefined && !work.isOver() && random.below(2) === 0;
    if (diesAtOnce) return void (await item.nack({ outcome: "dead", error: "no use" }));

    await me.sleep(random.below(200));
    const dice = work.isOver() ? -1 : random.below(10);
    if (dice === 0) throw new Error(FAILURE);
    // Only two keys share a group, so they must die often for one to block the other.
    const dies = dice === 1 || (dice > 6 && item.group !== undefined);
    if (dies) await item.nack({ outcome: "dead", error: "no use" });
    if (dice === 2) await item.nack({ outcome: "return", delayMs: oneOf(random, [0, 400]) });
    work.count("latest value worked on");
  };
  const options = { ttlMs: TTL_MS, drainMs: 1_000, signal: end.signal, onError: tolerate };
  await Promise.all([supervised(client.queue<string>(name), handle, options), lead()]);
};

async function produce(me: SimClient): Promise<void> {
  const { client, random } = me;
  const dice = random.below(30);
  if (!me.cluster.truth.latest.isConfigured) {
    await client.call("queue.configure", { name, ...SETTINGS, priorityLabel: "level" });
  } else if (dice === 0) {
    await client.call("queue.requeue", { name });
  } else if (dice === 1) {
    await client.call("queue.dropkeys", { name });
  } else if (dice === 2) {
    await client.call("queue.configure", { name, blockOnDead: random.below(4) > 0 });
  } else if (dice < 5) {
    const includeRunning = random.below(3) === 0;
    await client.call("queue.cancel", { name, dedupeKey: oneOf(random, KEYS), includeRunning });
  } else {
    const items = Array.from({ length: 1 + random.below(3) }, () => someItem(me));
    await client.call("queue.push", { name, items });
  }
}

function someItem(me: SimClient) {
  const { random } = me;
  const dedupeKey = oneOf(random, KEYS);
  const value = JSON.stringify(me.sized(String(random.below(1_000_000_000))));
  const item = { value, dedupeKey, dedupeMode: "latest" as const };
  if (dedupeKey === "timed" && random.below(2) === 0)
    return { ...item, atMs: me.cluster.truth.machine.state.wallTimeMs - 200 + random.below(600) };
  if (dedupeKey === "urgent")
    return { ...item, labels: { level: oneOf(random, ["high", "normal", "low"]) } };
  return {
    ...item,
    ...(dedupeKey.startsWith("grouped") ? { group: "g" } : {}),
    ...oneOf(random, [{}, { delayMs: 20 }, { delayMs: 300, maxDelayMs: 400 }]),
    ...(dedupeKey === "e" ? { delayMs: 300, maxDelayMs: 400 } : {}),
  };
}

/** Ends a lease without an outcome for its items, as a crash does. */
async function claimAndCrash(me: SimClient): Promise<void> {
  const { client, random } = me;
  const { lease } = await client.call("queue.claim", { name, limit: 3, ttlMs: TTL_MS });
  if (lease === undefined) return;
  await me.sleep(random.below(300));
  await client.call("lease.revoke", { lease });
}
