/**
 * Calls a service repeatedly, using whichever instance is alive.
 *
 *   node examples/failover/caller.js
 *
 * All callers use the instance that registered first, and move to the next when it disappears. A
 * crashed instance stays listed until its lease expires, so a failed request is retried on the next
 * instance.
 */
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "holdfast/client";

const hf = connect();
/** @type {import("holdfast/client").Registry<{ url: string }>} */
const greeter = hf.registry("greeter");
const instances = await greeter.members();

/** Returns the first successful response. */
async function call() {
  for (const { value } of instances.list) {
    try {
      const response = await fetch(value.url, { signal: AbortSignal.timeout(1_000) });
      return await response.text();
    } catch {
      console.log(`${value.url} does not answer`);
    }
  }
  await instances.until(list => list.length > 0);
  return "nobody was there";
}

const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
while (!stop.signal.aborted) {
  console.log(await call());
  await pause(100);
}
await hf.close();
