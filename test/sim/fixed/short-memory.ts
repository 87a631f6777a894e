/**
 * A lock holder overwrites the whole state on nodes with little memory. A member then returns after
 * an outage, and finally all nodes are killed.
 */
import type { SimCluster } from "../cluster.js";
import type { SimNode } from "../node.js";
import { SHORT_HEAP } from "../settings.js";
import { clientOf, type Steps, within } from "./steps.js";

const VALUE_BYTES = 2_000;
const KEYS = 150;
const BURST = 10;
const WRITE_MS = 1_000;
const BACK_MS = 10_000;
/** The room, the two steps beyond it, and the entry that crosses the line. */
const MAX_ENTRIES = (1.25 * SHORT_HEAP.maxSnapshotRoomBytes) / VALUE_BYTES + 1;

/** Checks how many entries the node applies while the view of each snapshot is in its heap. */
function checkRoom(cluster: SimCluster, { log, name }: SimNode): void {
  if (log === null) return;
  const begin = log.beginSnapshot.bind(log);
  log.beginSnapshot = index => {
    const sink = begin(index);
    if (sink === null) return null;
    const finish = sink.finish.bind(sink);
    sink.finish = done => {
      const entries = log.status().appliedIndex - index;
      if (entries > MAX_ENTRIES)
        cluster.truth.fail(`${name} applied ${entries} entries during a snapshot`, "bound");
      finish(done);
    };
    return sink;
  };
}

export const shortMemory: Steps = {
  nodes: 3,
  settings: {
    tailBytes: 2_000,
    laggingTailBytes: 5_000,
    snapshotAfterBytes: 90_000,
    snapshotSliceBytes: 700,
    maxCommandsPerEntry: 1,
    segmentKiB: 32,
    pieceKiB: 4,
    historyRevisions: 1,
    syncMs: [1, 3],
  },
  async play(cluster) {
    const { nodes, truth } = cluster;
    const client = clientOf(cluster, "writer");
    const held = await within(cluster, WRITE_MS, "a lock is granted", client.lock("l").acquire());
    let writes = 0;
    const textOf = (write: number): string => `${write}`.padEnd(VALUE_BYTES, "x");
    const put = () => client.kv.put(`key${writes % KEYS}`, textOf(writes++));
    const write = async (count: number): Promise<void> => {
      for (let sent = 0; sent < count; sent += BURST) {
        const burst = Promise.all(Array.from({ length: BURST }, put));
        await within(cluster, WRITE_MS, "a burst of writes finishes", burst);
      }
    };
    const untilBack = async (): Promise<void> => {
      const isBack = (): boolean =>
        nodes.some(node => node.serves) &&
        nodes.every(({ log }) => log?.status().appliedIndex === truth.index);
      await cluster.run(BACK_MS, isBack);
      if (!isBack()) truth.fail("expected all members to catch up", "bound");
    };
    for (const node of nodes) checkRoom(cluster, node);
    await write(4 * KEYS);

    const member = nodes.find(node => !node.leads);
    member?.kill();
    await cluster.run(2_000);
    await write(6 * KEYS);
    member?.start();
    await write(KEYS);
    await untilBack();
    if (member?.log?.status().installedSnapshots !== 1)
      truth.fail("expected the member to install one snapshot", "bound");

    await write(3 * BURST);
    for (const node of nodes) node.kill();
    for (const node of nodes) node.start();
    await untilBack();
    const last = await within(
      cluster,
      BACK_MS,
      "a read",
      client.kv.get(`key${(writes - 1) % KEYS}`),
    );
    if (last?.value !== textOf(writes - 1)) truth.fail("the last write is lost");
    if (held.signal.aborted) truth.fail("expected the holder to keep its lock", "bound");
  },
};
