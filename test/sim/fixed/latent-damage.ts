/**
 * Each file that the next start would read is damaged in turn, on an idle node. The node must
 * repair the damage, and must have all its data after a power failure.
 */
import { clientOf, type Steps, within } from "./steps.js";

const VALUE = "x".repeat(4_000);
const REPAIR_MS = 5_000;
/** The kind of file, and its position among those files. The last segment is the prepared one. */
const TARGETS = [
  ["segment-", -2],
  ["snapshot-", -1],
  ["segment-", 0],
  ["segment-", -1],
  ["identity", 0],
] as const;

export const latentDamage: Steps = {
  nodes: 1,
  settings: { snapshotAfterBytes: 10_000, segmentKiB: 16 },
  async play(cluster) {
    const node = cluster.node("n1");
    const client = clientOf(cluster, "writer");
    for (let n = 0; n < 10; n++)
      await within(cluster, 1_000, "a write succeeds", client.kv.put(`key/${n}`, VALUE));
    await cluster.run(1_000);
    node.excuse("WAL_DAMAGED");
    for (const [count, [kind, position]] of TARGETS.entries()) {
      const disk = node.disk.present;
      const paths = disk.paths().filter(path => path.includes(kind));
      const path = paths.at(position) ?? "";
      disk.rot(path, bytes => bytes.fill(1, 100, 101));
      await cluster.run(REPAIR_MS);
      const { damagedFiles, repairedAgoMs } = node.log?.status().diskTrouble ?? {};
      if (damagedFiles !== count + 1 || repairedAgoMs === undefined)
        cluster.truth.fail(`${node.name} has not repaired ${path}`, "bound");
    }
    node.crash(false);
    node.start();
    await within(cluster, 10_000, "a write succeeds", client.kv.put("after", VALUE));
  },
};
