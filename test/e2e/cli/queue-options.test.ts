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
