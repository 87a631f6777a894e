// A worker of deployment.test.ts. An item's `step` is a number in the old format, and text in the
// new format. The arguments are the worker's version, and the file in which it records its work.
import { appendFileSync } from "node:fs";
import { connect } from "holdfast-client";

const [version, record] = process.argv.slice(2);
const codec = {
  encode: JSON.stringify,
  decode(bytes) {
    const value = JSON.parse(Buffer.from(bytes));
    if (version === "old" && typeof value.step !== "number") throw new Error("not a number");
    return value;
  },
};

async function handle({ group, value }) {
  if (value.step === "hang") await new Promise(() => {});
  appendFileSync(record, `${group} ${value.step}\n`);
}

const hf = connect({ logger: console });
process.once("SIGTERM", () => void hf.close());
await hf.ready({ timeoutMs: 60_000 });
console.log("ready");
await hf.queue("events", { codec }).work(handle, { ttlMs: 3000 });
