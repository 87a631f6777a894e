/**
 * The state of one member changes without a log entry, while a client keeps writing. Every member
 * must soon name that member and no other, and the cluster must keep working.
 */
import type { SimCluster } from "../cluster.js";
import type { SimNode } from "../node.js";
import { clientOf, type Steps, within } from "./steps.js";

const WRITE_EVERY_MS = 200;
/** A period between fingerprints, the hashing, and the age of the last diagnosis. */
const FOUND_MS = 3_000;

/** Returns the names in the node's findings about different states. */
async function namedBy(cluster: SimCluster, node: SimNode): Promise<string[]> {
  const names = new Promise<string[]>((resolve, reject) =>
    node.process.enter(() =>
      node.replica?.coordinator.connect(null).call("diagnosis.list", {}, {}, outcome => {
        cluster.runPromises();
        if (!outcome.ok) return reject(new Error(outcome.failure.message));
        const { findings } = outcome.result;
        resolve(findings.filter(({ code }) => code === "state-differs").map(({ name }) => name));
      }),
    ),
  );
  return within(cluster, 1_000, `${node.name} has a diagnosis`, names);
}

export const divergence: Steps = {
  nodes: 3,
  settings: {},
  async play(cluster) {
    const client = clientOf(cluster, "writer");
    const expectNamed = async (expected: string): Promise<void> => {
      for (const endMs = cluster.nowMs + FOUND_MS; cluster.nowMs < endMs; ) {
        await within(cluster, 1_000, "a write succeeds", client.kv.put("key", "value"));
        await cluster.run(WRITE_EVERY_MS);
      }
      for (const node of cluster.nodes) {
        const named = (await namedBy(cluster, node)).join();
        if (named !== expected)
          cluster.truth.fail(`${node.name} finds that "${named}" differs, not "${expected}"`);
      }
    };
    await expectNamed("");
    const victim = cluster.node(`n${1 + cluster.random.below(3)}`);
    cluster.truth.comparesStates = false;
    Object.assign(victim.replica?.internals.machine.state.workQueues ?? {}, { counter: 51 });
    await expectNamed(victim.name);
  },
};
