/** Programs keep running through a restore, while an operator follows docs/operating/backup.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { connect } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { until } from "./harness/until.js";

const commandsOnPage = blocksOf("docs/operating/backup.md", "sh").flatMap(text => text.split("\n"));

/** Returns the arguments of the page's command that contains `part`. */
const onPage = (part: string): string[] =>
  (commandsOnPage.find(line => line.includes(part)) ?? "").split(" ").slice(1);

let cluster: Cluster;
let node: Node;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  node = cluster.nodes[0]!;
});
afterAll(async () => {
  endAll();
  await cluster.close();
});

const run = (...words: string[]) => holdfast(words, { endpoints: node.url });
/** The command line wraps its sentences. */
const oneLine = (text: string): string => text.replace(/\s+/g, " ");

async function restore(file: string, flags: string[], environment = {}): Promise<string> {
  await node.kill();
  node.empty();
  const member = ["--name", node.name, "--data-dir", node.dataDirectory];
  const members = ["--initial-cluster", node.initialCluster];
  const { code, out } = await holdfast(
    ["backup", "restore", file, ...member, ...members, ...flags],
    { environment },
  );
  expect(code).toBe(0);
  node.start();
  await cluster.ready();
  return out;
}

test("no lease is renewed, and invoice numbers continue without a duplicate", async () => {
  const hf = connect(node.url, { ttlMs: 60_000, timeoutMs: 60_000, quiet: true });
  onTestFinished(() => hf.close());
  const invoices = hf.sequence("invoices");
  await invoices.set(600);
  const earlier = await hf.lock("earlier").acquire();
  const { lease } = (await node.post("/v1/lease/grant", { ttlMs: 60_000 })).body;
  const { ID } = (await node.post("/v3/lease/grant", { TTL: 60 })).body;
  await fetch(`${node.url}/v2/keys/cached?value=v&ttl=600`, { method: "PUT" });
  const file = join(cluster.directory, "hourly.backup");
  await run("backup", "save", file);
  const later = await hf.lock("later").acquire();
  expect([await invoices.next(), await hf.sequence("credits").next()]).toEqual([600, 1]);

  const report = await restore(file, ["--quiet-time", "24h"]);
  expect(report).toMatch(/contains 1 sequence; every sequence, also a newer one, is held/);
  const numbers = Promise.all([invoices.next(), hf.sequence("credits").next()]);
  await until("the holders are told", () => earlier.signal.aborted && later.signal.aborted);
  expect((await node.post("/v1/lease/keepalive", { lease })).status).toBe(410);
  expect((await node.post("/v3/lease/keepalive", { ID })).body.result).not.toHaveProperty("TTL");
  const cached = await (await fetch(`${node.url}/v2/keys/cached`)).json();
  expect(cached).toMatchObject({ node: { ttl: expect.any(Number) } });
  const again = hf.lock("later").acquire();

  await until("the newer sequence is listed", async () =>
    /credits +1 +1 +yes\ninvoices +600 +\d{16} +yes/.test((await run("recovery", "status")).out),
  );
  const why = await run("why");
  expect([why.code, oneLine(why.out)]).toEqual([
    1,
    expect.stringMatching(/2 sequences are held.* from a backup that was taken at 20/),
  ]);
  // A start script's fixed number does not end the hold.
  expect(await run("seq", "invoices", "--set", "600")).toMatchObject({ code: 4 });
  expect(await run(...onPage("--set"))).toMatchObject({ code: 0 });
  expect(await run(...onPage("release-sequences"))).toMatchObject({
    code: 1,
    err: expect.stringContaining("1 sequence must still be set"),
  });
  expect(await run("seq", "credits", "--set", "1")).toMatchObject({
    code: 0,
    err: expect.stringContaining("credits stays held"),
  });
  expect((await run("sequence", "show", "credits")).out).toMatch(/HELD\ncredits +1 +yes/);
  await run("seq", "credits", "--set", "20", "--after-restore");
  // The sequence is no longer held, so a start script cannot override the operator.
  expect(await run("seq", "credits", "--set", "1")).toMatchObject({ code: 4 });
  await run("seq", "credits", "--set", "2", "--after-restore");
  expect((await run(...onPage("release-sequences"))).err).toContain("workers have not run");

  const shortened = await run(...onPage("quiet-time"));
  expect(oneLine(shortened.out)).toMatch(/ends in \d+ s.* two holders/);
  expect(await run("recovery", "quiet-time", "0")).toMatchObject({ code: 0 });
  expect(await numbers).toEqual([601, 2]);
  expect((await again).token).toBeGreaterThan(later.token);
  expect(await run("recovery", "quiet-time", "1h")).toMatchObject({ code: 1 });
  expect(await run(...onPage("release-sequences"))).toMatchObject({ code: 0 });
  expect(await run("recovery", "hold-sequences")).toMatchObject({ code: 1 });
  expect((await run("seq", "next-year")).out).toBe("1\n");
});

