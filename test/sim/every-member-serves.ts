/**
 * Liveness, checked at the end: once all faults have stopped, a write through every member
 * succeeds, learners included. health.ts checks only while clients work, and only nodes that have
 * been healthy for seconds, so it misses a node that is stuck since shortly before the end.
 */
import { ADMIN_TOKEN } from "./client-endpoints.js";
import type { SimCluster } from "./cluster.js";
import type { SimNode } from "./node.js";

/** A sync that was pending when the last fault ended takes up to 13 s. */
const WITHIN_MS = 20_000;
const RETRY_MS = 500;

export async function expectEveryMemberToServe(cluster: SimCluster): Promise<void> {
  const served = new Set<SimNode>();
  const stuck = (): readonly SimNode[] => cluster.members.filter(node => !served.has(node));
  for (let attempt = 0; attempt < WITHIN_MS / RETRY_MS; attempt++) {
    for (const node of stuck()) write(node, attempt, () => served.add(node));
    if (await cluster.run(RETRY_MS, () => stuck().length === 0)) return;
  }
  const names = stuck().map(({ name }) => name);
  cluster.truth.fail(`no write through ${names.join(" ")} succeeds after all faults have stopped`);
}

function write(node: SimNode, attempt: number, succeeded: () => void): void {
  const { replica } = node;
  if (replica === null) return;
  const { coordinator } = replica;
  const value = `once:last:${node.name}:${attempt}`;
  node.process.enter(() =>
    coordinator.identify({ token: ADMIN_TOKEN }, node.name, caller => {
      const connection = coordinator.connect(null);
      connection.caller = caller;
      connection.call("kv.put", { key: "probe", value }, {}, outcome => {
        // Where the state is limited, a write that went through the log may still be rejected.
        if (outcome.ok || outcome.failure.code === "STATE_FULL") succeeded();
        connection.close(true);
      });
    }),
  );
}
