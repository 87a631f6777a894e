/**
 * Follows a share of 64 feeds, and stores the position of each feed in Holdfast.
 *
 *   node examples/partitions/follower.js NAME
 *
 * Start several followers in any of the three languages, and stop or kill them at any time. The
 * next owner of a feed continues at the stored position.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "holdfast/client";

// The short times make the example react quickly.
const hf = connect({ owner: process.argv[2] ?? "follower", ttlMs: 5000 });
const feeds = hf.partitions("feeds", { count: 64, settleMs: 1000 });
const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

/** @param {import("holdfast/client").Partition} partition */
async function follow(partition) {
  const { index, token, signal } = partition;
  const key = `positions/${index}`;
  const stored = await hf.kv.get(key, { signal });
  let position = stored === null ? 0 : JSON.parse(stored.value).position;
  console.log(`feed ${index} continues at ${position}`);
  for (;;) {
    position += 1;
    // The cluster rejects this write if the partition has passed to another follower.
    await hf.kv.put(key, JSON.stringify({ position, token }), { heldBy: partition, signal });
    await pause(2000, undefined, { signal }); // Simulates waiting for the next entry.
  }
}

await feeds.work(follow, { signal: stop.signal });
await hf.close();
