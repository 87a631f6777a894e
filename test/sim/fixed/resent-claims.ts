/**
 * A worker's connection breaks on its side only, so its resent claim also waits on the dead
 * connection. Whichever copy takes the item or the run, the worker must receive it promptly.
 * Otherwise the claim would last for as long as the worker renews its lease.
 */
import type { Client } from "../../../clients/typescript/core/index.js";
import { SimClient } from "../client.js";
import type { SimCluster } from "../cluster.js";
import { clientOf, type Steps, within } from "./steps.js";

const NAME = "work";
const STEP_MS = 500;
const JOB_EVERY_MS = 3_000;
const WAIT = { ttlMs: 15_000, waitMs: 60_000 };

async function resend(
  cluster: SimCluster,
  claim: (worker: Client) => Promise<unknown>,
  supply: () => Promise<unknown>,
): Promise<void> {
  const worker = new SimClient(cluster, "worker", 1, { ttlMs: WAIT.ttlMs });
  const claimed = claim(worker.client);
  await cluster.run(STEP_MS);
  worker.dropConnections();
  await cluster.run(STEP_MS);
  await within(cluster, STEP_MS, "a resent claim is answered", Promise.all([supply(), claimed]));
}

export const resentItemClaim: Steps = {
  nodes: 1,
  settings: {},
  play: cluster =>
    resend(
      cluster,
      worker => worker.queue(NAME).claim({ waitMs: WAIT.waitMs }),
      () => clientOf(cluster, "producer").queue(NAME).push("item"),
    ),
};

export const resentRunClaim: Steps = {
  nodes: 1,
  settings: {},
  async play(cluster) {
    const admin = clientOf(cluster, "admin");
    // The first run becomes due just after the claim was resent.
    const dueInMs = () => JOB_EVERY_MS - (cluster.loop.wallMs() % JOB_EVERY_MS);
    await cluster.run(dueInMs() + JOB_EVERY_MS - 2.5 * STEP_MS);
    const defined = admin.call("job.define", { job: NAME, everyMs: JOB_EVERY_MS });
    await within(cluster, STEP_MS, "the job is defined", defined);
    await resend(
      cluster,
      async worker => {
        const { lease } = await worker.leases.grant({ ttlMs: WAIT.ttlMs });
        return worker.call("job.claim", { job: NAME, lease, waitMs: WAIT.waitMs });
      },
      () => defined,
    );
  },
};
