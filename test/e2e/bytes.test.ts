/** Every client and API returns the bytes that any other has stored, on the packaged build. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { connect } from "holdfast-client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { SeededRandom } from "../../src/base/random.js";
import { startClients } from "./bytes/clients.js";
import type { Program } from "./bytes/program.js";
import { type Sample, samplesOf } from "./bytes/samples.js";
import { holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";

const LANGUAGES = ["TypeScript", "Python", "Go", "Java"] as const;
const random = new SeededRandom(Number(process.env.PROPERTY_SEED ?? 1));
const SAMPLES = samplesOf(random);
/** Starting the command takes far longer than a request. */
const FOR_COMMAND = SAMPLES.filter(({ name }) => /^mark-(64|65|513)$|^(cut|binary)-65$/.test(name));

let cluster: Cluster;
let node: Node;
let clients: Record<(typeof LANGUAGES)[number], Program>;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  node = cluster.nodes[0] as Node;
  clients = await startClients(node.url, cluster.directory);
});
afterAll(async () => {
  await Promise.all(Object.values(clients ?? {}).map(client => client.close()));
  await cluster.close();
});

const base64 = (data: string | Buffer) => Buffer.from(data).toString("base64");
const run = (args: string[], input: string | Buffer = "") =>
  holdfast([...args], { endpoints: node.url, input });

async function post(path: string, params: object) {
  const { status, body } = await node.post(path, params);
  expect(status, JSON.stringify(body).slice(0, 300)).toBe(200);
  return body as Record<string, Record<string, string>[] | undefined>;
}

/** A digest keeps the report of a difference short. */
const digest = (bytes: Buffer) =>
  `${bytes.length} bytes, ${createHash("sha1").update(bytes).digest("hex")}`;

interface Store {
  readonly samples: readonly Sample[];
  put(key: string, bytes: Buffer): Promise<unknown>;
  get(key: string): Promise<Buffer>;
}

const STORES: Record<string, Store> = {
  ...Object.fromEntries(
    LANGUAGES.map(language => [
      language,
      {
        samples: SAMPLES,
        put: (key, bytes) => clients[language].ask("put", key, bytes),
        get: key => clients[language].ask("get", key),
      } satisfies Store,
    ]),
  ),
  HTTP: {
    samples: SAMPLES.filter(({ name }) => !name.startsWith("largest")),
    put: (key, bytes) =>
      post(
        "/v1/kv/put",
        isUtf8(bytes) ? { key, value: `${bytes}` } : { key, valueBase64: base64(bytes) },
      ),
    async get(key) {
      const { value, valueBase64 = "" } = (await post("/v1/kv/range", { key })).records?.[0] ?? {};
      return value === undefined ? Buffer.from(valueBase64, "base64") : Buffer.from(value);
    },
  },
  etcd: {
    samples: SAMPLES.filter(({ name }) => !name.startsWith("largest")),
    put: (key, bytes) => post("/v3/kv/put", { key: base64(key), value: base64(bytes) }),
    async get(key) {
      const { kvs } = await post("/v3/kv/range", { key: base64(key) });
      return Buffer.from(kvs?.[0]?.value ?? "", "base64");
    },
  },
  "the command": {
    samples: FOR_COMMAND,
    put: (key, bytes) => run(["put", key], bytes),
    get: async key => (await run(["get", key])).outBytes,
  },
};

describe.each(Object.entries(STORES))("%s", (name, { samples, put, get }) => {
  const etcd = STORES.etcd as Store;

  test("stores every value exactly, and a random client returns it", async () => {
    for (const { name: sample, bytes } of samples) {
      const [key, reader] = [`${name}/${sample}`, LANGUAGES[random.below(4)] ?? "Go"];
      await put(key, bytes);
      expect(digest(await etcd.get(key)), key).toBe(digest(bytes));
      expect(digest(await clients[reader].ask("get", key)), `${key} in ${reader}`).toBe(
        digest(bytes),
      );
    }
  });

  test("returns every value exactly", async () => {
    for (const { name: sample, bytes } of samples) {
      const key = `to ${name}/${sample}`;
      await clients.Go.ask("put", key, bytes);
      expect(digest(await get(key)), key).toBe(digest(bytes));
    }
  });
});

test.each(LANGUAGES)("the items that %s pushes reach every client exactly", async writer => {
  const short = SAMPLES.filter(({ name }) => /^\w+-(64|65|513|65537)$/.test(name));
  for (const [at, { name, bytes }] of short.entries()) {
    const reader = LANGUAGES[at % 4] ?? "Go";
    for (const taker of new Set([reader, LANGUAGES[(at + 1) % 4] ?? reader])) {
      const queue = `${writer}-${taker}-${name}`;
      await clients[writer].ask("push", queue, bytes);
      expect(digest(await clients[taker].ask("take", queue)), queue).toBe(digest(bytes));
    }
  }
});

