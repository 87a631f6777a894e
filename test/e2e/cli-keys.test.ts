/** Commands on keys, as users type them: many keys at once, next to locks, from files. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { deleteInSteps } from "../../src/cli/kv/delete-below.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let directory: string;
const start = (...args: string[]) => new Holdfast(args, { endpoints: cluster.endpoints.join(",") });
const run = (...args: string[]) => start(...args).ended;
const post = async (path: string, body: unknown) => {
  const answer = await cluster.nodes[0]?.post(path, body);
  return answer?.body as Record<string, unknown>;
};
/** Runs `del` in a terminal, and returns the output and the arguments of the undo command. */
async function delInTerminal(...args: string[]) {
  const terminal = new Terminal(typed("del", ...args), cluster.endpoints.join(","));
  await terminal.ended();
  const { shown } = terminal;
  return { shown, undo: /to undo, run: holdfast ([\w /-]*)/.exec(shown)?.[1]?.split(" ") ?? [] };
}
const file = (name: string, content: string | Uint8Array): string => {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
};

beforeAll(async () => {
  cluster = await Cluster.start(1);
  directory = mkdtempSync(join(tmpdir(), "holdfast-keys-"));
});
afterEach(endAll);
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true, force: true });
});

describe("deleting below a prefix", () => {
  test("leaves locks and their waiters alone, except with --locks", async () => {
    const job = start("lock", "jobs/42", "--", "sh", "-c", "echo runs; sleep 100");
    await job.printed(/(runs)/);
    const next = start("lock", "jobs/42", "--", "echo", "next");
    await next.said(/you are 1st in the queue/);
    await run("put", "jobs/42/state", "x");
    await run("put", "jobs/43/state", "x", "--ttl", "1h");
    const spared = await run("del", "jobs/", "--prefix");
    expect(spared).toMatchObject({ code: 0, out: "deleted 2 keys\n" });
    expect(spared.err).toMatch(
      /^holdfast: kept 1 lock \(jobs\/42\); use --locks to delete locks too$/m,
    );
    expect((await run("who", "jobs/42")).out).toMatch(/^jobs\/42 is held, 1 /);
    expect(await run("del", "jobs/", "--prefix", "--json")).toMatchObject({
      code: 1,
      out: '{"deleted":0,"locksKept":["jobs/42"]}\n',
    });
    expect((await run("del", "jobs/", "--prefix")).err).toMatch(/^holdfast: kept 1 lock .*\n$/);
    expect(await run("del", "jobs/", "--prefix", "--locks")).toMatchObject({ code: 0 });
    expect((await job.ended).code).toBe(121);
  });

  test("deletes sequenced keys that have their own TTL", async () => {
    await post("/v1/kv/append", { prefix: "line", value: "", ttlMs: 60_000 });
    expect(await run("del", "line/", "--prefix")).toMatchObject({ out: "deleted\n", err: "" });
  });

  test("prints a command that restores the keys, except leased and rewritten keys", async () => {
    const bytes = Uint8Array.of(0xff, 0, 0x0a);
    await run("put", "undo/bytes", "--file", file("bytes-to-undo", bytes));
    await run("put", "undo/leased", "x", "--ttl", "1h");
    await post("/v1/kv/put", { key: "undo/rewritten", value: "old" });
    const { shown, undo } = await delInTerminal("undo/", "--prefix");
    expect(shown).toContain("deleted 3 keys");
    await post("/v1/kv/put", { key: "undo/rewritten", value: "new" });
    expect((await run(...undo, "--json")).out).toBe('{"restored":1,"existing":1,"leased":1}\n');
    expect((await post("/v1/kv/range", { prefix: "undo/" })).records).toMatchObject([
      { key: "undo/bytes", valueBase64: Buffer.from(bytes).toString("base64") },
      { key: "undo/rewritten", value: "new" },
    ]);
    const again = (await delInTerminal("undo/", "--prefix")).undo.at(-1) ?? "";
    expect((await run("undelete", "undo/bytes", "--revision", again)).out).toBe("restored 1 key\n");
  });

  test("undelete restores the value that a key had when it was deleted", async () => {
    await post("/v1/kv/put", { key: "last/counter", value: "52" });
    await post("/v1/kv/put", { key: "last/leased", value: "x" });
    const { revision } = await post("/v1/kv/range", { prefix: "last/" });
    await post("/v1/kv/put", { key: "last/counter", value: "92" });
    await run("put", "last/leased", "y", "--ttl", "1h");
    await post("/v1/kv/put", { key: "last/newer", value: "x" });
    await post("/v1/kv/delete", { prefix: "last/" });
    await run("undelete", "last/", "--prefix", "--revision", String(revision));
    expect((await post("/v1/kv/range", { prefix: "last/" })).records).toMatchObject([
      { key: "last/counter", value: "92" },
    ]);
  });

  test("the undo command names the endpoints that the deletion was given", async () => {
    await run("put", "elsewhere", "x");
    const url = `${cluster.endpoints[0]}/`;
    const { shown } = await delInTerminal("elsewhere", "--endpoints", url);
    expect(shown).toMatch(new RegExp(`undelete elsewhere --revision \\d+ --endpoints '?${url}`));
  });

  test("undelete reads every page", async () => {
    const value = "x".repeat(1_400_000);
    for (const at of [1, 2, 3, 4]) await post("/v1/kv/put", { key: `pages/${at}`, value });
    const { revision } = await post("/v1/kv/delete", { prefix: "pages/" });
    const before = String(Number(revision) - 1);
    const { out } = await run("undelete", "pages/", "--prefix", "--revision", before);
    expect(out).toBe("restored 4 keys\n");
    await post("/v1/kv/delete", { prefix: "pages/" });
  });

  test("in steps leaves locks and the keys that were created after it began", async () => {
    const put = (step: number) =>
      Array.from({ length: 128 }, (_, at) => ({ put: { key: `late/${step}-${at}`, value: "" } }));
    for (let step = 0; step < 9; step++) await post("/v1/kv/txn", { success: put(step) });
    await run("put", "late/leased", "x", "--ttl", "1h");
    await post("/v1/kv/append", { prefix: "late/line", value: "", ttlMs: 60_000 });
    await post("/v1/lock/acquire", { name: "late/lock", ttlMs: 60_000 });
    const client = connect({ endpoints: cluster.endpoints });
    onTestFinished(() => client.close());
    // The client sends this write before the first step, and so before it reads the second page.
    const onSteps = () => void client.kv.put("late/new", "x");
    const what = { prefix: "late/", locks: false, guard: {}, onSteps };
    expect(await deleteInSteps(client, what)).toMatchObject({ deleted: 1_154, lockKeysKept: 1 });
    expect((await post("/v1/kv/range", { prefix: "late/" })).records).toMatchObject([
      { key: expect.stringMatching(/^late\/lock\//) },
      { key: "late/new" },
    ]);
    await post("/v1/kv/delete", { prefix: "late/", locks: true });
  });

  test("in steps deletes a long key that begins with a byte order mark", async () => {
    await post("/v1/kv/put", { key: `\ufeff${"m".repeat(80)}`, value: "" });
    const client = connect({ endpoints: cluster.endpoints });
    onTestFinished(() => client.close());
    const what = { prefix: "\ufeffm", locks: false, guard: {}, onSteps: () => {} };
    expect(await deleteInSteps(client, what)).toMatchObject({ deleted: 1 });
  });

  test('refuses "", which is every key, except with --all', async () => {
    await run("put", "precious", "x");
    const unset = await run("del", "", "--prefix");
    expect(unset).toMatchObject({ code: 2, err: expect.stringContaining("--all") });
    expect((await run("get", "precious")).out).toBe("x");
    const { shown, undo } = await delInTerminal("--all");
    expect(shown).toMatch(/^deleted/);
    expect((await run("get", "precious")).code).toBe(1);
    const revision = undo.at(-1) ?? "";
    expect((await run("undelete", "", "--prefix", "--revision", revision)).code).toBe(2);
    await run(...undo);
    expect((await run("get", "precious")).out).toBe("x");
  });

  test("continues in steps if there are more keys than one command may change", async () => {
    const put = (from: number) =>
      Array.from({ length: 128 }, (_, at) => ({ put: { key: `many/${from + at}`, value: "" } }));
    // One more transaction than a single command could replace.
    const count = Math.ceil((LIMITS.keysPerCommand + 1) / 128) * 128;
    let from = 0;
    const putAll = async () => {
      for (; from < count; ) {
        from += 128;
        await post("/v1/kv/txn", { success: put(from) });
      }
    };
    await Promise.all(Array.from({ length: 8 }, putAll));
    const { code, out, err } = await run("del", "many/", "--prefix");
    expect({ code, out }).toEqual({ code: 0, out: `deleted ${count} keys\n` });
    expect(err).toBe("holdfast: deleting in several steps, not atomically\n");
  });
});

test("commands and option positions of similar tools are understood", async () => {
  const [url = ""] = cluster.endpoints;
  expect((await holdfast(["--endpoints", url, "put", "ls/1", "one"])).code).toBe(0);
  expect((await holdfast(["--endpoints", url, "--json", "member", "list"])).out).toMatch(/^\[\{/);
  for (const command of [["get", "--prefix"], ["ls"], ["list"], ["range"]])
    expect((await run(...command, "ls/")).out).toMatch(/^KEY +REVISION +VALUE\nls\/1 +\d+ +one\n$/);
  await run("put", "ls/2", "two");
  const limited = await run("ls", "ls/", "--limit", "1", "--keys-only");
  expect(limited).toMatchObject({
    out: "ls/1\n",
    err: expect.stringContaining("only the first 1"),
  });
  expect((await run("version")).out).toBe((await run("--version")).out);
});

describe("a value", () => {
  test("comes from a file with --file; @FILE is text, with a hint", async () => {
    const bytes = Buffer.from([0xff, 0x00, 0x0a]);
    const path = file("value", bytes);
    expect((await run("put", "file", "--file", path)).code).toBe(0);
    expect((await run("get", "file")).outBytes.equals(bytes)).toBe(true);
    const literal = await run("put", "at", `@${path}`);
    expect(literal).toMatchObject({ code: 0, err: expect.stringContaining(`--file ${path}`) });
    expect((await run("get", "at")).out).toBe(`@${path}`);
    expect((await run("put", "at", "--file", `${path}.no`)).code).toBe(2);
  });

  test("may expire by itself", async () => {
    expect((await run("put", "brief", "x", "--ttl", "1s")).code).toBe(0);
    await until("the key to end", async () => {
      const { error } = await post("/v1/kv/get", { key: "brief" });
      return error !== undefined;
    });
    expect((await run("get", "brief")).code).toBe(1);
    const before = (await run("lease", "list")).out;
    expect((await run("put", "brief/no", "x", "--ttl", "1h", "--if-exists")).code).toBe(1);
    expect((await run("lease", "list")).out).toBe(before);
  });

  test("that exists is shown if the condition was its absence", async () => {
    await run("put", "taken", "by me");
    const { code, err } = await run("put", "taken", "2", "--if-absent");
    expect(code).toBe(1);
    expect(err).toMatch(/taken exists, last changed at revision \d+: by me$/m);
    expect((await run("put", "absent", "2", "--if-exists")).err).toMatch(/absent does not exist$/m);
  });
});

test("a transaction may have a byte order mark, and must be UTF-8", async () => {
  await run("put", "café", "x");
  const asked = '{"success": [{"range": {"key": "café"}}]}';
  const marked = await run("txn", file("marked", Buffer.from(`\ufeff${asked}\r\n`)));
  expect(JSON.parse(marked.out)).toMatchObject({ results: [{ range: { count: 1 } }] });
  const narrow = await run("txn", file("narrow", Buffer.from(asked, "latin1")));
  expect(narrow).toMatchObject({ code: 2, err: expect.stringContaining("save it as UTF-8") });
});

test("watch runs a command for each change, with the value as its input", async () => {
  const script = 'echo "$HOLDFAST_WATCH_EVENT $HOLDFAST_WATCH_KEY $(cat)"; exit 3';
  const { revision } = JSON.parse((await run("put", "w/1", "one", "--json")).out);
  await run("del", "w/1");
  const args = ["watch", "w/", "--prefix", "--from", String(revision), "--", "sh", "-c", script];
  const watch = start(...args);
  await watch.printed(/(delete)/);
  await watch.said(/CMD exited with 3 for w\/1 at revision \d+\n(.*\n)*.*CMD exited with 3/);
  watch.signal("SIGTERM");
  expect(await watch.ended).toMatchObject({ code: 0, out: "put w/1 one\ndelete w/1 \n" });
  expect((await run("watch", "w/1", "--from", "1", "--", "no-such-command")).code).toBe(127);
});

test("watch runs no command any more after SIGTERM, however many changes it has read", async () => {
  const { revision } = await post("/v1/kv/put", { key: "many/0", value: "" });
  for (let at = 1; at < 20; at++) await post("/v1/kv/put", { key: `many/${at}`, value: "" });
  const script = 'echo "$HOLDFAST_WATCH_KEY"; kill -TERM $PPID';
  const args = ["many/", "--prefix", "--from", String(revision), "--", "sh", "-c", script];
  expect(await run("watch", ...args)).toMatchObject({ code: 0, out: "many/0\n" });
});

test("watch runs its command for keys that a variable cannot hold", async () => {
  const { revision } = await post("/v1/kv/put", { key: "zero/\0a", value: "" });
  await post("/v1/kv/put", { key: "zero/end", value: "" });
  const args = ["zero/", "--prefix", "--from", String(revision), "--", "printenv"];
  const watch = start("watch", ...args, "HOLDFAST_WATCH_KEY");
  expect(await watch.printed(/^([\s\S]*)zero\/end\n/)).toBe("zero/%00a\n");
});

test("who names a lock that looks the same but has other bytes", async () => {
  const name = "caf\u00e9";
  await post("/v1/lock/acquire", { name: name.normalize("NFD"), ttlMs: 60_000 });
  const { code, err } = await run("who", name);
  expect({ code, err }).toEqual({
    code: 1,
    err: expect.stringContaining("letters are decomposed"),
  });
});
