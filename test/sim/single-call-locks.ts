/**
 * A workload: locks with private leases, in single calls as over HTTP; repeats a request with or
 * without its key.
 */
import { inspectLock } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import type { PlainGrant } from "./history.js";
import { LOCKS } from "./holders.js";
import { isTransient, notDone, pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

export const singleCallLocks: Workload = async (me, work) => {
  const { truth } = me.cluster;
  while (!work.isOver()) {
    const name = pick(me, LOCKS);
    const ttlMs = 1_000 + me.random.below(1_000);
    const key = me.random.below(3) > 0 ? `${me.name}-${work.nextNumber()}` : undefined;
    const waitMs = me.random.below(4_000);
    const polls = key !== undefined && me.random.below(2) === 0 && waitMs > 0;
    const owner = `${me.name}/${work.nextNumber()}`;
    const params = { name, ttlMs, waitMs, owner, ...(polls ? { pollMs: 200 } : {}) };
    const call = { op: "lock.acquire" as const, params, ...(key === undefined ? {} : { key }) };
    const acquire = work.history.plainAcquire(me, name, owner);
    let granted: PlainGrant | null = null;
    for (let tries = 0; tries < (key === undefined ? 1 : 30); tries += 1) {
      const sentMs = me.process.monotonicMs();
      const sentWallMs = me.process.wallMs();
      const withinMs = me.random.below(4) === 0 ? me.random.below(500) : waitMs + 6_000;
      // With membership changes it may be asking a former member, which renews no lease.
      if (me.cluster.spareNames.length === 0) truth.leases.keeps(owner);
      const outcome = await me.plainCall(pick(me, me.cluster.names), call, withinMs);
      truth.leases.letsGo(owner);
      acquire.answered(outcome);
      const result = resultOf(outcome, work, TAKING);
      if (typeof result?.token === "number") {
        const provenMs = Number(result.remainingMs) * 0.99;
        // Both clocks, since the monotonic one stops while the machine is suspended.
        const remainingMs = (): number =>
          provenMs - Math.max(me.process.monotonicMs() - sentMs, me.process.wallMs() - sentWallMs);
        granted = { name, key: String(result.key), token: result.token, remainingMs };
        acquire.granted(granted);
        break;
      }
      if (outcome !== null && !outcome.ok && outcome.failure.code === "WAIT_TIMEOUT")
        mustNotHold(me, name, owner);
      if (outcome !== null && !outcome.ok && !isTransient(outcome)) break;
      await me.sleep(me.random.below(100));
    }
    if (granted === null) acquire.over();
    else {
      const grant = granted;
      work.count("plain grant");
      let given = false;
      const forget = me.believeIn(name, granted.key, () => !given && grant.remainingMs() > 0);
      await me.sleep(me.random.below(300));
      given = true;
      for (let tries = 0; tries < 20 && me.random.below(8) > 0; tries += 1) {
        const release = { op: "lock.release" as const, params: { key: granted.key } };
        const node = pick(me, me.cluster.names);
        const outcome = await work.history.plainRelease(me, grant, () =>
          me.plainCall(node, release, 5_000),
        );
        const result = resultOf(outcome, work);
        if (result === null) continue;
        if (truth.holds(granted.key)) truth.fail(`${granted.key} released, and holds`);
        break;
      }
      forget();
    }
    if (granted !== null) await lateWrite(me, work, name, granted.key);
    await me.sleep(me.random.below(200));
  }
};

/** A late holder may write even so, if nothing checks its grant. */
async function lateWrite(me: SimClient, work: Work, name: string, grant: string): Promise<void> {
  if (me.random.below(3) > 0) return;
  const value = me.sized(`once:${me.name}:${work.nextNumber()}:${grant}`);
  const params = { key: `guarded/${name.slice(-1)}`, value, heldBy: { key: grant } };
  const outcome = await me.plainCall(pick(me, me.cluster.names), { op: "kv.put", params }, 20_000);
  notDone(me, outcome, value);
  if (resultOf(outcome, work, ["NOT_HELD"]) !== null) work.count("late write");
}

/** After a response that the wait ended without a grant, no client would ever release one. */
function mustNotHold({ cluster: { truth } }: SimClient, name: string, owner: string): void {
  const { holders } = inspectLock(truth.machine.state, name, 0);
  if (holders.some(holder => holder.owner === owner))
    truth.fail(`${owner} got the response that its wait for ${name} is over, but holds it`);
  truth.gaveUp.add(owner);
}
