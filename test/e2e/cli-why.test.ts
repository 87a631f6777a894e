/** `why`, and what `who`, `locks` and `queue` show when something stands still. */
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
const run = (...args: string[]) =>
  new Holdfast(args, { endpoints: cluster.endpoints.join(",") }).ended;

beforeAll(async () => {
  cluster = await Cluster.start(3);
});
afterAll(async () => {
  await endAll();
  await cluster.close();
});

test("status and why warn of an endpoint of another cluster, and keep their exit codes", async () => {
  const other = await Cluster.start(1);
  onTestFinished(() => other.close());
  const endpoints = [...cluster.endpoints, ...other.endpoints].join(",");
  const mixed = (...args: string[]) => new Holdfast(args, { endpoints }).ended;
  const err = expect.stringMatching(/^holdfast: warning: the endpoints belong to 2 different/);
  const status = await mixed("status", "--json");
  expect(status).toMatchObject({ code: 0, err });
  expect(JSON.parse(status.out)).toBeInstanceOf(Array);
  const out = expect.stringContaining("No other problems found.");
  expect(await mixed("why")).toMatchObject({ code: 0, out, err });
  expect(await mixed("why", "unknown")).toMatchObject({ code: 1, err });
  expect(await run("status")).toMatchObject({ code: 0, err: "" });
});

test("a paused queue is named with its reason by each of them", async () => {
  expect(await run("why")).toMatchObject({
    code: 0,
    out: expect.stringContaining("No problems"),
  });
  await run("queue", "push", "mails", "1");
  await run("expect", "queue", "mails", "--wait", "1s");
  const why = ["--reason", "deploy", "--owner", "ana"];
  await run("queue", "configure", "mails", "--pause", ...why);
  await until("the pause is a warning", async () => (await run("why", "mails")).code === 1);
  const { code, out } = await run("why", "mails");
  expect(code).toBe(1);
  expect(out.replace(/\s+/g, " ")).toMatch(
    /^mails: The queue was paused by ana [\d.]+ m?s ago: "deploy"\. 1 item has been waiting .* holdfast queue configure mails --resume /,
  );
  await until("the list has it", async () => {
    const all = await run("why");
    return all.code === 1 && all.out.includes("warning: queue mails\n");
  });
  const list = await run("queue", "list");
  expect(list.out).toMatch(
    /^QUEUE .* WORKERS\nmails .* 0\n {2}paused by ana for [\d.]+ m?s: deploy\n$/,
  );
  expect((await run("who", "mails")).out).toMatch(
    /^mails is free\n\nmails is a queue: The queue has 0 workers and 1 item \(1 ready\)/,
  );
  await run("queue", "configure", "mails", "--resume");
  await run("expect", "queue", "mails", "--clear");
  expect((await run("queue", "inspect", "mails", "--json")).out).toContain('"workerCount":0');
});

test("an unknown name, with similar ones", async () => {
  const { code, out } = await run("why", "mail");
  expect(code).toBe(1);
  expect(out).toContain("Similar names: mails (queue).");
  expect(out).toMatch(/\n {2}holdfast why mails\n$/);
});

test("without a majority the last known state is shown, and what to start", async () => {
  const held = { name: "jobs/1", ttlMs: 60_000, owner: "cron@web1" };
  const [first, ...others] = cluster.nodes;
  await first?.post("/v1/lock/acquire", held);
  await until("the first node has it", async () => {
    const known = { name: "jobs/1", consistency: "serializable" };
    return (await first?.post("/v1/lock/inspect", known))?.body.holderCount === 1;
  });
  for (const node of others) await node.kill();
  const who = await run("who", "jobs/1");
  expect(who).toMatchObject({ code: 3, err: expect.stringContaining("has no quorum") });
  expect(who.out).toContain("cron@web1");
  expect(await run("locks")).toMatchObject({ code: 3, out: expect.stringContaining("jobs/1") });
  expect(await run("queue", "list")).toMatchObject({
    code: 3,
    out: expect.stringMatching(/^mails/m),
  });
  await until("it knows that no leader comes", async () => {
    const { code, out } = await run("why", "jobs/1");
    const said = out.replace(/\s+/g, " ");
    return code === 1 && said.includes("No majority: 1 of 3") && said.includes("held by cron@web1");
  });
  const status = await run("status");
  expect(status.code).toBe(3);
  expect(status.out).toMatch(/\n\nNo majority: 1 of 3 members is .* start 1 of n\d, n\d\. /);
  for (const node of others) node.start();
  await cluster.ready();
  expect((await run("who", "jobs/1")).code).toBe(0);
});

test("mute and expect confirm their effect, and why shows it", async () => {
  const text = async (...args: string[]) => (await run(...args)).out.replace(/\s+/g, " ");
  await run("queue", "push", "bills", "1");
  await run("queue", "configure", "bills", "--pause", "--reason", "audit");
  const how = ["--for", "8h", "--reason", "known"];
  await until("the mute covers the finding", async () =>
    (await text("mute", "Queue", "bills", ...how)).includes("this covers 1 current finding"),
  );
  expect(await text("mute", "lock", "bills", ...how)).toContain("no current finding matches");
  await run("expect", "queue", "bills", "--wait", "2h");
  await until("why shows the declaration", async () =>
    /is muted by .* is expected to have waits of at most 2 h\./.test(await text("why", "bills")),
  );
  expect(await text("expect", "election", "boss", "--permanent")).toContain("a permanent holder");
});
