/**
 * Delivers the webhooks of many customers from one queue.
 *
 *   node examples/tenants/worker.js
 *
 * Start several workers, and then run customers.js. The worker knows nothing about tenants. The
 * cluster decides whose item is next, and how many of a tenant's items run at once.
 */
import { connect } from "holdfast/client";

const hf = connect();
const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

/** @param {import("holdfast/client").Item<{ url: string, event: number }>} item */
async function deliver(item) {
  const { url, event } = item.value;
  const signal = AbortSignal.any([item.signal, AbortSignal.timeout(10_000)]);
  const response = await fetch(url, { method: "POST", body: String(event), signal });
  await response.body?.cancel();
  if (response.status === 429) {
    // The queue has `returnDelaysTenant`, so all of this tenant's items wait, on all workers.
    const seconds = Number(response.headers.get("retry-after")) || 1;
    await item.nack({ outcome: "return", delayMs: Math.min(Math.max(seconds, 1), 3_600) * 1_000 });
  } else if (!response.ok) {
    throw new Error(`${url} answered ${response.status}`);
  }
}

console.log("ready");
/** @type {import("holdfast/client").Queue<{ url: string, event: number }>} */
const webhooks = hf.queue("webhooks");
await webhooks.work(deliver, {
  concurrency: 5,
  signal: stop.signal,
  onError: (error, { id }) => console.log(`item ${id}: ${error}`),
});
await hf.close();