test("seq --set undoes the jump after a restore only with --after-restore", async () => {
  const startScript = ["seq", "orders", "--set", "1000"];
  await run(...startScript);
  const file = join(cluster.directory, "seeded.backup");
  await run("backup", "save", file);
  expect((await run("seq", "orders")).out).toBe("1000\n");
  await restore(file, ["--quiet-time", "0", "--no-hold-sequences"]);

  expect(await run(...startScript)).toMatchObject({
    code: 4,
    err: expect.stringMatching(/orders"? is \d{16}.*--after-restore/s),
  });
  expect(await run("seq", "orders", "--after-restore")).toMatchObject({ code: 2 });
  expect(await run("seq", "orders", "--set", "1001", "--after-restore")).toMatchObject({ code: 0 });
  expect((await run("seq", "orders")).out).toBe("1001\n");
});

test("an item that dies without its number is reported, also when the hold ends", async () => {
  const hf = connect(node.url, { quiet: true });
  onTestFinished(() => hf.close());
  await hf.queue("billing").configure({ maxAttempts: 1 });
  await hf.queue("billing").push("order");
  await hf.queue("mails").push("greeting");
  const file = join(cluster.directory, "waiting.backup");
  await run("backup", "save", file);
  await restore(file, ["--quiet-time", "0"]);

  const [item] = await hf.queue("billing").claim();
  const { error } = (await node.post("/v1/sequence/next", { name: "orders" })).body;
  await item?.nack({ error: (error as Error).message });
  await until("both problems are reported", async () =>
    /^(?=.*use up their attempts).*1 item failed.*is held because/.test(
      oneLine((await run("why")).out),
    ),
  );
  const { out } = await run("recovery", "release-sequences", "--force");
  expect(out).toMatch(/queue\s+requeue.*DEAD\nbilling +1\n$/s);
});

test("a local backup is as old as its last entry, and an empty variable keeps the hold", async () => {
  const file = join(cluster.directory, "local.backup");
  await run("backup", "save", file, "--local");
  await restore(file, [], { HOLDFAST_HOLD_SEQUENCES: "" });
  const { body } = await node.post("/v1/recovery/get", {});
  expect(body.restore).toMatchObject({ isForced: true, holdsSequences: true });
});

test("in an earlier format, a queue with keepDeadMs waits for the end of the hold", async () => {
  const file = join(cluster.directory, "earlier.backup");
  const recorded = new URL("../compat/releases/0.11.0.backup.gz", import.meta.url);
  writeFileSync(file, gunzipSync(readFileSync(recorded)));
  await restore(file, ["--quiet-time", "0"]);
  const hf = connect(node.url, { quiet: true });
  onTestFinished(() => hf.close());
  const queue = hf.queue("expiring");
  await queue.configure({ keepDeadMs: 600_000 });
  await queue.push("order");
  const claimed = queue.claim();

  const { sequences } = JSON.parse((await run("recovery", "status", "--json")).out);
  for (const { name } of sequences) await run("seq", name, "--set", "900000", "--after-restore");
  expect(await run("recovery", "release-sequences")).toMatchObject({
    code: 1,
    err: expect.stringContaining("with keepDeadMs have not run"),
  });
  expect(oneLine((await run("recovery", "status")).out)).toContain("with keepDeadMs have not run");
  // The rejected claim must not delay the client's other writes.
  await hf.kv.put("unrelated", "1");
  expect(await queue.inspect()).toMatchObject({ ready: 1, claimed: 0 });
  await run("recovery", "release-sequences", "--force");
  expect(await claimed).toMatchObject([{ value: "order" }]);
});
