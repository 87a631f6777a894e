/** The command rejects input that is empty, oversized or not UTF-8, before it writes anything. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { LIMITS } from "holdfast-protocol";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { endAll, holdfast, type RunOptions } from "./cli/holdfast.js";
import { typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";

let cluster: Cluster;
let endpoints: string;
let hf: Client;
const run = (args: string[], options?: RunOptions) => holdfast(args, { endpoints, ...options });
/** Runs a shell line in which `holdfast` is the built command. */
const shell = (line: string, options?: RunOptions) =>
  run([], { command: ["sh", "-c", line.replace("holdfast", typed())], ...options });
const revision = async () => (await hf.call("kv.range", { prefix: "none" })).revision;
const itemsOf = async (name: string) =>
  (
    await hf
      .queue(name, { codec: { encode: String, decode: bytes => bytes.length } })
      .claim({ limit: 9 })
  ).map(({ value }) => value);

beforeAll(async () => {
  cluster = await Cluster.start(1);
  endpoints = cluster.endpoints.join(",");
  hf = connect(endpoints);
});
afterEach(endAll);
afterAll(async () => {
  await hf.close();
  await cluster.close();
});

const WRITERS = ["put", "append", "queue push"];

describe("an empty standard input", () => {
  test.each(WRITERS)("is an error for %s, also with the value -", async writer => {
    await hf.kv.put("kept", "old");
    const before = await revision();
    for (const value of [[], ["-"], ["--", "-"]])
      expect(await run([...writer.split(" "), "kept", ...value])).toMatchObject({
        code: 2,
        err: expect.stringMatching(/standard input is empty.*''.*--file -/s),
      });
    expect(await revision()).toBe(before);
    expect((await hf.call("queue.list", { prefix: "kept" })).queues).toEqual([]);
  });

  test("is stored if the caller asks for an empty value", async () => {
    for (const given of [[""], ["--file", "-"], ["--file", "/dev/null"]]) {
      await hf.kv.put("flag", "set");
      expect(await run(["put", "flag", ...given])).toMatchObject({ code: 0, err: "" });
      expect((await hf.kv.get("flag"))?.value).toBe("");
    }
    expect((await run(["append", "empty", "--file", "-"])).code).toBe(0);
    for (const given of [[""], ["--file", "-"], ["--lines"]])
      expect((await run(["queue", "push", "empty", ...given])).code).toBe(0);
    expect(await itemsOf("empty")).toEqual([0, 0]);
  });
});

test.each(WRITERS)("%s explains how to pass a value that begins with a dash", async writer => {
  const words = [...writer.split(" "), "dashed"];
  const { code, err } = await run([...words, "-Xmx1g"]);
  expect([code, err]).toEqual([2, expect.stringMatching(/put\s+--\s+before/)]);
  expect((await run([...words, "--", "-Xmx1g"])).code).toBe(0);
});

describe("an argument that is not UTF-8", () => {
  const latin1 = `"$(printf 'caf\\351')"`;

  test.each([
    [`put ${latin1} value`, 2, 2],
    [`put key ${latin1} --json`, 3, 2],
    [`lock a -- echo ${latin1}`, 5, 125],
    [`config check ${latin1}`, 3, 2],
    [`serve --version --name ${latin1}`, 4, 2],
  ])("is an error in %s", async (words, position, code) => {
    const before = await revision();
    const ended = await shell(`holdfast ${words}`);
    expect(ended.err).toContain(`argument ${position} is not valid UTF-8`);
    expect(ended.code).toBe(code);
    if (words.endsWith("--json"))
      expect(JSON.parse(ended.out).error.code).toBe("INVALID_PARAMETER");
    else expect(ended.out).toBe("");
    expect(await revision()).toBe(before);
  });

  test.runIf(process.platform === "linux")("differs from a real U+FFFD", async () => {
    const key = "caf\ufffd";
    expect((await run(["put", key, ""])).code).toBe(0);
    expect(await hf.kv.get(key)).not.toBeNull();
    expect((await run(["lock", "a", "--", "echo", key])).out).toBe(`${key}\n`);
    expect((await shell(`holdfast put ${key} ${latin1}`)).err).toContain("argument 3 is not");
  });

  test("is an error even if npx has already replaced its bytes", async () => {
    const environment = { npm_command: "exec", npm_lifecycle_script: "holdfast" };
    expect((await run(["put", "caf\ufffd", "1"], { environment })).code).toBe(2);
  });
});

describe("an oversized input", () => {
  /** Runs the line with 1 GiB of data, a heap of 256 MiB and 10 s of CPU time. */
  const capped = (line: string, environment = {}) =>
    shell(`ulimit -d 1048576; ulimit -t 10; ${line}`, {
      environment: { NODE_OPTIONS: "--max-old-space-size=256", ...environment },
    });
  const VALUE_LIMIT = `limit of ${LIMITS.valueBytes} bytes`;

  test.each([
    ...WRITERS.map(writer => [`yes | holdfast ${writer} dump`, 4, VALUE_LIMIT] as const),
    ["holdfast put dump --file /dev/zero", 4, VALUE_LIMIT],
    ["holdfast queue push dump --lines --file /dev/zero", 4, VALUE_LIMIT],
    ["yes | holdfast queue push dump --lines", 2, "at most 256 MiB"],
    ["yes | holdfast txn", 2, "limit of 8 MiB"],
    ["holdfast undelete --resume /dev/zero", 2, "not a file that undelete has saved"],
    ["yes | tr -d '\\n' | holdfast user add ana", 4, "password is too long"],
    ["yes '# comment' | holdfast config check /dev/stdin", 4, "limit of 1024 KiB"],
    ["HOLDFAST_AUTH_TOKEN_FILE=/dev/zero holdfast get a", 2, "limit of 16 KiB"],
  ] as const)("stops %s", async (line, code, message) => {
    const ended = await capped(line);
    expect([ended.code, ended.err.replace(/\s+/g, " ")]).toEqual([
      code,
      expect.stringContaining(message),
    ]);
  });

  test.each([3_000, 3_000_000])("txn rejects %i levels of nesting", async levels => {
    const file = join(cluster.directory, "nested.json");
    writeFileSync(file, `{"success":${"[".repeat(levels)}${"]".repeat(levels)}}`);
    expect(await capped(`holdfast txn ${file}`)).toMatchObject({
      code: 2,
      err: expect.stringContaining("nested too deeply"),
    });
  });

  test("txn does not count the brackets in a value", async () => {
    const value = `\\"${"[{".repeat(100)}`;
    const input = JSON.stringify({ success: [{ put: { key: "brackets", value } }] });
    expect((await run(["txn"], { input })).code).toBe(0);
  });

  test("begins one byte after the largest value", async () => {
    const largest = "x".repeat(LIMITS.valueBytes);
    expect((await run(["put", "largest"], { input: largest })).code).toBe(0);
    const { out } = await run(["put", "largest", "--json"], { input: `${largest}x` });
    expect(JSON.parse(out).error.code).toBe("VALUE_TOO_LARGE");

    const lines = ["queue", "push", "largest", "--lines"];
    const long = await run(lines, { input: `a\n${largest}x\n` });
    expect([long.code, long.err]).toEqual([4, expect.stringContaining("line 2 exceeds")]);
    const input = `\ufeff${largest}\r\n${largest}\r\n`;
    expect((await run(lines, { input })).out).toBe("pushed 2\n");
  });
});
