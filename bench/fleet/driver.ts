/**
 * A share of the fleet: clients that each have a connection and a lock, and that acquire the lock
 * again after a loss. The arguments are the endpoints, the number of clients and the TTL in
 * seconds. The driver prints a line when all clients hold their locks, and then answers each input
 * line with a number:
 *
 * - `write`: every client writes once. The answer is the number of failures.
 * - `hold`: waits until every client holds its lock, and answers 0.
 * - `spare NODE`: marks the clients that are connected to another node, and counts them.
 * - `lost`, `lost-spared`: the locks lost so far, by all clients or by marked clients.
 */
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";

interface Member {
  readonly client: Client;
  readonly name: string;
  holding: Promise<void>;
  isSpared: boolean;
}

const [endpoints, count, ttlSeconds] = process.argv.slice(2);
const AT_ONCE = 25;
const WRITES_PER_ITERATION = 200;
const members: Member[] = [];
const lost = { all: 0, spared: 0 };

async function acquire(member: Member): Promise<void> {
  for (;;) {
    const held = await member.client
      .lock(member.name)
      .acquire()
      .catch(() => null);
    if (held === null) continue;
    held.signal.addEventListener("abort", () => {
      lost.all += 1;
      if (member.isSpared) lost.spared += 1;
      member.holding = acquire(member);
    });
    return;
  }
}

async function each(work: (n: number) => Promise<void>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < Number(count)) await work(next++);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}

async function write(): Promise<number> {
  let failures = 0;
  const writes = [];
  for (const [n, { client }] of members.entries()) {
    writes.push(client.kv.put(`seen/${process.pid}/${n}`, "1").catch(() => failures++));
    // Real clients have separate processes, so one client's write must not block another's sockets.
    if (n % WRITES_PER_ITERATION === 0) await setImmediate();
  }
  await Promise.all(writes);
  return failures;
}

async function spare(victim: string): Promise<number> {
  await each(async n => {
    const member = members[n] as Member;
    member.isSpared = (await member.client.call("cluster.status", {})).nodeId !== victim;
  });
  return members.filter(({ isSpared }) => isSpared).length;
}

async function answer([command, node = ""]: readonly string[]): Promise<number> {
  if (command === "write") return write();
  if (command === "spare") return spare(node);
  if (command !== "hold") return command === "lost" ? lost.all : lost.spared;
  await Promise.all(members.map(({ holding }) => holding));
  return 0;
}

await each(n => {
  const client = connect(endpoints, { ttlMs: Number(ttlSeconds) * 1000, timeoutMs: 40_000 });
  const name = `fleet/${process.pid}/${n}`;
  const member: Member = { client, name, holding: Promise.resolve(), isSpared: false };
  members.push(member);
  return acquire(member);
});
console.log(0);
for await (const line of createInterface({ input: process.stdin }))
  console.log(await answer(line.split(" ")));
process.exit(0);