test.each(LANGUAGES)("the JSON codec of %s accepts a byte order mark", async language => {
  for (const text of ["short", "long".repeat(50)]) {
    const queue = `json-${language}-${text.length}`;
    await clients.TypeScript.ask("push", queue, `\ufeff"${text}"`);
    expect(String(await clients[language].ask("parse", queue))).toBe(text);
  }
});

test("undelete restores the marks of a key and its value, and queue work passes the mark on", async () => {
  const text = `\ufeffmarked/${"x".repeat(70)}`;
  const { revision } = await post("/v1/kv/put", { key: text, value: text });
  await post("/v1/kv/delete", { key: text });
  await run(["undelete", "\ufeffmarked/", "--prefix", "--revision", String(revision)]);
  expect(String(await clients.Go.ask("get", text))).toBe(text);
  await run(["queue", "push", "files"], text);
  expect((await run(["queue", "work", "files", "--until-empty", "--", "cat"])).out).toBe(text);
});

test("TypeScript and Python exclude each other from a marked name, or TypeScript rejects it", async () => {
  const { TypeScript, Python } = clients;
  for (const length of [10, 50, 61]) {
    const name = `\ufeff${"n".repeat(length)}`;
    const answers = [await TypeScript.ask("lock", name), await Python.ask("lock", name)];
    answers.push(await TypeScript.ask("unlock"), await Python.ask("lock", name));
    expect(answers.map(String), `${length}`).toEqual(["held", "busy", "released", "held"]);
  }
  for (const length of [62, 300]) {
    const name = `\ufeff${"n".repeat(length)}`;
    expect(String(await Python.ask("lock", name))).toBe("held");
    expect(String(await TypeScript.ask("lock", name))).toBe("rejected");
  }
});

test("a key with a long marked name is rejected as text, but can be read and deleted", async () => {
  const hf = connect(node.url);
  onTestFinished(() => hf.close());
  const [first, second] = [`\ufeffa/${"k".repeat(70)}`, `\ufeffb/${"k".repeat(70)}`];
  for (const key of [first, second]) await clients.Python.ask("put", key, "marked");
  await hf.kv.put(first.slice(1), "plain");

  for (const args of [
    ["get", first],
    ["put", first, "new"],
    ["del", first],
  ]) {
    const { code, err } = await run(args);
    expect([code, err]).toEqual([4, expect.stringMatching(/byte order mark.*remove the mark/s)]);
  }
  // The rejected calls share their frame with a valid call.
  const rejected = { code: "INVALID_PARAMETER", message: expect.stringContaining("U+FEFF") };
  await Promise.all([
    expect(hf.kv.delete(first)).rejects.toMatchObject(rejected),
    expect(hf.kv.watch({ key: first })[Symbol.asyncIterator]().next()).rejects.toMatchObject(
      rejected,
    ),
    expect(hf.kv.get(Buffer.from(first))).resolves.toMatchObject({ key: first, value: "marked" }),
  ]);
  expect(await hf.kv.delete(Buffer.from(first))).toBe(true);
  expect((await hf.kv.get(first.slice(1)))?.value).toBe("plain");

  const listed = await run(["range", "\ufeffb/", "--json"]);
  expect(JSON.parse(listed.out)).toMatchObject([{ key: second, value: "marked" }]);
  await run(["txn"], JSON.stringify({ success: [{ delete: { keyBase64: base64(second) } }] }));
  expect(await hf.kv.get(Buffer.from(second))).toBeNull();
});

test("the option exactNames is rejected with its name", () => {
  expect(() => connect(node.url, { exactNames: true } as never)).toThrow("exactNames");
});

const PURGERS: [string, (queue: string) => Promise<unknown>][] = [
  ...LANGUAGES.map((language): (typeof PURGERS)[number] => [
    language,
    queue => clients[language].ask("purge", queue, "g"),
  ]),
  ["the command", queue => run(["queue", "purge", queue, "--all", "--group", "g"])],
];

test.each(PURGERS)("%s purges a blocked group without letting an item run", async (who, purge) => {
  const hf = connect(node.url, { timeoutMs: 60_000 });
  onTestFinished(() => hf.close());
  const queue = hf.queue<number>(`purged by ${who}`);
  await queue.configure({ maxAttempts: 1, blockOnDead: true });
  // The delayed items have the lowest ids, but join the group behind its first item.
  const items = Array.from({ length: 1000 }, (_, value) => ({ value, group: "g" }));
  const delayed = await queue.pushAll(items.map(item => ({ ...item, delayMs: 3_600_000 })));
  await queue.pushAll(items);
  await (await queue.claim())[0]?.nack({ error: "wrong" });
  await queue.requeue(delayed.map(({ id }) => id));
  await queue.pushAll(items.slice(0, 500));
  const claim = queue.claim();
  await expect.poll(async () => (await queue.inspect()).blocked).toBe(2499);
  await purge(queue.name);
  await queue.push(-1, { group: "g" });
  expect((await claim).map(({ value }) => value)).toEqual([-1]);
  expect(await queue.inspect()).toMatchObject({ blocked: 0, dead: 0, claimed: 1 });
});
