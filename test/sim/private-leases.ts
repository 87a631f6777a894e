/**
 * A workload: a client without a library requests a second lock with the lease that the node
 * created for its first lock. The second lock must not end when the first one is released.
 */
import { SINCE } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import type { PlainCall } from "./client-endpoints.js";
import { pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

export const privateLeases: Workload = async (me, work) => {
  while (!work.isOver()) {
    await takeBoth(me, work, `private/${me.name}/${work.nextNumber()}`);
    await me.sleep(me.random.below(200));
  }
};

async function takeBoth(me: SimClient, work: Work, name: string): Promise<void> {
  const { truth, names } = me.cluster;
  const send = async (call: PlainCall) => {
    const outcome = await me.plainCall(pick(me, names), call, 5_000);
    return resultOf(outcome, work, [
      ...TAKING,
      "INVALID_PARAMETER",
      "NO_SUCH_LEASE",
      "NO_SUCH_GRANT",
    ]);
  };
  const first = await send({ op: "lock.acquire", params: { name: `${name}a`, ttlMs: 1_000 } });
  if (first === null) return;

  const mustOutlast = truth.machine.entryFormat >= SINCE.unsharedPrivateLeases;
  const { lease } = first;
  const second = await send(
    me.random.below(2) === 0
      ? { op: "lock.acquire", params: { name: `${name}b`, lease } }
      : { op: "kv.put", params: { key: `${name}b/${lease}`, value: "", lease } },
  );
  await send({ op: "lock.release", params: { key: first.key } });
  work.count("requested a lock with a private lease");
  if (second === null || !mustOutlast) return;
  const key = String(second.key ?? `${name}b/${lease}`);
  if (truth.keys.last(key)?.cause === "released")
    truth.fail(`${key} has ended with the private lease of ${first.key}`);
}
