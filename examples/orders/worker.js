/**
 * Processes the orders of a shop.
 *
 *   node examples/orders/worker.js --name w1
 *
 * Start several workers, and place orders with shop.js. You can kill workers at any time. A
 * customer's orders are always processed one at a time, in order, and each is counted once.
 *
 *   --name w1       name of this worker (default: host and process)
 *   --ttl-ms 15000  time after which a crashed worker's orders go to other workers
 */
import { hostname } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect } from "holdfast/client";

const { values } = parseArgs({
  options: {
    name: { type: "string", default: `${hostname()}-${process.pid}` },
    "ttl-ms": { type: "string", default: "15000" },
  },
});

/**
 * @typedef {object} Order
 * @property {string} id
 * @property {string} customer
 * @property {number} amount
 *
 * @typedef {object} Account What a customer has bought.
 * @property {number} total
 * @property {string[]} orders
 */

const hf = connect(undefined, { owner: values.name });
/** Aborted on SIGTERM, after which no new orders are claimed. */
const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

/** @param {import("holdfast/client").Item<Order>} item */
async function handle(item) {
  const { id, customer, amount } = item.value;
  const key = `accounts/${customer}`;
  // No other worker can write this account now, because a customer's orders form a group.
  const entry = await hf.kv.get(key, { signal: item.signal });
  /** @type {Account} */
  const account = entry === null ? { total: 0, orders: [] } : JSON.parse(entry.value);
  await pause(20, undefined, { signal: item.signal }); // Simulates packing a parcel.
  const value = JSON.stringify({ total: account.total + amount, orders: [...account.orders, id] });
  // The account is written and the order is acknowledged atomically. If this worker has lost the
  // order in the meantime, neither happens.
  await item.ack({ put: [{ key, value }] });
  console.log(`${values.name}: ${id} is done (attempt ${item.attempt})`);
}

console.log(`${values.name}: ready`);
/** @type {import("holdfast/client").Queue<Order>} */
const orders = hf.queue("orders");
await orders.work(handle, {
  concurrency: 4,
  signal: stop.signal,
  ttlMs: Number(values["ttl-ms"]),
  onError: (error, { id }) => console.log(`${values.name}: item ${id}: ${error}`),
});
await hf.close();
