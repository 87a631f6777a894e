/**
 * A member returns while a client keeps writing. During the transfer of one snapshot, the client
 * writes more than the leader keeps in memory, and the leader completes several newer snapshots.
 */
import { clientOf, type Steps, within } from "./steps.js";

const VALUE = "x".repeat(8_000);
const STORED_VALUES = 50;
/** The writes use a third of a link, and a snapshot occupies the link for two seconds. */
const WRITE_EVERY_MS = 120;
const BYTES_PER_MS = 200;
const WRITE_MS = 500;
const CAUGHT_UP_MS = 20_000;
const OUTAGES = [
  { ms: 800, snapshots: 0 },
  { ms: 5_000, snapshots: 1 },
];

export const catchUp: Steps = {
  nodes: 3,
  settings: {
    linkBytesEachMs: BYTES_PER_MS,
    tailBytes: 10_000,
    laggingTailBytes: 20_000,
    messageBytes: 10_000,
    windowBytes: 30_000,
    snapshotAfterBytes: 90_000,
    segmentKiB: 32,
    historyRevisions: 1,
  },
  async play(cluster) {
    const client = clientOf(cluster, "writer");
    let writes = 0;
    const writeUntil = async (ms: number, isDone = () => false): Promise<void> => {
      for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs && !isDone(); ) {
        const nextMs = cluster.nowMs + WRITE_EVERY_MS;
        const put = client.kv.put(`key${writes++ % STORED_VALUES}`, VALUE);
        await within(cluster, WRITE_MS, "a lagging member delays no write", put);
        await cluster.run(Math.max(0, nextMs - cluster.nowMs));
      }
    };
    await writeUntil(STORED_VALUES * WRITE_EVERY_MS);

    for (const { ms, snapshots } of OUTAGES) {
      const leader = cluster.nodes.find(node => node.leads);
      const member = cluster.nodes.find(node => !node.leads);
      member?.kill();
      await writeUntil(ms);
      member?.start();

      const isBack = (): boolean =>
        member?.log?.status().appliedIndex === leader?.log?.status().commitIndex;
      await writeUntil(CAUGHT_UP_MS, isBack);
      const installed = member?.log?.status().installedSnapshots;
      if (isBack() && installed === snapshots) continue;
      const outcome = `it is ${isBack() ? "back" : "behind"} after ${installed}`;
      cluster.truth.fail(
        `expected a member to catch up with ${snapshots} snapshots (${outcome})`,
        "bound",
      );
    }
  },
};
