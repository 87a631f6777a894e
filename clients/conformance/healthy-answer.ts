/** The responses of a healthy node, limited to the fields that clients use. */
export type Fields = Readonly<Record<string, unknown>>;

type Answer = (params: Fields, revision: () => number) => Fields;

const FIRST_SLOT = Date.UTC(2026, 0, 1);

/** The counts of a page of `namespace.clear` that has deleted nothing. */
export const NOTHING: Fields = Object.fromEntries(
  "keys locks lockSettings queues items jobs sequences partitionSets declarations mutes"
    .split(" ")
    .map(kind => [kind, 0]),
);

function granted(params: Fields, revision: () => number): Fields {
  const token = Number(params.token ?? revision());
  const { lease, job, slot, names } = params;
  const name = String(params.name ?? (names as string[] | undefined)?.[0] ?? `${job}/${slot}`);
  const key = `${name}/${String(token).padStart(20, "0")}`;
  return { name, key, token, lease, revision: token, ttlMs: 6000, remainingMs: 6000, waitedMs: 0 };
}

const leaseOf = (lease: unknown): Fields => ({ lease, ttlMs: ttls.get(lease), remainingMs: 1 });
/** The TTL of each lease. All scenarios share this map, so its size makes lease ids unique. */
const ttls = new Map<unknown, unknown>();

const ANSWERS: Readonly<Record<string, Answer>> = {
  "lease.grant": ({ ttlMs, stamp }) => {
    const lease = `a${ttls.size}`;
    ttls.set(lease, ttlMs);
    return { lease, ttlMs, remainingMs: ttlMs, stamp };
  },
  "lease.keepalive": ({ leases, stamp }) => ({ leases: (leases as string[]).map(leaseOf), stamp }),
  "lease.revoke": ({ lease }) => ({ lease, revoked: true }),
  "lock.acquire": granted,
  "election.campaign": granted,
  "lock.release": () => ({ released: true }),
  "election.resign": () => ({ released: true }),
  "election.observe": (_params, revision) => ({ revision: revision() }),
  "partition.join": ({ count }, revision) => ({ count, settleMs: 5000, revision: revision() }),
  "partition.observe": (_params, revision) => ({ revision: revision() }),
  "lock.check": ({ key }) => ({ held: true, key, token: 1, lease: "a", remainingMs: 5000 }),
  "kv.put": ({ key }, revision) => ({ key, revision: revision(), created: true }),
  "kv.txn": (_params, revision) => ({ succeeded: true, revision: revision(), results: [] }),
  "kv.range": (_params, revision) => ({ records: [], revision: revision() }),
  "namespace.clear": () => ({ deleted: NOTHING }),
  "watch.start": (_params, revision) => ({ revision: revision() }),
  "queue.push": (_params, revision) => ({ id: revision() }),
  "queue.claim": ({ lease, limit }, revision) => ({
    items: Array.from({ length: Number(limit ?? 1) }, () => {
      const id = revision();
      return { id, token: revision(), attempt: 1, value: "1", ageMs: 0 };
    }),
    lease,
  }),
  "job.define": () => ({ changed: true }),
  "job.describe": () => ({ stored: true }),
  "job.report": () => ({ stored: true }),
  "job.attach": () => ({ stored: true }),
  "job.claim": (params, revision) => {
    const slot = FIRST_SLOT + revision() * 60_000;
    return { ...granted({ ...params, slot }, revision), slot, attempt: 1 };
  },
};

export function healthyAnswer(op: string, params: Fields, revision: () => number): Fields {
  return ANSWERS[op]?.(params, revision) ?? {};
}
