/**
 * A workload: leases under ids that several clients choose from a small set, so that they collide.
 * Each is granted, kept alive or abandoned, has a key attached, and is revoked or expires.
 */
import type { ErrorCode } from "holdfast-protocol";
import type { Outcome } from "../../src/replica/coordinator/index.js";
import type { SimClient } from "./client.js";
import { PLAIN } from "./defaults.js";
import { notDone, resultOf, type Work, type Workload } from "./work.js";

const CLOCK_RATE = 0.99;
/** Longer than a node retries, so that the client gets the node's own "outcome unknown". */
const LONG_MS = 20_000;
/** Valid errors for a lease that was granted: it has ended, or its end is forgotten. */
const OVER: readonly ErrorCode[] = ["LEASE_ENDED", "NO_SUCH_LEASE"];
const IDS = ["a1", "a2", "a3"];

export const chosenLeases: Workload = async (me, work) => {
  while (!work.isOver()) {
    const lease = IDS[me.random.below(IDS.length)] as string;
    if (await granted(me, work, lease)) await use(me, work, lease);
    await me.sleep(me.random.below(400));
  }
};

async function granted(me: SimClient, work: Work, lease: string): Promise<boolean> {
  const { truth } = me.cluster;
  const lived = truth.leases.has(lease);
  const grants = truth.leases.grantsOf(lease);
  const call = { op: "lease.grant" as const, params: { lease, ttlMs: 1_000 } };
  const outcome = await me.plainCall(anyNode(me), call, 5_000);
  if (outcome !== null && !outcome.ok && outcome.failure.code === "LEASE_EXISTS") {
    if (!lived && truth.leases.grantsOf(lease) === grants)
      truth.fail(`${lease} is said to exist and does not`);
  }
  if (resultOf(outcome, work, ["LEASE_EXISTS", "LEASE_ENDED"]) === null) return false;
  if (truth.leases.grantsOf(lease) === grants)
    truth.fail(`${lease} was answered as granted, and is not`);
  work.count("chosen lease");
  return true;
}

async function use(me: SimClient, work: Work, lease: string): Promise<void> {
  const { truth } = me.cluster;
  const value = me.sized(`once:${me.name}:${work.nextNumber()}`);
  const key = `leased/${lease}`;
  const askedAt = truth.revision;
  const put = { op: "kv.put" as const, params: { key, value, lease } };
  const outcome = await me.plainCall(anyNode(me), put, LONG_MS);
  notDone(me, outcome, value);
  mustBeKnown(me, lease, outcome);
  const answer = resultOf(outcome, work, OVER);
  if (answer !== null) truth.keys.acknowledged(key, value, Number(answer.revision), askedAt);
  for (let times = me.random.below(8); times > 0; times -= 1) {
    await me.sleep(me.random.below(500));
    await keepAlive(me, work, lease);
  }
  if (me.random.below(3) === 0) return;
  // Some requests come long after the end, and must get that error.
  if (me.random.below(3) === 0) await me.sleep(1_200 + me.random.below(1_000));
  const revoke = { op: "lease.revoke" as const, params: { lease } };
  const revoked = await me.plainCall(anyNode(me), revoke, 3_000);
  mustBeKnown(me, lease, revoked);
  if (resultOf(revoked, work, OVER) !== null) work.count("revoked");
}

/**
 * The lease was granted: its end is remembered for longer than a run, unless the limits are small.
 */
function mustBeKnown(me: SimClient, lease: string, outcome: Outcome | null): void {
  if (me.cluster.drawn.endedLeasesKept < PLAIN.endedLeasesKept) return;
  if (outcome !== null && !outcome.ok && outcome.failure.code === "NO_SUCH_LEASE")
    me.cluster.truth.fail(`${lease} is reported as unknown`);
}

/** The remaining time counts from the request; clock rates differ by less than 1 %. */
export async function keepAlive(
  me: SimClient,
  work: Work,
  lease: string,
  withinMs = 3_000,
): Promise<void> {
  const { truth } = me.cluster;
  const grant = truth.leases.grantsOf(lease);
  const askedMs = me.cluster.nowMs;
  const call = { op: "lease.keepalive" as const, params: { lease } };
  const outcome = await me.plainCall(anyNode(me), call, withinMs);
  mustBeKnown(me, lease, outcome);
  const kept = resultOf(outcome, work, OVER);
  if (kept !== null)
    truth.leases.provenUntil(lease, grant, askedMs + Number(kept.remainingMs) * CLOCK_RATE);
}

function anyNode(me: SimClient): string {
  const { names } = me.cluster;
  return names[me.random.below(names.length)] as string;
}
