/**
 * A workload: a holder waits on a short lease and lengthens the lease after the grant, as
 * `holdfast acquire` does. Nothing tells this holder to stop, so its grant must last for the whole
 * TTL of each renewal that reports no deadline. Breaks and expiries race with the lengthening.
 */
import type { ErrorCode } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import type { PlainCall } from "./client-endpoints.js";
import { sometimes } from "./coverage.js";
import { pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

const SHORT_MS = 1_000;
const LONG_MS = 2_500;
const CLOCK_RATE = 0.99;
/** `INVALID_PARAMETER` is the answer until the upgrade is finalized. */
const EXPECTED: readonly ErrorCode[] = [
  ...TAKING,
  "INVALID_PARAMETER",
  "NO_SUCH_LEASE",
  "NO_SUCH_GRANT",
];

type Send = (call: PlainCall) => Promise<Record<string, unknown> | null>;
interface Grant {
  readonly name: string;
  readonly key: string;
  readonly lease: string;
}

export const pipelines: Workload = async (me, work) => {
  const send: Send = async call =>
    resultOf(await me.plainCall(pick(me, me.cluster.names), call, 5_000), work, EXPECTED);
  while (!work.isOver()) {
    const name = `pipeline/${me.random.below(3)}`;
    const params = { name, ttlMs: SHORT_MS, waitMs: 500, owner: `${me.name}/steps` };
    const granted = await send({ op: "lock.acquire", params });
    if (granted !== null) {
      const grant = { name, key: String(granted.key), lease: String(granted.lease) };
      await runSteps(me, work, send, grant);
      await send({ op: "lease.revoke", params: { lease: grant.lease } });
    }
    await me.sleep(me.random.below(200));
  }
};

async function runSteps(me: SimClient, work: Work, send: Send, grant: Grant): Promise<void> {
  const { name, key, lease } = grant;
  // A late lengthening meets the lease's expiry in the log.
  if (me.random.below(3) === 0) await me.sleep(SHORT_MS - me.random.below(40));
  const broken = me.random.below(2) === 0 ? send({ op: "lock.break", params: { key } }) : null;
  let untilMs = 0;
  const forget = me.believeIn(name, key, () => me.process.monotonicMs() < untilMs);
  const steps = async (): Promise<void> => {
    // The second request must not shorten the TTL.
    for (const ttlMs of [LONG_MS, SHORT_MS + 500]) {
      if ((await send({ op: "lease.lengthen", params: { lease, ttlMs } })) === null) return;
      const sentMs = me.process.monotonicMs();
      const kept = await send({ op: "lease.keepalive", params: { lease } });
      if (kept === null || (await send({ op: "lock.check", params: { key } })) === null) return;
      if (kept.deadlines !== undefined) {
        sometimes("a break cut short the renewal of a lengthened lease");
        const [{ inMs }] = kept.deadlines as [{ readonly inMs: number }];
        untilMs = Math.max(untilMs, sentMs + Math.min(inMs, Number(kept.ttlMs)) * CLOCK_RATE);
      } else untilMs = Math.max(untilMs, sentMs + Number(kept.ttlMs) * CLOCK_RATE);
      work.count("renewed a lengthened lease");
      if (!work.isOver()) await me.sleep(me.random.below(LONG_MS));
    }
  };
  await Promise.all([steps(), broken]);
  forget();
}
