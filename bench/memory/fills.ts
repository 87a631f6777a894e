/** The requests with which `fill-run.ts` fills a state, and the requests that empty it again. */

export interface Request {
  readonly op: string;
  readonly params: object;
}

/** How a full state is used further: a page of what it holds, then requests for each part of it. */
export interface Release {
  readonly list: Request;
  /** Those of one step are in flight together. */
  steps(page: Readonly<Record<string, unknown>>): readonly (readonly Request[])[];
}

export interface Fill {
  /** The n-th request, from 1 on. */
  readonly request: (n: number) => Request;
  /** How many requests are in flight over each connection. */
  readonly inFlight: number;
  /** The next connection is opened after so many requests; absent: one is enough. */
  readonly perConnection?: number;
  /** The requests are not answered while the state is filled. */
  readonly waits?: boolean;
  readonly release: Release;
}

const HOUR_MS = 3_600_000;
const ITEMS = 100;
/** Below the number of leases, and of requests in flight, that a connection may have. */
const LEASES_PER_CONNECTION = 9_000;
/** Below the number of items that a queue takes by default. */
const ITEMS_PER_QUEUE = 100_000;

type Listed<Name extends string, Part> = { readonly [name in Name]?: readonly Part[] };
interface ListedLock {
  readonly holders: readonly { readonly key: string; readonly lease: string }[];
}

const deletions: Release = {
  list: { op: "kv.range", params: { prefix: "keys/", limit: 50, keysOnly: true } },
  steps: ({ records = [] }: Listed<"records", { readonly key: string }>) => [
    records.map(({ key }) => ({ op: "kv.delete", params: { key } })),
  ],
};

/** Each lease is renewed before its lock is released. */
const releases: Release = {
  list: { op: "lock.list", params: { limit: 500 } },
  steps: ({ locks = [] }: Listed<"locks", ListedLock>) => {
    const holders = locks.flatMap(lock => lock.holders);
    const renewals = holders.map(({ lease }) => ({ op: "lease.keepalive", params: { lease } }));
    return [renewals, holders.map(({ key }) => ({ op: "lock.release", params: { key } }))];
  },
};

const purges: Release = {
  list: { op: "queue.list", params: { limit: 500 } },
  steps: ({ queues = [] }: Listed<"queues", { readonly name: string }>) => [
    queues.map(({ name }) => ({ op: "queue.purge", params: { name } })),
  ],
};

const drops: Release = {
  list: { op: "sequence.list", params: { limit: 500 } },
  steps: ({ sequences = [] }: Listed<"sequences", object>) => [
    sequences.map(params => ({ op: "sequence.drop", params })),
  ],
};

/** `per` keys in one transaction. */
const puts = (per: number, keyBytes: number, valueBytes: number): Fill => ({
  request: n => {
    const put = (i: number) => ({
      key: `keys/${n * per + i}/`.padEnd(keyBytes, "k"),
      value: `${n}.`.padEnd(valueBytes, "v"),
    });
    const success = Array.from({ length: per }, (_, i) => ({ put: put(i) }));
    return { op: "kv.txn", params: { compare: [], success, failure: [] } };
  },
  inFlight: Math.ceil(64 / valueBytes ** 0.25),
  release: deletions,
});

const pushes = (group: (item: number) => { readonly group?: string }): Fill => ({
  request: n => {
    const items = Array.from({ length: ITEMS }, (_, i) => ({
      value: "v",
      ...group(n * ITEMS + i),
    }));
    const name = `queue/${Math.floor((n * ITEMS) / ITEMS_PER_QUEUE)}`;
    return { op: "queue.push", params: { name, items } };
  },
  inFlight: 16,
  release: purges,
});

const one = (op: string, release: Release, params: (n: number) => object): Fill => ({
  request: n => ({ op, params: params(n) }),
  inFlight: 256,
  release,
});

export const FILLS: Readonly<Record<string, Fill>> = {
  /** Keys of some bytes without a value. */
  "small-keys": puts(100, 0, 0),
  /** Keys of 100 bytes with values of 200. */
  keys: puts(64, 100, 200),
  "large-values": puts(6, 0, 10_000),
  /** V8 holds strings of this size outside of its heap. */
  "largest-values": puts(1, 0, 1_050_000),
  /** Locks that are held, each with a lease of its own. */
  locks: {
    ...one("lock.acquire", releases, n => ({ name: `locks/${n}`, ttlMs: HOUR_MS })),
    perConnection: LEASES_PER_CONNECTION,
  },
  /** Requests that wait in few long queues. */
  "lock-requests": {
    ...one("lock.acquire", releases, n => ({
      name: `hot/${n % 100}`,
      ttlMs: HOUR_MS,
      waitMs: -1,
    })),
    perConnection: LEASES_PER_CONNECTION,
    waits: true,
  },
  items: pushes(() => ({})),
  /** Each item in a group of its own: a counted byte takes most of the heap. */
  groups: pushes(item => ({ group: `group/${item}` })),
  queues: one("queue.push", purges, n => ({ name: `queues/${n}`, value: "v" })),
  sequences: {
    request: n => {
      const draw = (i: number) => ({ draw: { name: `sequences/${n * ITEMS + i}` } });
      const success = Array.from({ length: ITEMS }, (_, i) => draw(i));
      return { op: "kv.txn", params: { compare: [], success, failure: [] } };
    },
    inFlight: 16,
    release: drops,
  },
};
