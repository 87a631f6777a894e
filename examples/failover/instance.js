/**
 * One instance of a service that callers find by name.
 *
 *   node examples/failover/instance.js --name a
 *
 * Start several instances, and then caller.js. An instance is listed while it is alive. It is
 * removed immediately when it shuts down, or after `--ttl-ms` when it is killed.
 */
import { createServer } from "node:http";
import { parseArgs } from "node:util";
import { connect } from "holdfast/client";

const { values } = parseArgs({
  options: {
    name: { type: "string", default: String(process.pid) },
    "ttl-ms": { type: "string", default: "5000" },
  },
});

const server = createServer((_request, response) => response.end(`hello from ${values.name}`));
await new Promise(resolve => server.listen(0, "127.0.0.1", () => resolve(null)));
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());

const hf = connect();
const registration = await hf
  .registry("greeter")
  .register({ url: `http://127.0.0.1:${port}` }, { ttlMs: Number(values["ttl-ms"]) });
console.log(`${values.name}: ready`);

process.once("SIGTERM", async () => {
  await registration.end(); // Deregister first, so that callers stop sending requests.
  server.close();
  await hf.close();
});
