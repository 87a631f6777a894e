/** `holdfast queue` and `holdfast seq`: the built program, and a node. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { lives } from "./cli/processes.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let directory: string;
const start = (...args: string[]) => new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" });
const run = (...args: string[]) => start(...args).ended;
const post = async (path: string, body: object): Promise<Record<string, unknown>> => {
  const answer = await (cluster.nodes[0] as Node).post(path, body);
  expect(answer.status, JSON.stringify(answer.body)).toBe(200);
  return answer.body;
};
const queue = (name: string) => post("/v1/queue/inspect", { name });
const pushItem = (name: string, value: string, more: object = {}) =>
  post("/v1/queue/push", { name, value, ...more });
const linesOf = (file: string): string[] => {
  try {
    return readFileSync(file, "utf8").split("\n").filter(Boolean);
  } catch {
    return [];
  }
};

beforeAll(async () => {
  cluster = await Cluster.start(1);
  directory = mkdtempSync(join(tmpdir(), "holdfast-queue-"));
});
afterEach(endAll);
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true, force: true });
});

test("with --dedupe-for 0 a key counts only until a worker has its item", async () => {
  const push = () =>
    run("queue", "push", "sync", "7", "--dedupe", "customer 7", "--dedupe-for", "0");
  const first = await push();
  expect(await push()).toMatchObject({
    out: first.out,
    err: "holdfast: the item is a duplicate and was not added again\n",
  });
  expect((await run("queue", "work", "sync", "--until-empty", "--", "true")).code).toBe(0);
  const next = await push();
  expect(next).toMatchObject({ code: 0, err: "" });
  expect(next.out).not.toBe(first.out);
  const keyless = await run("queue", "push", "sync", "7", "--dedupe-for", "1m");
  expect(keyless).toMatchObject({ code: 2, err: expect.stringContaining("needs --dedupe KEY") });
});

test("CMD gets each item as input, and its exit code decides the item's outcome", async () => {
  const name = "orders";
  const log = join(directory, "orders");
  expect((await run("queue", "configure", name, "--max-attempts", "2", "--retry", "0s")).code).toBe(
    0,
  );
  for (const value of ["0", "65", "7"])
    expect((await run("queue", "push", name, value)).code).toBe(0);
  const script = 'read code; echo "$HOLDFAST_ITEM_ATTEMPT $code" >> "$0"; exit "$code"';
  const worker = start("queue", "work", name, "--", "sh", "-c", script, log);
  await until("all were tried", () => linesOf(log).length >= 4);
  await until("two are dead", async () => (await queue(name)).dead === 2);
  worker.signal("SIGTERM");
  expect((await worker.ended).code).toBe(0);
  expect(linesOf(log).sort()).toEqual(["1 0", "1 65", "1 7", "2 7"]);
  const dead = await run("queue", "items", name, "--dead");
  expect(dead.out).toMatch(/dead +1 .*CMD exited with 65 +65\n.*dead +2 .*CMD exited with 7 +7/);
  expect((await run("queue", "requeue", name, "--all")).out).toBe("requeued 2\n");
  const all = await run("queue", "work", name, "--until-empty", "--", "sh", "-c", "cat >> $0", log);
  expect([all.code, linesOf(log).at(-1)]).toEqual([0, "657"]);
  await pushItem(name, "8");
  expect((await run("queue", "purge", name, "--all", "--reason", "a test")).out).toBe(
    "deleted 1\n",
  );
  expect((await run("queue", "items", name)).code).toBe(1);
});

test("one group is listed, requeued and deleted", async () => {
  const name = "grouped";
  await post("/v1/queue/configure", { name, blockOnDead: true });
  for (const group of ["c1", "c1", "c2"]) await pushItem(name, group, { group });
  const { items } = await post("/v1/queue/claim", { name, ttlMs: 60_000, limit: 2 });
  for (const { token } of items as { token: number }[])
    await post("/v1/queue/nack", { name, token, outcome: "dead", error: "no stock" });
  expect(await run("queue", "groups", name, "--limit", "1")).toMatchObject({
    out: expect.stringMatching(/\nc1 +blocked +1 +1 .* no stock\n$/),
    err: expect.stringContaining("1 of 2 groups"),
  });
  expect((await run("queue", "items", name, "--group", "c2")).out).toMatch(/VALUE\n.*c2\n$/);
  expect((await run("queue", "requeue", name, "--group", "c1")).out).toBe("requeued 1\n");
  expect((await run("queue", "purge", name, "--all", "--group", "")).code).toBe(2);
  expect((await run("queue", "purge", name, "--group", "c1")).code).toBe(2);
  expect((await run("queue", "purge", name, "--all", "--group", "c1")).out).toBe("deleted 2\n");
  expect(await queue(name)).toMatchObject({ ready: 0, blocked: 0, dead: 1 });
});

test("each line of a file is an item", async () => {
  const file = join(directory, "lines");
  const values = Array.from({ length: 2_500 }, (_, at) => `{"n":${at}}`);
  writeFileSync(file, `${values.join("\r\n")}\n\n`);
  const push = (...more: string[]) => run("queue", "push", "many", "--lines", ...more);
  expect(await push("--file", file, "--group", "g")).toMatchObject({
    code: 0,
    out: "pushed 2500\n",
  });
  const { out } = await run("queue", "items", "many", "--json", "--limit", "3000");
  const found = JSON.parse(out) as { text: string; group: string }[];
  expect(found.map(({ text }) => text)).toEqual(values);
  expect(found[0]?.group).toBe("g");
  expect(await push("a value")).toMatchObject({ code: 2 });
});

test("SIGTERM lets CMD finish, and the next item of its group goes to others", async () => {
  const name = "slow";
  const log = join(directory, "slow");
  await pushItem(name, "a", { group: "g" });
  await pushItem(name, "b", { group: "g" });
  const script =
    'echo $$ >> "$0"; read value; while [ ! -e "$0.go" ]; do sleep 0.05; done; echo $value >> "$0"';
  const worker = start("queue", "work", name, "--concurrency", "2", "--", "sh", "-c", script, log);
  await until("CMD runs", () => linesOf(log).length === 1);
  expect(await queue(name)).toMatchObject({ claimed: 1, blocked: 1 });
  worker.signal("SIGTERM");
  const pid = Number(linesOf(log)[0]);
  expect(lives(pid)).toBe(true);
  writeFileSync(`${log}.go`, "");
  expect((await worker.ended).code).toBe(0);
  expect(linesOf(log)[1]).toBe("a");
  const { out } = await run("queue", "list", name, "--json");
  expect(JSON.parse(out)).toMatchObject([{ name, claimed: 0, ready: 1 }]);
});

test("a CMD that cannot be started ends the work, without a counted attempt", async () => {
  await pushItem("none", "a");
  const { code, err } = await run("queue", "work", "none", "--", "/no/such/program");
  expect(code).toBe(127);
  expect(err).toContain("command not found");
  expect(await queue("none")).toMatchObject({ ready: 1 });
  expect((await run("queue", "work", "none")).code).toBe(2);
});

test("holdfast killed or stopped: CMD and its child are dead before another has the item", async () => {
  const name = "watched";
  const stubborn =
    "trap '' TERM; (trap '' TERM; while :; do sleep 0.1; done) & echo pids $$ $!; wait; wait";
  const args = ["queue", "work", name, "--ttl", "4s", "--", "sh", "-c", stubborn];
  await run("queue", "configure", name, "--retry", "0s");
  await pushItem(name, "a");
  const [node] = cluster.nodes as [Node];
  for (const signal of ["SIGKILL", "SIGSTOP"] as const) {
    const worker = start(...args);
    const pids = (await worker.printed(/pids ((?:\d+ ?)+)\n/)).split(" ").map(Number);
    expect(pids.filter(lives)).toHaveLength(2);
    worker.signal(signal);
    const body = { name, ttlMs: 60_000, waitMs: 20_000 };
    const claimed = await node.post("/v1/queue/claim", body);
    expect(pids.filter(lives)).toEqual([]);
    const [{ token }] = claimed.body.items as [{ token: number }];
    await node.post("/v1/queue/nack", { name, token, outcome: "return" });
  }
});

test("a CMD that was stopped while holdfast was suspended costs an attempt, but its exit code is ignored", async () => {
  const name = "resumed";
  await pushItem(name, "a");
  const script = 'echo "on $HOLDFAST_ITEM_ATTEMPT $$"; exec sleep 60';
  const options = ["--ttl", "2s", "--drain", "0s"];
  const worker = start("queue", "work", name, ...options, "--", "sh", "-c", script);
  const pid = Number(await worker.printed(/on 1 (\d+)\n/));
  worker.signal("SIGSTOP");
  await until("CMD is ended", () => !lives(pid));
  worker.signal("SIGCONT");
  await worker.printed(/on 1 \d+\n(on 2) \d+\n/);
  worker.signal("SIGTERM");
  expect((await worker.ended).err).not.toContain("exited with");
});

test("a CMD that is stopped at the end of --drain has not done its item, even if it exits with 0", async () => {
  const name = "drained";
  await pushItem(name, "a");
  const worker = start(
    "queue",
    "work",
    name,
    "--drain",
    "0s",
    "--",
    "sh",
    "-c",
    "trap 'exit 0' TERM; echo on; sleep 60 & wait",
  );
  await worker.printed(/(on)\n/);
  worker.signal("SIGTERM");
  expect((await worker.ended).code).toBe(0);
  expect(await queue(name)).toMatchObject({ ready: 1, claimed: 0 });
});

test("a CMD that does not stop is killed before others can get its item", async () => {
  const name = "stubborn";
  await pushItem(name, "a");
  const script = "trap '' TERM; echo $$; while :; do sleep 0.1; done";
  // With a longer TTL CMD would have more time after a loss.
  const options = ["--ttl", "2m", "--drain", "0s"];
  const worker = start("queue", "work", name, ...options, "--", "sh", "-c", script);
  const pid = Number(await worker.printed(/(\d+)\n/));
  worker.signal("SIGTERM");
  await until("the item is free", async () => (await queue(name)).ready === 1);
  expect(lives(pid)).toBe(false);
  expect((await worker.ended).code).toBe(0);
});

test("a sequence counts on, is set forward, and dropped", async () => {
  expect((await run("seq", "invoices")).out).toBe("1\n");
  expect((await run("seq", "invoices", "--count", "2")).out).toBe("2\n3\n");
  expect((await run("seq", "invoices", "--set", "100")).code).toBe(0);
  expect((await run("seq", "invoices", "--set", "5")).err).toContain("is 100");
  expect((await run("seq", "invoices", "--peek")).out).toBe("100\n");
  expect((await run("seq", "--list")).out).toMatch(/^SEQUENCE +NEXT\ninvoices +100\n$/);
  // Not the list: a script whose variable is empty would take it for a number.
  expect(await run("seq")).toMatchObject({ code: 2, out: "" });
  expect((await run("seq", "invoices", "--drop", "100")).code).toBe(0);
  expect((await run("seq", "invoices")).out).toBe("1\n");
});

test("queue drop-keys deletes all batches of dedupe keys, and keeps the items", async () => {
  const name = "deduped";
  const items = Array.from({ length: 1_000 }, (_, n) => ({ value: "", dedupeKey: `${n}` }));
  await post("/v1/queue/push", { name, items });
  await pushItem(name, "", { dedupeKey: "last" });
  expect((await run("queue", "inspect", name)).out).toContain("Dedupe keys: 1001\n");
  const dropped = await run("queue", "drop-keys", name, "--reason", "a test", "--json");
  expect([dropped.code, JSON.parse(dropped.out)]).toEqual([0, { dropped: 1_001 }]);
  expect(await queue(name)).toMatchObject({ ready: 1_001 });
  expect(await queue(name)).not.toHaveProperty("dedupeKeys");
  expect(await run("queue", "drop-keys", name)).toMatchObject({ code: 1, out: "deleted 0 keys\n" });
});

test("sequence drop-keys deletes the keys, and keeps the next number", async () => {
  const peek = async (): Promise<unknown> =>
    JSON.parse((await run("seq", "orders", "--peek", "--json")).out);
  await post("/v1/sequence/next", { name: "orders", key: "a" });
  expect(await peek()).toEqual({ nextNumber: 2, keyCount: 1 });
  expect((await run("seq", "--list")).out).toMatch(/NEXT +KEYS\n.*orders +2 +1\n/s);
  expect(await run("sequence", "drop-keys", "orders")).toMatchObject({
    code: 0,
    out: "deleted 1 key\n",
  });
  expect(await peek()).toEqual({ nextNumber: 2 });
});

test("seq prints the same number for the same key, as HTTP does", async () => {
  expect((await run("seq", "keyed", "--key", "é")).out).toBe("1\n");
  expect(await post("/v1/sequence/next", { name: "keyed", key: "é" })).toMatchObject({ first: 1 });
  expect((await run("seq", "keyed", "--for-key", "é", "--keep", "90d")).out).toBe("1\n");
  expect((await run("seq", "keyed", "--for-key", "M\ufffdller")).err).toContain("not valid UTF-8");
  expect(await run("seq", "keyed", "--key", "")).toMatchObject({ code: 2, out: "" });
  const tls = await run("seq", "keyed", "--cert", "none.crt", "--key", "none.key");
  expect(tls.err).toContain("with the key in none.key");
});

test("seq never takes the file of a private key for a sequence key", async () => {
  const file = join(directory, "client.key");
  writeFileSync(file, "-----BEGIN PRIVATE KEY-----\n");
  expect((await run("seq", "unkeyed", "--key", file)).out).toBe("1\n");
  expect((await run("seq", "unkeyed", "--key", file)).out).toBe("2\n");
  writeFileSync(file, "an order");
  expect((await run("seq", "unkeyed", "--key", file, "--keep", "1d")).out).toBe("3\n");
});

test("CMD receives the labels and trace of its item, and never the worker's trace", async () => {
  await run(
    "queue",
    "push",
    "traced",
    "1",
    "--label",
    "traceparent=p",
    "--label",
    "tracestate=a=b",
  );
  await pushItem("traced", "2", { labels: { keyBase64: "é" } });
  expect((await run("queue", "items", "traced")).out).toContain("traceparent=p,tracestate=a=b");
  const script = 'echo "$TRACEPARENT|$TRACESTATE|$HOLDFAST_ITEM_LABELS"';
  const worker = new Holdfast(
    ["queue", "work", "traced", "--until-empty", "--", "sh", "-c", script],
    {
      endpoints: cluster.endpoints.join(),
      environment: { TRACEPARENT: "worker", TRACESTATE: "worker" },
    },
  );
  expect((await worker.ended).out).toBe(
    'p|a=b|{"traceparent":"p","tracestate":"a=b"}\n||{"keyBase64":"é"}\n',
  );
});

test("an item whose group has a zero byte is worked on", async () => {
  await cluster.nodes[0]?.post("/v1/queue/push", { name: "zero", value: "1", group: "a\0b" });
  const args = ["queue", "work", "zero", "--until-empty", "--", "printenv", "HOLDFAST_ITEM_GROUP"];
  expect(await run(...args)).toMatchObject({ code: 0, out: "a%00b\n" });
});

test("a worker says that its queue is paused, and waits", async () => {
  await run("queue", "configure", "paused", "--pause");
  await pushItem("paused", "1");
  const worker = start("queue", "work", "paused", "--", "cat");
  await worker.said(
    /paused is paused, so no items can be claimed; to resume it, run holdfast queue configure/,
  );
  await run("queue", "configure", "paused", "--resume");
  expect(await worker.printed(/(1)/)).toBe("1");
});

test("finished work is acknowledged by a cluster that was away meanwhile", async () => {
  const own = await Cluster.start(1);
  try {
    const [node] = own.nodes;
    const endpoints = own.endpoints[0] ?? "";
    await new Holdfast(["queue", "push", "q", "1"], { endpoints }).ended;
    const script = `echo ran; kill -9 ${node?.pid}`;
    const args = ["queue", "work", "q", "--until-empty", "--", "sh", "-c", script];
    const worker = new Holdfast(args, { endpoints });
    await worker.said(/no node is responding .*; still waiting/);
    node?.start();
    expect(await worker.ended).toMatchObject({ code: 0, out: "ran\n" });
  } finally {
    await own.close();
  }
});

test("with --json a worker's own messages are lines of JSON on stderr", async () => {
  await pushItem("told", "1");
  const worker = start("queue", "work", "told", "--json", "--until-empty", "--", "false");
  const { err, out } = await worker.ended;
  expect(out).toBe("");
  const [line] = err
    .trim()
    .split("\n")
    .map(text => JSON.parse(text) as Record<string, unknown>);
  expect(line).toMatchObject({
    event: "item-failed",
    name: "told",
    id: expect.any(Number),
    attempt: 1,
    code: 1,
  });
});

test("an item's error contains the masked last line of standard error", async () => {
  await pushItem("cards", "1");
  const script = "echo out; printf 'first\\ncard expired token=abc\\n\\n' >/dev/stderr; exit 65";
  const worker = await run("queue", "work", "cards", "--until-empty", "--", "sh", "-c", script);
  expect(worker).toMatchObject({ code: 0, out: "out\n" });
  expect(worker.err).toContain("first\ncard expired token=abc\n\n");
  const { out } = await run("queue", "items", "cards", "--dead", "--json");
  expect(out).toContain('"CMD exited with 65: card expired token=***"');
});

test("an item's error contains the message of a stack trace", async () => {
  await post("/v1/queue/configure", { name: "traces", maxAttempts: 1 });
  await pushItem("traces", "1");
  const program = [process.execPath, "-e", "throw new Error('card expired')"];
  await run("queue", "work", "traces", "--until-empty", "--", ...program);
  const { out } = await run("queue", "items", "traces", "--dead", "--json");
  expect(out).toContain('"CMD exited with 1: Error: card expired"');
});
