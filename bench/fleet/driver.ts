/**
 * A share of the fleet: clients that each have a connection and a lock, and that acquire the lock
 * again after a loss. The arguments are the endpoints, the number of clients and the TTL in
 * seconds. The driver answers each input line with its `Counts` (drivers.ts) as a line of JSON:
 *
 * - `write`: every client begins one write. The answer does not wait for the writes.
 * - `spare ID URL`: marks the clients that are connected to another node than this node.
 * - `collect`: a driver that postpones its garbage collection may collect now.
 * - `count`: only answers.
 */
import { createInterface } from "node:readline";
import { setImmediate, setTimeout as sleep } from "node:timers/promises";
import { type Client, connect } from "holdfast-client";

interface Member {
  readonly client: Client;
  readonly name: string;
  isSpared: boolean;
}

const [endpoints, count, ttlSeconds] = process.argv.slice(2);
const AT_ONCE = 25;
const WRITES_PER_ITERATION = 200;
const RETRY_MS = 100;
const members: Member[] = [];
const counts = { holding: 0, lost: 0, spared: 0, lostSpared: 0, writing: 0, failedWrites: 0 };

async function acquire(member: Member): Promise<void> {
  for (;;) {
    const held = await member.client
      .lock(member.name)
      .acquire()
      .catch(() => sleep(RETRY_MS, null));
    if (held === null) continue;
    counts.holding += 1;
    held.signal.addEventListener("abort", () => {
      counts.holding -= 1;
      counts.lost += 1;
      if (member.isSpared) counts.lostSpared += 1;
      void acquire(member);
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

async function write(): Promise<void> {
  counts.writing += members.length;
  for (const [n, { client }] of members.entries()) {
    void client.kv
      .put(`seen/${process.pid}/${n}`, "1")
      .catch(() => counts.failedWrites++)
      .then(() => counts.writing--);
    // Real clients have separate processes, so one client's write must not block another's sockets.
    if (n % WRITES_PER_ITERATION === 0) await setImmediate();
  }
}

async function spare(victim: string): Promise<void> {
  await each(async n => {
    const member = members[n] as Member;
    const status = await member.client.call("cluster.status", {}).catch(() => null);
    member.isSpared = status !== null && status.nodeId !== victim;
  });
  counts.spared = members.filter(({ isSpared }) => isSpared).length;
}

void each(n => {
  const client = connect(endpoints, { ttlMs: Number(ttlSeconds) * 1000, timeoutMs: 40_000 });
  const member: Member = { client, name: `fleet/${process.pid}/${n}`, isSpared: false };
  members.push(member);
  return acquire(member);
});
for await (const line of createInterface({ input: process.stdin })) {
  const [command, node = ""] = line.split(" ");
  if (command === "write") void write();
  if (command === "spare") await spare(node);
  console.log(JSON.stringify(counts));
}
process.exit(0);
