/**
 * A workload: a holder names its lease in its release, as an HTTP client does, and any node must
 * accept the release. A client of an earlier cluster sends the same key with a lease that this
 * cluster never had, and every node must reject that release.
 */
import type { SimClient } from "./client.js";
import { PLAIN } from "./defaults.js";
import { pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

const LEASE_OF_EARLIER_CLUSTER = "ea";

export const knownLeases: Workload = async (me, work) => {
  const acquire = {
    op: "lock.acquire" as const,
    params: { name: `known/${me.name}`, ttlMs: 1_000 },
  };
  while (!work.isOver()) {
    const outcome = await me.plainCall(pick(me, me.cluster.names), acquire, 5_000);
    const grant = resultOf(outcome, work, TAKING);
    if (grant !== null) {
      if (me.random.below(3) === 0) await releaseFromEarlierCluster(me, work, grant.key);
      await releaseOwn(me, work, grant.key, String(grant.lease));
    }
    await me.sleep(me.random.below(200));
  }
};

function release(me: SimClient, key: unknown, knownLease: string) {
  const call = { op: "lock.release" as const, params: { key }, knownLease };
  return me.plainCall(pick(me, me.cluster.names), call, 5_000);
}

async function releaseFromEarlierCluster(me: SimClient, work: Work, key: unknown): Promise<void> {
  const outcome = await release(me, key, LEASE_OF_EARLIER_CLUSTER);
  if (outcome?.ok === true) me.cluster.truth.fail("a release from an earlier cluster was executed");
  resultOf(outcome, work, ["NO_SUCH_LEASE"]);
}

async function releaseOwn(me: SimClient, work: Work, key: unknown, lease: string): Promise<void> {
  const { truth, drawn } = me.cluster;
  const outcome = await release(me, key, lease);
  const mustBeKnown = truth.leases.has(lease) || drawn.endedLeasesKept >= PLAIN.endedLeasesKept;
  if (mustBeKnown && outcome?.ok === false && outcome.failure.code === "NO_SUCH_LEASE")
    truth.fail(`the holder's release was rejected, although ${lease} is known`);
  if (resultOf(outcome, work, ["NO_SUCH_LEASE"]) !== null) work.count("released with its lease");
}
