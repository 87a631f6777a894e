/**
 * A waiting call of etcd's Lock service times out on a follower that is cut off, and its retry gets
 * the lock on the leader. The follower's clean-up of the first call reaches the log only then, and
 * must not end the grant. Random runs rarely delay a clean-up for that long.
 */
import { SimClient } from "../client.js";
import { lockerOf } from "../etcd-lockers.js";
import { waysBetween } from "../network.js";
import { type Steps, within } from "./steps.js";

const NAME = "lock/retried";
/** Longer than the scenario, so that no keep-alives are needed. */
const TTL_MS = 60_000;
const STEP_MS = 500;
/** Enough for the follower to reconnect and to retry the clean-up. */
const REJOIN_MS = 5_000;

export const lateCleanUp: Steps = {
  nodes: 3,
  settings: {},
  async play(cluster) {
    const { names, network, nodes, truth } = cluster;
    const leader = nodes.find(node => node.serves)?.name;
    const follower = names.find(name => name !== leader);
    if (leader === undefined || follower === undefined)
      return truth.fail("expected a leader", "bound");
    const step = <T>(what: string, promise: Promise<T>) => within(cluster, STEP_MS, what, promise);
    const contender = async (name: string) => {
      const me = new SimClient(cluster, name, 1, { ttlMs: TTL_MS });
      const { lease } = await step("a lease is granted", me.client.leases.grant({ ttlMs: TTL_MS }));
      const locker = lockerOf("Lock", NAME, lease);
      /** Resolves to a function that unlocks, or to null if the call fails or times out. */
      const lock = async (node: string, withinMs: number) => {
        const reply = await me.etcdCall(node, locker.enter, withinMs);
        const leave = reply && locker.leave(reply);
        if (leave === null) return null;
        const forget = me.believeIn(NAME, `${NAME}/${lease}`, () => true);
        return () => {
          forget();
          return step("the lock is released", me.etcdCall(leader, leave, STEP_MS));
        };
      };
      return { key: `${NAME}/${lease}`, lock };
    };
    const granted = async <T>(what: string, call: Promise<T | null>): Promise<T> =>
      (await step(what, call)) ?? truth.fail(`expected that ${what}`, "bound");

    const holder = await contender("holder");
    const retrier = await contender("retrier");
    const unlock = await granted("the holder gets the lock", holder.lock(leader, TTL_MS));
    const first = retrier.lock(follower, 2 * STEP_MS);
    await cluster.run(STEP_MS);
    if (truth.machine.state.kv.get(retrier.key) === undefined)
      truth.fail("expected that the first call has created its key", "bound");

    const reconnect = network.cutOff(waysBetween(follower, names));
    await within(cluster, 2 * STEP_MS, "the first call times out", first);
    const retry = retrier.lock(leader, TTL_MS);
    await cluster.run(STEP_MS);
    await unlock();
    const unlockRetry = await granted("the retry gets the lock", retry);

    const next = holder.lock(leader, TTL_MS);
    cluster.note(`${follower} is reconnected`);
    reconnect();
    await cluster.run(REJOIN_MS);
    await unlockRetry();
    await granted("the next client gets the lock", next);
  },
};
