/**
 * A pipeline holds a lock with a long TTL and never renews it. Its previous run had finished when
 * the copy was taken, and its next run starts afterwards. The default quiet time must cover it.
 */
import { Disasters } from "./disasters.js";
import { Mishaps } from "./mishaps.js";
import { Program } from "./program.js";
import { type Reply, SingleCalls } from "./single-calls.js";
import type { Site } from "./site.js";

const NAME = "deploy";
const TTL_MS = 150_000;
const WITHIN_MS = 60_000;

export async function playLateHolder(site: Site): Promise<void> {
  const first = new Program(site, "pipeline1");
  const second = new Program(site, "pipeline2");
  const startNextRun = (): void => site.spawn(hold(first, () => !site.era.isLost));
  const disasters = new Disasters(site, new Mishaps(site), startNextRun);
  const step = async (what: string, withinMs: number, task: Promise<unknown>): Promise<void> => {
    let isDone = false;
    site.spawn(task.then(() => (isDone = true)));
    await site.mustCome(what, withinMs, () => isDone);
  };
  await disasters.startCluster();
  await step("the previous run", WITHIN_MS, runOnce(first));
  await site.run(2_000);
  await disasters.strike(site.plan.first);
  await step(
    "a grant after the quiet time",
    2 * TTL_MS + WITHIN_MS,
    hold(second, () => true),
  );
}

async function acquire(me: Program, run: string, isNeeded: () => boolean): Promise<Reply | null> {
  const calls = new SingleCalls(me);
  const params = { name: NAME, ttlMs: TTL_MS, waitMs: -1, pollMs: 200 };
  while (isNeeded()) {
    const reply = await calls.call({ op: "lock.acquire", params, key: `${me.name}-${run}` });
    if (reply?.code === null && reply.fields.waiting !== true) return reply;
  }
  return null;
}

async function runOnce(me: Program): Promise<void> {
  const grant = await acquire(me, "previous", () => true);
  await new SingleCalls(me).release(String(grant?.fields.key), () => true);
}

async function hold(me: Program, isNeeded: () => boolean): Promise<void> {
  const grant = await acquire(me, "next", isNeeded);
  if (grant === null) return;
  const holds = (): boolean => me.process.monotonicMs() < grant.validUntilMs;
  me.site.beliefs.add({ who: me, name: NAME, token: Number(grant.fields.token), holds });
}
