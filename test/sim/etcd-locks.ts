/**
 * A workload: etcd's lock recipe beside native requests for the same locks. A client creates a key
 * on a lease of its own by a transaction, and holds the lock once no older key exists below the
 * name: it waits for the grant (`lock.wait`), as etcd's lock service does, or watches the keys
 * itself, as Go's `concurrency.Mutex` does.
 */
import type { SimClient } from "./client.js";
import type { PlainGrant } from "./history.js";
import { LOCKS } from "./holders.js";
import { notDone, pick, resultOf, TAKING, type Work, type Workload } from "./work.js";

type Params = Record<string, unknown>;
type Result = Record<string, unknown>;

/** Longer than most waits: no keep-alives are sent during a wait. */
const TTL_MS = 4_000;

export const etcdLocks: Workload = async (me, work) => {
  while (!work.isOver()) {
    const name = pick(me, LOCKS);
    const acquire = work.history.plainAcquire(me, name, `${me.name}/${work.nextNumber()}`);
    const grant = await new Request(me, work, name).grant();
    if (grant === null) {
      // The key may exist, and be granted before its lease has ended.
      acquire.answered(null);
      acquire.over();
    } else {
      acquire.granted(grant);
      work.count("etcd grant");
      await hold(me, work, grant);
    }
    await me.sleep(me.random.below(300));
  }
};

async function hold(me: SimClient, work: Work, grant: PlainGrant): Promise<void> {
  const { truth } = me.cluster;
  let given = false;
  const forget = me.believeIn(grant.name, grant.key, () => !given && grant.remainingMs() > 0);
  await me.sleep(me.random.below(300));
  await write(me, work, grant);
  given = true;
  const remove = { op: "kv.delete" as const, params: { key: grant.key }, numbered: true };
  for (let tries = 0; tries < 20 && me.random.below(8) > 0; tries += 1) {
    const outcome = await work.history.plainRelease(me, grant, async () => {
      const answer = await me.plainCall(pick(me, me.cluster.names), remove, 5_000);
      if (answer?.ok !== true) return answer;
      const { deleted } = answer.result as unknown as { readonly deleted: number };
      return { ok: true, result: { released: deleted > 0 } as never };
    });
    if (resultOf(outcome, work) === null) continue;
    if (truth.holds(grant.key)) truth.fail(`${grant.key} was deleted, and holds`);
    break;
  }
  forget();
}

/**
 * Writes at random: a put that keeps the key's lease, a compaction up to the grant, or an append.
 */
async function write(me: SimClient, work: Work, { key, token }: PlainGrant): Promise<void> {
  const value = me.sized(`once:${me.name}:${work.nextNumber()}`);
  const calls = [
    { op: "kv.put" as const, params: { key, value: me.name, keepLease: true } },
    { op: "kv.compact" as const, params: { revision: token } },
    { op: "kv.append" as const, params: { prefix: "log", value } },
  ];
  const call = calls[me.random.below(8)];
  if (call === undefined) return;
  const node = pick(me, me.cluster.names);
  const outcome = await me.plainCall(node, { ...call, numbered: true }, 5_000);
  notDone(me, outcome, value);
  // The last error: not all members have announced yet that they support this.
  const also = ["NO_SUCH_KEY", "HISTORY_GONE", "INVALID_PARAMETER"] as const;
  if (resultOf(outcome, work, also) !== null) work.count(call.op);
}

/** One request for a lock, by its key. */
class Request {
  readonly #me: SimClient;
  readonly #work: Work;
  readonly #name: string;

  constructor(me: SimClient, work: Work, name: string) {
    this.#me = me;
    this.#work = work;
    this.#name = name;
  }

  /** Null: it gave up, or its lease has ended. */
  async grant(): Promise<PlainGrant | null> {
    const granted = await this.#ask("lease.grant", { ttlMs: TTL_MS });
    if (granted === null) return null;
    const lease = String(granted.lease);
    const key = `${this.#name}/${lease}`;
    const createRevision = await this.#enter(key, lease);
    if (createRevision === null) return null;
    const waits = this.#me.random.below(2) === 0;
    return waits ? this.#wait(key) : this.#look(key, lease, createRevision);
  }

  /** The transaction may be repeated: the key is created once. */
  async #enter(key: string, lease: string): Promise<number | null> {
    const range = { range: { key } };
    const txn = {
      compare: [{ key, target: "createRevision", op: "=", to: 0 }],
      success: [{ put: { key, value: "", lease } }, range],
      failure: [range],
    };
    for (let tries = 0; tries < 10; tries += 1) {
      const done = await this.#ask("kv.txn", txn);
      const [last] = ((done?.results as readonly Result[] | undefined) ?? []).slice(-1);
      const { records = [] } = (last?.range ?? {}) as { readonly records?: readonly Result[] };
      if (records[0] !== undefined) return Number(records[0].createRevision);
      await this.#me.sleep(this.#me.random.below(100));
    }
    return null;
  }

  async #wait(key: string): Promise<PlainGrant | null> {
    const sentAt = this.#now();
    const result = await this.#ask("lock.wait", { key, waitMs: TTL_MS });
    if (typeof result?.token !== "number") return null;
    return this.#held(key, result.token, Number(result.remainingMs), sentAt);
  }

  async #look(key: string, lease: string, token: number): Promise<PlainGrant | null> {
    const below = { prefix: `${this.#name}/`, maxCreateRevision: token - 1, limit: 1 };
    for (let tries = 0; tries < 40; tries += 1) {
      const older = await this.#ask("kv.range", { ...below, sortBy: "createRevision" });
      if (older?.count === 0) {
        const sentAt = this.#now();
        const renewed = await this.#keepAlive(lease);
        const own = await this.#ask("kv.range", { key });
        if (own?.count === 0) return null;
        if (renewed !== null && own !== null)
          return this.#held(key, token, Number(renewed.remainingMs), sentAt);
      }
      await this.#me.sleep(50 + this.#me.random.below(50));
    }
    return null;
  }

  /** Reports the renewal to the lease model, which would otherwise expect an earlier expiry. */
  async #keepAlive(lease: string): Promise<Result | null> {
    const { truth, nowMs: askedMs } = this.#me.cluster;
    const grant = truth.leases.grantsOf(lease);
    const renewed = await this.#ask("lease.keepalive", { lease });
    if (renewed !== null)
      truth.leases.provenUntil(lease, grant, askedMs + Number(renewed.remainingMs) * 0.99);
    return renewed;
  }

  /** By both clocks, since the monotonic one stops while the machine is suspended. */
  #now(): readonly [monotonicMs: number, wallMs: number] {
    const { process } = this.#me;
    return [process.monotonicMs(), process.wallMs()];
  }

  #held(
    key: string,
    token: number,
    leftMs: number,
    [sentMs, sentWallMs]: readonly [number, number],
  ): PlainGrant {
    const remainingMs = (): number => {
      const [nowMs, nowWallMs] = this.#now();
      return leftMs * 0.99 - Math.max(nowMs - sentMs, nowWallMs - sentWallMs);
    };
    return { name: this.#name, key, token, remainingMs };
  }

  async #ask(
    op: "lease.grant" | "lease.keepalive" | "kv.txn" | "kv.range" | "lock.wait",
    params: Params,
  ): Promise<Result | null> {
    const node = pick(this.#me, this.#me.cluster.names);
    const call = { op, params, numbered: true };
    const outcome = await this.#me.plainCall(node, call, TTL_MS + 2_000);
    return resultOf(outcome, this.#work, [...TAKING, "NO_SUCH_LEASE", "NO_SUCH_GRANT"]);
  }
}
