/**
 * A workload that exceeds the history's budget if the state is small. It runs two jobs as fast as
 * it can, and sometimes claims a much older run. One of the jobs also has a definition, and the
 * workload runs its scheduled times early, so that they can be dropped before they become due.
 */
import type { ErrorCode } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { pick, type Work, type Workload } from "./work.js";

const PLAIN = "frequent/plain";
const TIMED = "frequent/timed";
const STEP_MS = 20;
const AHEAD_MS = 3_000;
const EXPECTED: readonly ErrorCode[] = [
  "SLOT_CLOSED",
  "SLOT_TAKEN",
  "NO_SUCH_GRANT",
  "NO_SUCH_JOB",
  "NO_RUN_DUE",
];

const timed = (me: SimClient) =>
  me.client.schedule(TIMED, { every: 1_000, overlap: "allow", onAbandon: "close" });

export const frequentRuns: Workload = async (me, work) => {
  const attempt = (call: Promise<unknown>) =>
    call.catch(error => tolerateLockErrors(error, me, work, EXPECTED));
  await attempt(timed(me).define());
  while (!work.isOver()) {
    const nowMs = me.process.wallMs();
    const step = Math.floor(nowMs / STEP_MS) * STEP_MS;
    await attempt(run(me, work, PLAIN, step - pick(me, [0, 0, 0, 100, 4_000])));
    const second = Math.floor(nowMs / 1_000) * 1_000;
    await attempt(run(me, work, TIMED, AHEAD_MS + pick(me, [step, step, step, second])));
    if (me.random.below(10) === 0) await attempt(runDue(me));
    if (me.random.below(40) === 0) await attempt(peak(me));
    await me.sleep(me.random.below(3 * STEP_MS));
  }
};

async function run(me: SimClient, work: Work, job: string, slot: number): Promise<void> {
  const onAbandon = job === PLAIN ? "reclaim" : "close";
  // The library's `claim` rejects times with a fraction of a second.
  const claim = { job, slot: Math.max(0, slot), onAbandon, ttlMs: 1_000 } as const;
  const { key } = await me.client.call("slot.claim", claim);
  if (me.random.below(4) === 0) await me.client.call("lock.release", { key });
  else await me.client.call("slot.finish", { key, outcome: "done" });
  work.count("frequent run");
}

/** Fills most of a small state for a moment. */
async function peak({ client, cluster }: SimClient): Promise<void> {
  const { maxStateBytes } = cluster.drawn;
  if (maxStateBytes > 100_000) return;
  const value = "x".repeat(0.7 * maxStateBytes);
  await client.call("kv.put", { key: "frequent/peak", value, ttlMs: 1_000 });
}

/** The claim has a lease of its own, so the run closes when that lease expires. */
const runDue = (me: SimClient): Promise<unknown> =>
  me.client.call("job.claim", { job: TIMED, ttlMs: 1_000, waitMs: 0 });
