/** Types the shell commands of the guide for keys, and the README's requests, against a real node. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { Cluster } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { restoreQuietly } from "./harness/restore.js";
import { openShell } from "./harness/shell.js";
import { until } from "./harness/until.js";

const [API = "", ...BLOCKS] = blocksOf("docs/guides/keys.md", "sh");
/** Each topic has a block for curl, followed by a block for the command. */
const TOPICS = ["keys", "cas", "lock", "append", "line", "watch"] as const;
const blocksFor = (topic: (typeof TOPICS)[number]) =>
  ["curl", "holdfast"].map((tool, at) => [tool, BLOCKS[2 * TOPICS.indexOf(topic) + at]!] as const);

let cluster: Cluster;
let hf: Client;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  hf = connect(cluster.endpoints);
});
afterAll(async () => {
  await hf.close();
  await cluster.close();
});

async function shell() {
  const type = openShell(cluster.endpoints.join());
  const here = (text: string) =>
    text.replaceAll("127.0.0.1:2379", new URL(cluster.endpoints[0]!).host);
  await type(here(`PATH="$PWD/node_modules/.bin:${dirname(pathOf("jq"))}:$PATH"\n${API}`));
  return (commands: string) => type(here(commands));
}

async function keysOf(prefix: string): Promise<string[]> {
  return (await hf.call("kv.range", { prefix })).records.map(({ key }) => String(key));
}

test("every block of the guide belongs to a topic", () => {
  expect(BLOCKS).toHaveLength(2 * TOPICS.length);
});

test.each(blocksFor("keys"))("%s writes, reads, lists and deletes keys", async (_tool, block) => {
  await hf.call("kv.delete", { prefix: "config/" });
  expect(await (await shell())(block)).toMatch(/db1.*back soon.*db1.*deleted.*<exit 0>/s);
  expect(await keysOf("config/")).toEqual(["config/db"]);
});

test.each(blocksFor("cas"))("%s swaps a value unless it has changed", async (_tool, block) => {
  const type = await shell();
  await hf.kv.put("config/db", "db1");
  await type(block);
  expect((await hf.kv.get("config/db"))?.value).toMatch(/^db[23]$/);
  expect(await type(block.replace(/^.*\n/, ""))).toContain("CONDITION_FAILED");
});

test.each(blocksFor("lock"))("%s takes a lock by CAS only if it is free", async (_tool, block) => {
  const type = await shell();
  await hf.kv.put("locks/report", "other");
  expect(await type(block)).not.toContain("working");
  expect(await hf.kv.delete("locks/report")).toBe(true);
  const printed = await type(block);
  expect(printed).toMatch(/working with token \d+/);
  expect(printed).not.toMatch(/error|holdfast:/);
  expect(await keysOf("locks/")).toEqual([]);
});

test.each(blocksFor("lock"))("%s leaves the key of a successor alone", async (_tool, block) => {
  const takeOver = "holdfast put locks/report successor";
  expect(await (await shell())(block.replace(/echo .*/, takeOver))).toContain("CONDITION_FAILED");
  expect(await hf.kv.delete("locks/report")).toBe(true);
});

test.each(blocksFor("append"))("%s appends a key and lists it", async (_tool, block) => {
  expect(await (await shell())(block)).toMatch(/(tickets\/\d{20}).*\1.*<exit 0>/s);
});

test.each(blocksFor("line"))("%s waits in line, unless its key expires", async (_tool, block) => {
  const type = await shell();
  const ahead = await hf.kv.append("line", "other");
  const joined = () => until("a second key", async () => (await keysOf("line/"))[1]);
  const expired = type(block);
  await hf.leases.revoke((await hf.kv.get(await joined()))!.lease!);
  expect(await expired).toMatch(/^(?!.*working).*the place in the line is lost/s);
  const served = type(block);
  const token = Number((await joined()).slice("line/".length));
  await hf.kv.delete(ahead.key);
  expect(await served).toContain(`working with token ${token}\n`);
  expect(await keysOf("line/")).toEqual([]);
});

const RENEWING = (["lock", "line"] as const).flatMap(topic =>
  blocksFor(topic).map(([tool, block]) => [tool, topic, block] as const),
);
/** Runs `event` just before the renewal that the reader is told to repeat, and prints its status. */
const withEvent = (block: string, event: string) =>
  block.replace(/^(.*)# Repeat.*$/m, (_, renew) => `(${event}; ${renew}); echo "renewal: $?"`);

test.each(RENEWING)(
  "%s notices that the lease of its %s has ended",
  async (_tool, _topic, block) => {
    const revoke = `curl -s "$api/lease/revoke" -d "$(jq '{lease}' <<<"$grant$mine")"`;
    expect(await (await shell())(withEvent(block, revoke))).toMatch(/renewal: [1-9]/);
  },
);

test.each(RENEWING.filter(([tool]) => tool === "curl"))(
  "%s gives up the renewal of its %s at a silent node",
  async (_tool, _topic, block) => {
    const silent = createServer(socket => socket.on("error", () => {})).listen(0, "127.0.0.1");
    onTestFinished(() => void silent.close());
    await once(silent, "listening");
    const event = `api=http://127.0.0.1:${(silent.address() as AddressInfo).port}/v1`;
    expect(await (await shell())(withEvent(block, event))).toContain("renewal: 28");
    // A slow response before the work begins would use up the TTL too.
    expect(block.slice(0, block.indexOf("# Repeat"))).not.toMatch(/curl (?!-sf -m 5 )/);
  },
);

test.each(blocksFor("watch"))("%s reports a change", async (tool, block) => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-watch-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const output = join(folder, "output");
  writeFileSync(output, "");
  const shows = (text: string) => until(text, () => readFileSync(output, "utf8").includes(text));
  await hf.kv.put("config/db", "before");
  await (await shell())(`{ ${block}} >${output} 2>/dev/null &\n`);
  await shows(tool === "curl" ? "\n\n" : "config/db is now before");
  await hf.kv.put("config/db", "after");
  expect(await shows("after")).toBe(true);
});

test("the README's requests have the responses that it shows", async () => {
  const type = await shell();
  const shapeOf = (text: string) => text.replace(/"[0-9a-f]+"|\d+/g, "0").trim();
  const exchanges = [
    ...blocksOf("README.md", "console")
      .join("")
      .matchAll(/^\$ (curl .*)\n(.*)/gm),
  ];
  expect(exchanges).toHaveLength(2);
  for (const [, command, response] of exchanges)
    expect(shapeOf(await type(`${command} -s | jq -c .\n`))).toBe(shapeOf(`${response}\n<exit 0>`));
});

test("no recipe works in the quiet time of a restore", async () => {
  const endQuietTime = await restoreQuietly(cluster);
  const type = await shell();
  for (const [, block] of blocksFor("lock")) expect(await type(block)).not.toContain("working");
  // The script's first pause stands for its wait.
  for (const [, block] of blocksFor("line"))
    expect(await type(block.replace("sleep 1", "echo waits; break"))).toMatch(
      /^(?!.*working).*waits/s,
    );
  await endQuietTime();
  for (const [, block] of [...blocksFor("lock"), ...blocksFor("line")])
    expect(await type(block)).toContain("working");
});
