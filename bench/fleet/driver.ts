/**
 * A share of the fleet: clients that each have a connection and a lock. The arguments are the
 * endpoints, the number of clients and the TTL in seconds. The driver prints a line when all
 * clients hold their locks. For the input line `write`, every client writes once, and the driver
 * prints the number of failures. For any other line, it prints the number of locks lost so far.
 */
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";

const [endpoints, count, ttlSeconds] = process.argv.slice(2);
const CONNECTING_AT_ONCE = 25;
const WRITES_PER_ITERATION = 200;
const clients: Client[] = [];
let lost = 0;

async function join(): Promise<void> {
  while (clients.length < Number(count)) {
    const client = connect(endpoints, { ttlMs: Number(ttlSeconds) * 1000, timeoutMs: 40_000 });
    const held = await client.lock(`fleet/${process.pid}/${clients.push(client)}`).acquire();
    held.signal.addEventListener("abort", () => lost++);
  }
}

async function write(): Promise<number> {
  let failures = 0;
  const writes = [];
  for (const [n, client] of clients.entries()) {
    writes.push(client.kv.put(`seen/${process.pid}/${n}`, "1").catch(() => failures++));
    // Real clients have separate processes, so one client's write must not block another's sockets.
    if (n % WRITES_PER_ITERATION === 0) await setImmediate();
  }
  await Promise.all(writes);
  return failures;
}

await Promise.all(Array.from({ length: CONNECTING_AT_ONCE }, join));
console.log(0);
for await (const line of createInterface({ input: process.stdin }))
  console.log(line === "write" ? await write() : lost);
process.exit(0);
