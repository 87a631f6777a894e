/**
 * A workload: clients do what operators do during a diagnosis. They mute findings, declare what is
 * normal, and delete delayed items. They also hold locks for long enough that the durations are
 * recorded. diagnosis-model.ts checks the effects.
 */
import type { SimClient } from "./client.js";
import { CODES, DELAYING, KINDS, NAMES, TIMED } from "./diagnosis-model.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

/** The longest duration of a mute and of an item's delay, so that both expire during a run. */
const MAX_MS = 2_000;

type Step = (me: SimClient) => Promise<unknown>;

function subject(me: SimClient) {
  const code = pick(me, CODES);
  return { kind: pick(me, KINDS), name: pick(me, NAMES), ...(code === "" ? {} : { code }) };
}

const mute: Step = me =>
  me.client.call("diagnosis.mute", {
    ...subject(me),
    forMs: 1 + me.random.below(MAX_MS),
    why: "known",
  });

const push: Step = me =>
  me.client
    .queue(DELAYING)
    .push(me.sized(""), { delayMs: me.random.below(2) * me.random.below(MAX_MS) });

const STEPS: readonly Step[] = [
  mute,
  mute,
  me => me.client.call("diagnosis.unmute", subject(me)),
  me =>
    me.client.lock(pick(me, NAMES)).expect(pick(me, [{}, { holdMs: 1_000 }, { permanent: true }])),
  me => me.client.queue(pick(me, NAMES)).expect(pick(me, [{}, { holdMs: 1_000 }, { waitMs: 50 }])),
  me => me.client.call("diagnosis.explain", { name: pick(me, NAMES) }),
  push,
  push,
  me => me.client.call("queue.purge", { name: DELAYING, state: "delayed" }),
  me => me.client.queue(DELAYING).purge("all"),
];

export const declarations: Workload = async (me, work) => {
  for (; !work.isOver(); await me.sleep(me.random.below(80))) {
    try {
      await pick(me, STEPS)(me);
      work.count("operator's request answered");
    } catch (error) {
      // These commands are rejected until all members have agreed on entry format 5.
      tolerateLockErrors(error, me, work, ["INVALID_PARAMETER"]);
    }
  }
};

export const timedHolders: Workload = async (me, work) => {
  for (; !work.isOver(); await me.sleep(me.random.below(200))) {
    if (me.random.below(4) === 0) await abandon(me, work);
    else await hold(me, work);
  }
};

async function hold(me: SimClient, work: Work): Promise<void> {
  try {
    const held = await me.client.lock(TIMED).acquire({ waitMs: 4_000 });
    await me.sleep(me.random.below(1_600));
    await held.release();
    work.count("timed hold");
  } catch (error) {
    tolerateLockErrors(error, me, work);
  }
}

/** Acquires the lock and lets the grant expire, which takes longer than any normal hold. */
async function abandon(me: SimClient, work: Work): Promise<void> {
  const params = { name: TIMED, ttlMs: 2_500, waitMs: 2_000 };
  const node = pick(me, me.cluster.names);
  resultOf(await me.plainCall(node, { op: "lock.acquire", params }, 6_000), work, TAKING);
}
