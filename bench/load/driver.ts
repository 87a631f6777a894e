/**
 * The load driver for Holdfast, a separate process: `node driver.js --endpoints … --workload put
 * --workers 256 --connections 8`. drive.ts starts it and says what it reads and prints.
 * The drivers below peers/ do the same work for other systems: change them together.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { parseArgs } from "node:util";
import type * as HoldfastClient from "holdfast-client";
import type { Client } from "holdfast-client";
import { Pool } from "undici";
import { inTurn } from "../documents.js";
import { gatewayLockCycle, httpLockCycle, httpPut } from "./http-operations.js";
import { type Operation, serveTurns } from "./turns.js";

const { values: flags } = parseArgs({
  options: {
    endpoints: { type: "string", default: "" },
    workload: { type: "string", default: "" },
    workers: { type: "string", default: "1" },
    connections: { type: "string", default: "1" },
    "value-bytes": { type: "string", default: "32" },
    /** A file with one value on each line, which overrides `value-bytes`. */
    values: { type: "string" },
    /** Whether `http-lock-cycle` uses etcd's JSON gateway. */
    gateway: { type: "boolean", default: false },
    /** The client of another build. */
    client: { type: "string", default: "holdfast-client" },
  },
});

const { connect } = createRequire(import.meta.url)(flags.client) as typeof HoldfastClient;
const endpoints = flags.endpoints.split(",");
const workers = Number(flags.workers);
const connections = Number(flags.connections);
const value = inTurn(
  flags.values === undefined
    ? ["v".repeat(Number(flags["value-bytes"]))]
    : readFileSync(flags.values, "utf8").split("\n"),
);
const PREFIX_KEYS = 5;
const run = String(process.pid);
const closers: (() => Promise<unknown>)[] = [];

/**
 * Begins with the i-th endpoint, so that connections spread over the nodes as in the other driver.
 */
function rotated(i: number): string[] {
  const at = i % endpoints.length;
  return [...endpoints.slice(at), ...endpoints.slice(0, at)];
}

/** Of these a cold node welcomes each before its client contents itself with a follower. */
const AT_ONCE = 16;

async function dial(): Promise<Client[]> {
  const clients: Client[] = [];
  while (clients.length < connections) {
    const more = Math.min(AT_ONCE, connections - clients.length);
    const group = Array.from({ length: more }, (_, i) =>
      connect(rotated(clients.length + i), { ttlMs: 60_000, timeoutMs: 30_000 }),
    );
    for (const client of group) closers.push(() => client.close());
    await Promise.all(group.map(client => client.ready()));
    clients.push(...group);
  }
  return clients;
}

function cycle(client: Client, name: string): Operation {
  const lock = client.lock(name);
  return async () => {
    const held = await lock.acquire();
    await held.release();
  };
}

function lockedPut(client: Client, name: string): Operation {
  const lock = client.lock(name);
  return async () => {
    const held = await lock.acquire();
    await client.kv.put(`${name}-value`, value(), { heldBy: held });
    await held.release();
  };
}

/** Each worker pushes before it claims, so a claim never waits for an item. */
function queueCycle(client: Client, name: string): Operation {
  const queue = client.queue<string>(name);
  return async () => {
    await queue.push(value());
    const [item] = await queue.claim({ limit: 1 });
    if (item === undefined) throw new Error("the claim was empty");
    await item.ack();
  };
}

function overHttp(): Promise<Operation[]> {
  const each = Math.ceil(connections / endpoints.length);
  const origins = endpoints.map(endpoint => endpoint.replace(/^(?!https?:)/, "http://"));
  const pools = origins.map(origin => new Pool(origin, { connections: each, pipelining: 1 }));
  for (const pool of pools) closers.push(() => pool.close());
  return Promise.all(
    Array.from({ length: workers }, async (_, w) => {
      const pool = pools[w % pools.length] as Pool;
      const key = `bench/${run}/${flags.workload}/${w}`;
      if (flags.workload === "http-put") return httpPut(pool, key, value());
      return flags.gateway ? await gatewayLockCycle(pool, key) : httpLockCycle(pool, key);
    }),
  );
}

async function operations(): Promise<Operation[]> {
  if (flags.workload.startsWith("http-")) return overHttp();
  const clients = await dial();
  return Promise.all(
    Array.from({ length: workers }, async (_, w): Promise<Operation> => {
      const client = clients[w % clients.length] as Client;
      const key = `bench/${run}/${flags.workload}/${w}`;
      switch (flags.workload) {
        case "put":
          return () => client.kv.put(key, value());
        case "get":
          await client.kv.put(key, value());
          return () => client.kv.get(key);
        case "prefix-read":
          if (w < PREFIX_KEYS) await client.kv.put(`bench/${run}/listed/${w}`, value());
          return () => client.call("kv.range", { prefix: `bench/${run}/listed/` });
        case "lock-cycle":
          return cycle(client, key);
        case "locked-put":
          return lockedPut(client, key);
        case "hand-over":
          return cycle(client, `bench/${run}/hot`);
        case "queue-cycle":
          return queueCycle(client, `bench/${run}/queue`);
        default:
          throw new Error(`unknown workload "${flags.workload}"`);
      }
    }),
  );
}

await serveTurns(await operations());
await Promise.all(closers.map(close => close()));
process.exit(0);
