/** Clients that hold a lock, take turns at others and push items while the nodes are replaced. */
import { connect } from "holdfast-client";
import { expect } from "vitest";
import type { Cluster, Node } from "../e2e/harness/cluster.js";
import { PATIENT, Workers } from "../e2e/harness/workers.js";
import { TracedPushes } from "./traced-pushes.js";

/** Limits the load while the test only waits, for example for a node to start. */
const SLOW_HOLD_MS = 400;

/** `run` is a prefix that separates these clients' keys from earlier clients' keys. */
export async function runClients(cluster: Cluster, run: string) {
  const { endpoints } = cluster;
  const client = connect(endpoints, PATIENT);
  const held = await client.lock("held/throughout").acquire();
  const workers = new Workers({
    endpoints,
    clients: 3,
    workersPerClient: 2,
    locks: 3,
    run,
  });
  const { heldMs } = workers;
  workers.heldMs = SLOW_HOLD_MS;
  workers.start();
  const pushes = new TracedPushes(endpoints);

  async function atFullLoad<T>(action: () => Promise<T>): Promise<T> {
    workers.heldMs = heldMs;
    try {
      return await action();
    } finally {
      workers.heldMs = SLOW_HOLD_MS;
    }
  }
  async function moreTurns(count: number): Promise<void> {
    const goal = workers.holds.count + count;
    await cluster.until(`${count} more turns`, () => workers.holds.count >= goal);
  }

  return {
    client,

    /** Waits until the workers have held their locks `count` more times. */
    turns: (count: number) => atFullLoad(() => moreTurns(count)),

    /** Stops a node while requests are in progress, and returns its exit code. */
    stopUnderLoad: (node: Node) =>
      atFullLoad(async () => {
        // The slow holds must finish first.
        await moreTurns(6);
        return node.stop();
      }),

    /** Expects that no call has failed, and that no lock and no acknowledged write was lost. */
    async stopAndCheck(): Promise<void> {
      await pushes.stopAndCheck();
      expect(held.signal.aborted).toBe(false);
      expect(await client.call("lock.check", { key: held.key })).toMatchObject({
        token: held.token,
      });
      await held.release();
      await workers.stop();
      expect(workers.failures).toEqual([]);
      expect(workers.lost).toEqual([]);
      expect(workers.holds.contradictions()).toEqual([]);
      expect(workers.acknowledged.missingFrom(await workers.stored())).toEqual([]);
      await client.close();
    },
  };
}
