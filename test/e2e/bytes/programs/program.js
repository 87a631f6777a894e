// The TypeScript client's program. ../program.ts describes the protocol.
import { isUtf8 } from "node:buffer";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

/** @type {typeof import("holdfast-client")} */
const { connect } = createRequire(import.meta.url)(process.env.BYTES_CLIENT ?? "");
const hf = connect({ timeoutMs: 60_000 });

/** @type {import("holdfast-client").QueueCodec<string | Uint8Array>} */
const codec = { encode: value => value, decode: bytes => bytes };
const asText = (/** @type {Buffer} */ data) => (isUtf8(data) ? data.toString() : data);
/** @type {import("holdfast-client").Held | null} */
let held = null;

/** @type {Record<string, (name: string, data: Buffer) => Promise<string | Uint8Array>>} */
const COMMANDS = {
  put: (name, data) => hf.kv.put(name, asText(data)).then(() => ""),
  get: async name => (await hf.kv.get(name))?.bytes ?? "absent",
  push: async (name, data) => String((await hf.queue(name, { codec }).push(asText(data))).id),
  take: async name => {
    const [item] = await hf.queue(name, { codec }).claim();
    await item?.ack();
    return item?.value ?? "";
  },
  parse: async name => String((await hf.queue(name).claim())[0]?.value),
  purge: async (name, group) => String(await hf.queue(name).purge("all", { group: `${group}` })),
  lock: async name => {
    held = await hf.lock(name).tryAcquire();
    return held === null ? "busy" : "held";
  },
  unlock: async () => ((await held?.release())?.heldToTheEnd ? "released" : "lost"),
};

for await (const line of createInterface(process.stdin)) {
  const [command = "", name = "", data = ""] = line.split(" ");
  const result = await COMMANDS[command]?.(
    Buffer.from(name, "base64").toString(),
    Buffer.from(data, "base64"),
  ).catch(error => {
    if (error.code === "INVALID_PARAMETER" && /byte order mark/.test(error.message))
      return "rejected";
    throw error;
  });
  console.log(Buffer.from(result ?? "").toString("base64"));
}
await hf.close();
