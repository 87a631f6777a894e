/**
 * A share of the fleet: clients that each have a connection and a lock. The arguments are the
 * endpoints, the number of clients and the TTL in seconds. The driver prints a line when all
 * clients hold their locks. For the input line `write`, every client writes once, and the driver
 * prints the number of failures. For any other line, it prints the number of locks lost so far.
 */
import { createInterface } from "node:readline";
import { type Client, connect } from "holdfast-client";

const [endpoints, count, ttlSeconds] = process.argv.slice(2);
const CONNECTING_AT_ONCE = 25;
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
  const writes = clients.map((client, n) => client.kv.put(`seen/${process.pid}/${n}`, "1"));
  return (await Promise.allSettled(writes)).filter(({ status }) => status === "rejected").length;
}

await Promise.all(Array.from({ length: CONNECTING_AT_ONCE }, join));
console.log(0);
for await (const line of createInterface({ input: process.stdin }))
  console.log(line === "write" ? await write() : lost);
process.exit(0);
