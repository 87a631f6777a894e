/** The default codec and the listings do not change a value in silence. */
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import { startTestCluster } from "../../src/testing/index.js";

async function start() {
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => cluster.close());
  const warnings: string[] = [];
  const hf = cluster.connect({ logger: { warn: message => warnings.push(message) } });
  return { hf, queue: hf.queue("q"), warnings };
}

test("invalid UTF-8 in an item causes one warning, and the listing has the bytes", async () => {
  const { hf, queue, warnings } = await start();
  await queue.push("a real \ufffd");
  await queue.claim();
  expect(warnings).toEqual([]);
  const latin1 = new Uint8Array(Buffer.from('"Müller"', "latin1"));
  await hf.call("queue.push", { name: "q", items: [{ value: latin1 }, { value: latin1 }] });
  const listed = [];
  for await (const { bytes } of queue.items()) listed.push(bytes && [...bytes]);
  expect(listed).toEqual([undefined, [...latin1], [...latin1]]);
  const items = await queue.claim({ limit: 2 });
  expect(items.map(({ value }) => value)).toEqual(["M\ufffdller", "M\ufffdller"]);
  expect(warnings).toEqual([expect.stringContaining("queue q is not valid UTF-8")]);
});

test("any object that becomes {}, and an invalid date, cause a warning", async () => {
  const { queue, warnings } = await start();
  class Secret {
    readonly #text = "a";
    read() {
      return this.#text;
    }
  }
  const harmless = [{}, [], Object.create(null), runInNewContext("({})"), Object(1), null];
  await queue.push(harmless);
  expect(warnings).toEqual([]);
  const dropped = [new Error("a"), new Headers({ a: "1" }), /a/, new Secret(), new Date("a")];
  for (const field of [...dropped, ...dropped]) await queue.push({ field });
  const kinds = warnings.map(warning => /\((.*)\)/.exec(warning)?.[1]);
  expect(kinds).toEqual(["Error", "Headers", "RegExp", "Secret", "invalid Date"]);
});

test("a registry lists an instance whose JSON begins with a byte order mark", async () => {
  const { hf } = await start();
  const value = "x".repeat(100);
  await hf.kv.put("api/a", `\ufeff"${value}"`);
  const members = await hf.registry("api").members();
  expect(members.list).toMatchObject([{ id: "a", value }]);
  members.close();
});
