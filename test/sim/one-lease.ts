/**
 * A workload: everything at once on one lease. Locks, several names in one request, keys, a
 * directory with the keys of others below it, a claim on an item, and waits that are still pending,
 * while the client watches it all. One lock is released in between. Then the lease is revoked or
 * left to expire: all that was on it must go, and nothing else.
 */

import type { ErrorCode } from "holdfast-protocol";
import { viewWorkQueue } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { watchPrefix } from "./watchers.js";
import { pick, type Work, type Workload } from "./work.js";
import { isConfigured } from "./workers.js";

const PREFIX = "one/";
const LOCKS = ["one/a", "one/b", "one/c"] as const;
const QUEUE = "one";
const TTL_MS = 3_000;
/** The lease may end at any time, as may the claim on the item. */
const ENDING: readonly ErrorCode[] = ["LEASE_ENDED", "NO_SUCH_LEASE", "NOT_CLAIMED"];

type Doing = (use: Use) => Promise<void>;

/** What one lease has, as far as it was acknowledged. */
class Use {
  readonly me: SimClient;
  readonly lease: string;
  readonly path: string;
  /** Keys that must end with the lease, with the revision at which they were written. */
  readonly ending = new Map<string, number>();
  /** The same of those that must stay. */
  readonly staying = new Map<string, number>();

  constructor(me: SimClient, lease: string, number: number) {
    this.me = me;
    this.lease = lease;
    this.path = `${PREFIX}${me.name}/${number}/`;
  }

  async put(name: string, lease?: string): Promise<void> {
    const key = this.path + name;
    const on = lease === undefined ? {} : { lease };
    const value = this.me.sized(name);
    const { revision } = await this.me.client.call("kv.put", { key, value, ...on });
    const isEnding =
      lease !== undefined || (name.startsWith("dir/") && this.#hadDirectory(revision));
    (isEnding ? this.ending : this.staying).set(key, revision);
  }

  /** A key that is written after the directory's lease has expired is an ordinary key. */
  #hadDirectory(atRevision: number): boolean {
    const changes = this.me.cluster.truth.keys.of(`${this.path}dir/`);
    return !changes.some(({ kind, revision }) => kind === "delete" && revision < atRevision);
  }

  async acquire(names: readonly string[], waitMs: number): Promise<string> {
    const { me, lease } = this;
    const [name = ""] = names;
    const wanted = names.length === 1 ? { name } : { names };
    const params = { ...wanted, lease, actor: names.join("+"), waitMs };
    const granted = await me.client.call("lock.acquire", params);
    if (!("token" in granted)) return "";
    const key = String(granted.key);
    this.ending.set(key, granted.token);
    return key;
  }
}

const DOINGS: readonly Doing[] = [
  async use => use.put("key", use.lease),
  async use => {
    const { lease, me, path } = use;
    const put = { key: `${path}dir/`, value: "", lease, directory: true };
    const { revision } = await me.client.call("kv.txn", { success: [{ put }] });
    use.ending.set(put.key, revision);
    await use.put("dir/below");
    await use.acquire([`${path}dir/lock`], 0);
  },
  async use => use.put("stays"),
  async use => {
    const key = await use.acquire([pick(use.me, LOCKS)], use.me.random.below(500));
    if (key !== "" && use.me.random.below(2) === 0)
      await use.me.client.call("lock.release", { key });
  },
  async use => {
    await use.acquire(["one/a", "one/c"], use.me.random.below(500));
  },
  async ({ me, lease, path }) => {
    await me.client.call("queue.push", { name: QUEUE, value: me.sized(`item:${path}`) });
    const claimed = await me.client.call("queue.claim", { name: QUEUE, lease });
    const [item] = claimed.items;
    if (item !== undefined && me.random.below(2) === 0)
      await me.client.call("queue.ack", { name: QUEUE, token: item.token });
  },
];

export const oneLease: Workload = async (me, work) => {
  if (!(await isConfigured(me, work, QUEUE))) return;
  const watching = watchPrefix(me, work, PREFIX);
  while (!work.isOver()) {
    try {
      await cycle(me, work);
    } catch (error) {
      tolerateLockErrors(error, me, work, ENDING);
    }
    await me.sleep(me.random.below(100));
  }
  await drain(me, work);
  await watching;
};

async function cycle(me: SimClient, work: Work): Promise<void> {
  const { truth } = me.cluster;
  const { lease } = await me.client.leases.grant({ ttlMs: TTL_MS });
  const use = new Use(me, lease, work.nextNumber());
  const all = DOINGS.filter(() => me.random.below(4) > 0).map(doing =>
    doing(use).catch(error => tolerateLockErrors(error, me, work, ENDING)),
  );
  await Promise.all(all);
  // What is pending when the lease ends must be answered as well.
  const pending = use
    .acquire([pick(me, LOCKS)], -1)
    .catch(error => tolerateLockErrors(error, me, work, ENDING));
  await me.sleep(me.random.below(200));
  if (me.random.below(3) > 0) await me.client.leases.revoke(lease);
  while (truth.leases.has(lease)) await me.sleep(50);
  await pending;
  mustHaveEnded(use);
  work.count("one lease for everything");
}

function mustHaveEnded({ me, lease, ending, staying }: Use): void {
  const { truth } = me.cluster;
  const isDeleted = (key: string, since: number): boolean =>
    truth.keys.of(key).some(({ kind, revision }) => kind === "delete" && revision > since);
  for (const [key, revision] of ending)
    if (!isDeleted(key, revision)) truth.fail(`${lease} has ended, and ${key} is still there`);
  for (const [key, revision] of staying)
    if (isDeleted(key, revision)) truth.fail(`${key} ended with ${lease}, and was not on it`);
}

/** Items that returned to the queue with the end of a lease. */
async function drain(me: SimClient, work: Work): Promise<void> {
  const { machine } = me.cluster.truth;
  const left = (): boolean => {
    const { ready, delayed, claimed, blocked } = viewWorkQueue(machine.state, QUEUE).counts;
    return ready + delayed + claimed + blocked > 0;
  };
  while (left()) {
    try {
      const { lease } = await me.client.leases.grant({ ttlMs: TTL_MS });
      const { items } = await me.client.call("queue.claim", { name: QUEUE, lease, limit: 100 });
      for (const { token } of items) await me.client.call("queue.ack", { name: QUEUE, token });
      await me.client.leases.revoke(lease);
    } catch (error) {
      tolerateLockErrors(error, me, work, ENDING);
    }
    await me.sleep(100);
  }
}
