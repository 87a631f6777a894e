/**
 * Sends a burst of webhooks for one large customer, and then one webhook for each small customer.
 * The program also plays the customers' servers, which accept 20 calls a second each.
 *
 *   node examples/tenants/customers.js [BURST]
 *
 * While it runs, watch `holdfast queue tenants webhooks` or the web UI.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "holdfast/client";

const BURST = Number(process.argv[2] ?? 300);
const SMALL = ["ada", "grace", "edsger", "barbara", "donald"];
const CALLS_PER_SECOND = 20;

const hf = connect();
const webhooks = hf.queue("webhooks");
await webhooks.configureTenants({ label: "tenant", maxClaimed: 3, returnDelaysTenant: true });

/** The number of events that each customer has not received yet. */
const missing = new Map([["acme", BURST], ...SMALL.map(name => /** @type {const} */ ([name, 1]))]);
/** The number of calls, by customer and second. */
const calls = new Map();
const startedMs = Date.now();

const server = createServer(async (request, response) => {
  const tenant = request.url?.split("/")[1] ?? "";
  const second = `${tenant} ${Math.floor(Date.now() / 1_000)}`;
  calls.set(second, (calls.get(second) ?? 0) + 1);
  if (calls.get(second) > CALLS_PER_SECOND) {
    response.writeHead(429, { "retry-after": "1", connection: "close" }).end();
    return;
  }
  await pause(50);
  response.writeHead(204, { connection: "close" }).end();
  const left = (missing.get(tenant) ?? 0) - 1;
  if (left > 0) missing.set(tenant, left);
  else if (missing.delete(tenant))
    console.log(`${tenant} has received everything after ${Date.now() - startedMs} ms`);
  if (missing.size === 0) server.close();
});
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());

/**
 * Each endpoint receives its events in order, because it has a group of its own.
 *
 * @param {string} tenant
 * @param {number} event
 */
function push(tenant, event) {
  const url = `http://127.0.0.1:${port}/${tenant}/${event % 10}`;
  return webhooks.push({ url, event }, { labels: { tenant }, group: `${tenant}/${event % 10}` });
}

const finished = once(server, "close");
await Promise.all(Array.from({ length: BURST }, (_, event) => push("acme", event)));
for (const tenant of SMALL) await push(tenant, 0);
await finished;
await hf.close();
