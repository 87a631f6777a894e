/**
 * An expensive client, in a separate process: `node costly.js KIND ENDPOINT…`. All its requests are
 * allowed. The process reports when it has prepared its data, and starts its load at the first
 * "next" from the parent. Each later "next" returns the number of responses since the last time, by
 * status. The process exits when the channel closes.
 */
import { once } from "node:events";
import { setPriority } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";
import { Pool } from "undici";
import { field, framed, type GrpcStream, integer, openStream, writable } from "./grpc.js";
import { eachStatus, LOCAL_ADDRESS, openRaw, requestText, sendForever } from "./raw-http.js";

export type Tally = Readonly<Record<string, number>>;

const [kind = "", ...endpoints] = process.argv.slice(2);
// Such clients usually run on other machines, so this one leaves the processor to the nodes.
setPriority(10);

let tally: Record<string, number> = {};
const count = (what: string | number): void => {
  tally[what] = (tally[what] ?? 0) + 1;
};

const forever = (workers: number, work: (worker: number, n: number) => Promise<unknown>): void => {
  for (let worker = 0; worker < workers; worker++)
    void (async () => {
      for (let n = 0; ; n++) await work(worker, n).catch(error => count(nameOf(error)));
    })();
};

const nameOf = (error: unknown): string =>
  String((error as { readonly code?: unknown }).code ?? (error as Error).name);

const pools = endpoints.map(
  origin => new Pool(origin, { connections: 256, pipelining: 1, connect: LOCAL_ADDRESS }),
);

async function post(
  at: number,
  path: string,
  body: object,
  headers: Readonly<Record<string, string>> = {},
): Promise<unknown> {
  const pool = pools[at % pools.length] as Pool;
  const answer = await pool.request({
    path: `/v1/${path}`,
    method: "POST",
    body: JSON.stringify(body),
    headers,
  });
  const result = (await answer.body.json()) as { readonly error?: { readonly code: string } };
  count(result.error?.code ?? answer.statusCode);
  return result;
}

const ALL = { prefix: "many/" };
const NEWEST = { ...ALL, sortBy: "modRevision", order: "descend", limit: 1 };
const LARGE = "x".repeat(1_000 * 1_024);

/** As a gateway that renews all of its clients' leases in one go, and never stops. */
async function renewals(): Promise<void> {
  const { lease } = (await post(0, "lease/grant", { ttlMs: 60_000 })) as { readonly lease: string };
  const renewal = framed(integer(1, BigInt(`0x${lease}`)));
  const many = Buffer.concat(Array.from({ length: 1_000 }, () => renewal));
  const open = openStream(endpoints[0] as string, "Lease/LeaseKeepAlive", () => count("renewed"));
  while (await writable(open)) open.stream.write(many);
  open.session.destroy();
  count("streams ended");
}

/** The most that a node has, and that a stream may have. */
const [WATCHES, WATCHES_PER_STREAM] = [100_000, 10_000];

/** Ends them when it is called. */
async function manyWatches(): Promise<() => void> {
  const watch = framed(field(1, field(1, Buffer.from("many/7"))));
  const many = Buffer.concat(Array.from({ length: WATCHES_PER_STREAM }, () => watch));
  const streams = Array.from({ length: WATCHES / WATCHES_PER_STREAM }, async () => {
    let created = 0;
    let done = (): void => {};
    const open = openStream(endpoints[0] as string, "Watch/Watch", () => {
      created += 1;
      if (created === WATCHES_PER_STREAM) done();
    });
    await new Promise<void>(resolve => {
      done = resolve;
      open.stream.once("close", resolve).write(many);
    });
    return open;
  });
  const opened = await Promise.all(streams);
  return () => {
    for (const { session } of opened) session.destroy();
    count("100k watches ended");
  };
}

/** Clients that lose their connections in the same moment, a second after this has resolved. */
async function endingWatches(): Promise<void> {
  const end = await manyWatches();
  setTimeout(() => {
    end();
    void endingWatches();
  }, 1_000);
}

const endpointOf = (worker: number): string => endpoints[worker % endpoints.length] as string;
/** A client whose connection was closed waits this long before it connects again. */
const RECONNECT_MS = 100;

/** Starts a load. Measuring begins when the promise resolves. */
type Load = () => void | Promise<void>;

