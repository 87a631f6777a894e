/**
 * A workload that attaches output to attempts. output-model.ts checks what the cluster keeps. With
 * ordinary limits on pending requests, an outcome never overtakes the output that preceded it.
 */
import { type ErrorCode, LIMITS } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import { PLAIN } from "./defaults.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { JOBS } from "./output-model.js";
import { pick, type Work, type Workload } from "./work.js";

const EXPECTED: readonly ErrorCode[] = ["SLOT_CLOSED", "NO_SUCH_GRANT", "NO_SUCH_JOB"];
/** At these limits a node rejects single writes, which the client then retries in any order. */
const REJECTING_LIMITS = [
  "maxPendingProposals",
  "maxAsksPerPeer",
  "maxRequestClients",
  "maxPendingPerConnection",
  "maxQueuedCallBytes",
] as const;

export const attachedOutput: Workload = async (me, work) => {
  while (!work.isOver()) {
    await attempt(me, work).catch(error => tolerateLockErrors(error, me, work, EXPECTED));
    await me.sleep(me.random.below(150));
  }
};

async function attempt(me: SimClient, work: Work): Promise<void> {
  const slot = Math.floor(me.process.wallMs() / 50);
  const claim = await me.client.schedule(pick(me, JOBS), {}).claim(slot);
  if (claim === null) return;
  const { key, token } = claim;
  const output = me.sized(`${token} ${"x".repeat(me.random.below(1_500))}`, LIMITS.outputBytes);
  // Workers do not wait for this call, and rely on the order of their writes.
  const attached = me.client.call("job.attach", { key, output }).catch(error => error);
  const ending = pick(me, ["done", "fail", "fail", "release"] as const);
  await claim[ending]();
  const isRoomy = REJECTING_LIMITS.every(name => me.cluster.drawn[name] === PLAIN[name]);
  if (isRoomy && ending !== "release" && (await attached).code === "NOT_HELD")
    me.cluster.truth.fail(`the outcome of ${key} has overtaken its output`);
  work.count("output attached");
}
