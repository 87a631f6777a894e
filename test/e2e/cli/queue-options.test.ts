/** The optional features of `holdfast queue`, with the built program and a node. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Cluster } from "../harness/cluster.js";
import { endAll, Holdfast } from "./holdfast.js";

let cluster: Cluster;
const queue = (...args: string[]) =>
  new Holdfast(["queue", ...args], { endpoints: cluster.endpoints[0]! }).ended;
const post = async (op: string, body: object) =>
  (await cluster.nodes[0]!.post(`/v1/queue/${op}`, body)).body;

beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(() => cluster.close());

test("only exit code 75 returns an item, and only with --retry-after", async () => {
  const name = "throttled";
  const script = `read code after; printf 'retry-after: %s\\r\\n' "$after" >&2; exit "$code"`;
  const work = (...flags: string[]) =>
    queue("work", name, "--until-empty", ...flags, "--", "sh", "-c", script);
  await post("configure", { name, maxAttempts: 1 });
  await post("push", { name, value: "75 7200" });
  await work();
  await post("push", { name, items: ["75 7200", "75 soon", "1 7200"].map(value => ({ value })) });
  const { code, err } = await work("--retry-after", "1h");
  expect([code, err]).toEqual([0, expect.stringContaining("neither a number of seconds")]);
  expect((await post("items", { name })).items).toMatchObject([
    { state: "dead" },
    { state: "delayed", attempt: 0, dueInMs: expect.closeTo(7_200_000, -6) },
    { state: "delayed", attempt: 0, dueInMs: expect.closeTo(3_600_000, -6) },
    { state: "dead" },
  ]);
});

const printed = (pattern: RegExp) => ({ code: 0, out: expect.stringMatching(pattern) });

test("an item is replaced, found and cancelled by its key", async () => {
  const name = "reminders";
  await queue("push", name, "old", "--dedupe=007", "--dedupe-mode=until-finished");
  await queue("push", name, "new", "--dedupe=007", "--dedupe-mode=replace");
  expect(await queue("find", name, "007")).toMatchObject(printed(/KEY +VALUE\n.* 007 +new\n$/));
  expect(await queue("items", name)).toMatchObject(printed(/ERROR +VALUE\n.* new\n$/));
  const { body } = await cluster.nodes[0]!.post("/v1/lease/grant", { ttlMs: 600_000 });
  await post("claim", { name, lease: body.lease });
  expect(await queue("cancel", name, "007")).toMatchObject({
    code: 1,
    err: expect.stringContaining("is running"),
  });
  expect(await queue("cancel", name, "007", "--include-running")).toMatchObject(
    printed(/^interrupted/),
  );
  expect(await queue("find", name, "007", "--json")).toMatchObject({ code: 1, out: "null\n" });
});

test("a key keeps its item and gets the latest value", async () => {
  const push = (...words: string[]) => queue("push", "saves", ...words, "--dedupe=7");
  const latest = ["--dedupe-mode=latest", "--delay=1h"];
  const { out } = await push("old", ...latest);
  expect(await push("new", ...latest, "--max-delay=2h")).toMatchObject({ code: 0, out });
  for (const wrong of [["--max-delay=2h"], [...latest, "--dedupe-for=1m"]])
    expect(await push("x", ...wrong)).toMatchObject({ code: 2 });
  expect((await push("x", ...latest, "--max-delay=1m")).err).toContain("less than the delay");
  expect(await queue("find", "saves", "7")).toMatchObject(printed(/ new\n$/));
});

test("priorities and expiry are turned on, shown and turned off", async () => {
  const name = "exports";
  const { settings: defaults } = await post("inspect", { name });
  await queue("configure", name, "--priority-label=level", "--keep-dead=1h");
  expect(await queue("configure", name)).toMatchObject(printed(/keepDeadMs +3600000/));
  await post("push", {
    name,
    value: "v",
    dedupeKey: "k",
    dedupeMode: "replace",
    labels: { level: "High" },
  });
  expect(await queue("items", name, "--show-keys")).toMatchObject(printed(/ high +k +level=High/));
  expect(await queue("inspect", name)).toMatchObject(
    printed(/ready: 1 high, 0 normal.*\nhigh +1 /s),
  );
  await queue("configure", name, "--no-priorities", "--keep-dead=forever");
  expect((await post("inspect", { name })).settings).toEqual(defaults);
});

test.each([
  [["cancel", "q", ""]],
  [["push", "q", "v", "--dedupe=", "--dedupe-mode=replace"]],
  [["configure", "q", "--priority-label="]],
  [["configure", "q", "--keep-dead=9m"]],
])("queue %j is a usage error", async args => {
  expect((await queue(...args)).code).toBe(2);
});
