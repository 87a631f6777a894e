/**
 * A leader change while the followers are in a half-applied entry, and a workload that meets it.
 */
import { keepAlive } from "./chosen-leases.js";
import type { SimNode } from "./node.js";
import { Scenario } from "./scenarios.js";
import { resultOf, type Workload } from "./work.js";

const TTL_MS = 1_000;

/**
 * The followers' next paused entry takes seconds. The leader meanwhile commits further entries,
 * including expiries, and then crashes. Its successor is elected in the middle of the entry.
 */
export class PausedFailover extends Scenario {
  protected override tell(leader: SimNode): void {
    const crashInMs = 300 + this.random.below(1_200);
    const endInMs = crashInMs + 1_000 + this.random.below(1_000);
    for (const node of this.others(leader)) node.pausesUntilMs = this.cluster.nowMs + endInMs;
    this.after(crashInMs, () => this.crash(leader));
    this.after(endInMs + 500, () => this.anew());
  }
}

/** Renews a lease only at about the time of its expiry, and keeps trying afterwards. */
export const lateRenewals: Workload = async (me, work) => {
  while (!work.isOver()) {
    const { names } = me.cluster;
    const node = names[me.random.below(names.length)] as string;
    const call = { op: "lease.grant" as const, params: { ttlMs: TTL_MS } };
    const granted = resultOf(await me.plainCall(node, call, 500), work, []);
    await me.sleep(granted === null ? 100 : TTL_MS - 200 + me.random.below(1_000));
    for (let left = 4; granted !== null && left > 0; left--) {
      await keepAlive(me, work, String(granted.lease), 200);
      await me.sleep(100);
    }
  }
};