/** Sends requests without waiting for responses, and reads the responses only if `reads` is set. */
async function pipelining(
  worker: number,
  path: string,
  body: object,
  reads: boolean,
): Promise<void> {
  const endpoint = endpointOf(worker);
  const connection = openRaw(endpoint);
  count("connections");
  if (reads) eachStatus(connection, count);
  sendForever(connection, requestText(endpoint, path, body).repeat(500));
  await connection.closed;
  await pause(RECONNECT_MS);
}

/** Stops in the headers, or shortly before the end of a large body, until the node disconnects. */
async function halfSending(worker: number): Promise<void> {
  const endpoint = endpointOf(worker);
  const connection = openRaw(endpoint);
  count("connections");
  eachStatus(connection, count);
  const stopsInBody = worker % 4 === 0;
  const text = requestText(endpoint, "kv/put", { key: "half", value: stopsInBody ? LARGE : "" });
  connection.socket.write(stopsInBody ? text.slice(0, -10) : text.slice(0, 40));
  await connection.closed;
  await pause(RECONNECT_MS);
}

/** Sends the steps in transactions of 100, and repeats those that fail under load. */
async function writeAll(steps: readonly object[]): Promise<void> {
  for (let from = 0; from < steps.length; ) {
    const result = await post(0, "kv/txn", { success: steps.slice(from, from + 100) });
    if (isRetryable(result)) await pause(RECONNECT_MS);
    else from += 100;
  }
}

const RETRYABLE: readonly unknown[] = ["OVERLOADED", "UNAVAILABLE", "OUTCOME_UNKNOWN"];
const isRetryable = (result: unknown): boolean =>
  RETRYABLE.includes((result as { readonly error?: { readonly code: string } }).error?.code);

const puts = (prefix: string, length: number): object[] =>
  Array.from({ length }, (_, n) => ({ put: { key: `${prefix}${n}`, value: "" } }));

interface PrefixWatches extends GrpcStream {
  /** Resolves when a tenth of the watches have received an event, or the stream has ended. */
  readonly served: Promise<void>;
}

/** Resolves when 100 watches of `cache/` exist on a new stream. */
async function prefixWatches(): Promise<PrefixWatches> {
  const range = Buffer.concat([field(1, Buffer.from("cache/")), field(2, Buffer.from("cache0"))]);
  const waiting = new Map<number, () => void>();
  let responses = 0;
  const open = openStream(endpointOf(0), "Watch/Watch", () => {
    responses += 1;
    if (responses > 100) count("deletes delivered");
    waiting.get(responses)?.();
  });
  const after = (response: number): Promise<void> =>
    new Promise(resolve => {
      waiting.set(response, resolve);
      open.stream.once("close", resolve);
    });
  const [created, served] = [after(100), after(110)];
  open.stream.write(Buffer.concat(Array.from({ length: 100 }, () => framed(field(1, range)))));
  await created;
  return { ...open, served };
}

/**
 * 1,000 watches of a prefix, whose 20,000 keys are then deleted at once. The watches end before the
 * keys are written again, since those writes would be another 20 million events.
 */
async function watchedDeletes(): Promise<Load> {
  const keys = puts("cache/", 20_000);
  await writeAll(keys);
  const deleteWatched = async (): Promise<void> => {
    const streams = await Promise.all(Array.from({ length: 10 }, prefixWatches));
    try {
      const result = await post(0, "kv/delete", { prefix: "cache/" });
      if (!isRetryable(result)) await Promise.all(streams.map(({ served }) => served));
    } finally {
      for (const { session } of streams) session.destroy();
    }
    await writeAll(keys);
  };
  return () => forever(1, deleteWatched);
}

/**
 * Asks about unused names that resemble those of 2,000 held locks, directly and as the web UI does.
 */
async function diagnoses(): Promise<Load> {
  const name = (kind: string, n: number): string =>
    `tenants/${String(n * 7_919).padStart(12, "0")}/billing/invoices/monthly/${kind}`;
  const client = connect(endpoints);
  await Promise.all(
    Array.from({ length: 2_000 }, (_, n) => client.lock(name("export", n)).acquire()),
  );
  const explain = (worker: number, n: number): Promise<unknown> => {
    const params = { name: name("import", worker + n) };
    return worker % 2 === 0
      ? post(worker, "diagnosis/explain", params)
      : post(worker, "live/next", { reads: [{ operation: "diagnosis.explain", params }] });
  };
  return () => forever(128, explain);
}

