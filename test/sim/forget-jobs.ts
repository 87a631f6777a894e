/** Deletes the jobs at the end of a run, because a cluster with a job keeps writing its log. */
import { ADMIN_TOKEN } from "./client-endpoints.js";
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";

const WITHIN_MS = 20_000;
const RETRY_MS = 500;

export async function forgetJobs(cluster: SimCluster): Promise<void> {
  const { members, truth } = cluster;
  for (let attempt = 0; truth.jobs.names.length > 0; attempt++) {
    if (attempt === WITHIN_MS / RETRY_MS)
      truth.fail(`${truth.jobs.names.join(" and ")} cannot be forgotten`);
    const node = members[attempt % members.length] as SimNode;
    for (const job of truth.jobs.names) forget(node, job);
    await cluster.run(RETRY_MS, () => truth.jobs.names.length === 0);
  }
}

function forget({ name, process, replica }: SimNode, job: string): void {
  if (replica === null) return;
  const { coordinator } = replica;
  process.enter(() =>
    coordinator.identify({ token: ADMIN_TOKEN }, name, caller => {
      const connection = coordinator.connect(null);
      connection.caller = caller;
      connection.call("job.forget", { job }, {}, () => connection.close(true));
    }),
  );
}
