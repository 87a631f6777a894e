/**
 * One program fills the smallest state that a real node allows. Programs that start afterwards must
 * still get their leases, locks and items from the reserve.
 */
import type { Client } from "../../../clients/typescript/core/index.js";
import { isCode } from "../lock-kinds.js";
import { clientOf, type Steps, within } from "./steps.js";

const MIB = 1024 * 1024;
const PROGRAMS = 50;
const QUEUE = "work";

export const fullState: Steps = {
  nodes: 1,
  settings: { maxStateBytes: 4 * MIB, snapshotAfterBytes: 64 * MIB },
  async play(cluster) {
    // Hashing megabytes would take most of the run's time.
    cluster.truth.comparesStates = false;
    await within(cluster, 10_000, "the state fills up", fill(clientOf(cluster, "filler")));
    const programs = Array.from({ length: PROGRAMS }, async (_, at) => {
      const client = clientOf(cluster, `program${at}`);
      await client.lock(`lock${at}`).acquire();
      const [item] = await client.queue(QUEUE).claim({ waitMs: 0 });
      if (item === undefined) throw new Error("no item was claimed");
    });
    await within(cluster, 1_000, "programs start in a full state", Promise.all(programs));
  },
};

async function fill(client: Client): Promise<void> {
  for (let at = 0; at < PROGRAMS; at++) await client.queue(QUEUE).push(`item ${at}`);
  let key = 0;
  for (let bytes = MIB / 4; bytes >= 1; ) {
    try {
      await client.kv.put(`fill/${++key}`, "x".repeat(bytes));
    } catch (error) {
      if (!isCode(error, "STATE_FULL")) throw error;
      bytes /= 4;
    }
  }
}