/**
 * A lock whose lease has 150 nested directories, with 18,000 keys in the innermost. Each
 * transaction deletes the lock and then fails, so it changes nothing and can be sent again.
 */
async function nestedDirectories(): Promise<Load> {
  const lock = { name: `nested/${process.pid}`, ttlMs: 120_000 };
  const { lease, key } = (await post(0, "lock/acquire", lock)) as Record<string, string>;
  const directory = (depth: number): string => `tree${process.pid}${"/".repeat(depth)}`;
  const directories = Array.from({ length: 150 }, (_, n) => ({
    put: { key: directory(n + 1), value: "", directory: true, lease },
  }));
  await writeAll([...directories, ...puts(directory(150), 18_000)]);
  const success = [{ delete: { key } }, { put: { key: "absent", keepValue: true } }];
  return () => forever(4, worker => post(worker, "kv/txn", { success }));
}

const LOADS: Readonly<Record<string, Load>> = {
  "small reads": () => forever(128, worker => post(worker, "kv/get", { key: `many/${worker}` })),
  "sorted reads": () => forever(128, worker => post(worker, "kv/range", NEWEST)),
  "large pages": () => forever(32, worker => post(worker, "kv/range", { ...ALL, limit: 10_000 })),
  "reading transactions": () =>
    forever(128, worker => post(worker, "kv/txn", { success: [{ range: NEWEST }] })),
  "writing transactions": () =>
    forever(128, worker =>
      post(worker, "kv/txn", {
        compare: [{ ...ALL, target: "version", op: ">", to: 0 }],
        success: Array.from({ length: 100 }, (_, k) => ({
          put: { key: `costly/${worker}/${k}`, value: "v" },
        })),
      }),
    ),
  "small writes": () =>
    forever(256, worker => post(worker, "kv/put", { key: `costly/${worker}`, value: "v" })),
  "large values": () =>
    forever(32, worker => post(worker, "kv/put", { key: `large/${worker}`, value: LARGE })),
  "a key for each write": () =>
    forever(128, (worker, n) =>
      post(
        worker,
        "kv/put",
        { key: `costly/${worker}`, value: "v" },
        { "idempotency-key": `${process.pid}/${worker}/${n}` },
      ),
    ),
  "a lock with 4000 waiters": () => {
    const clients = Array.from({ length: 4 }, () => connect(endpoints));
    forever(4_000, async worker => {
      const held = await (clients[worker % clients.length] as Client).lock("hot").acquire();
      await held.release();
      count("granted");
    });
  },
  // Each gets a lease and a lock, and vanishes.
  "a crash loop": () =>
    forever(64, async (worker, n) => {
      const { lease } = (await post(worker, "lease/grant", { ttlMs: 5_000 })) as {
        readonly lease: string;
      };
      await post(worker, "lock/acquire", { name: `crashed/${worker}/${n}`, lease });
    }),
  "a flood over gRPC": () => forever(1, renewals),
  "100k watches that end": endingWatches,
  "watches of everything": () => {
    const clients = Array.from({ length: 4 }, () => connect(endpoints));
    forever(1_000, async worker => {
      const client = clients[worker % clients.length] as Client;
      for await (const _ of client.kv.watch({ prefix: "" })) count("events");
    });
  },
  "pipelined requests": () =>
    forever(8, worker => pipelining(worker, "kv/get", { key: `many/${worker}` }, true)),
  "unread responses": () =>
    forever(16, worker => pipelining(worker, "kv/range", { ...ALL, limit: 10_000 }, false)),
  "half-sent requests": () => forever(600, halfSending),
};

/**
 * These loads write their data before any load starts. All loads share one address, so each
 * preparing write would otherwise queue behind the floods for seconds.
 */
const PREPARED_LOADS: Readonly<Record<string, () => Promise<Load>>> = {
  "watched large deletes": watchedDeletes,
  "a flood of diagnoses": diagnoses,
  "nested directories": nestedDirectories,
};

process.on("disconnect", () => process.exit());
const start = LOADS[kind] ?? (await PREPARED_LOADS[kind]?.());
if (start === undefined) throw new Error(`there is no kind "${kind}" of load`);
process.send?.("prepared");
await once(process, "message");
await start();
process.on("message", () => {
  const counted = tally;
  tally = {};
  process.send?.(counted);
});
process.send?.("started");
