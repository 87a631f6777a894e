/** Types the commands of the tutorial into one shell, and checks what the page says about them. */
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { openShell } from "./harness/shell.js";
import { until } from "./harness/until.js";

test("the commands of the tutorial have the results that it describes", async () => {
  const cluster = await Cluster.start(3);
  onTestFinished(() => cluster.close());
  const type = openShell(cluster.endpoints.join());
  const blocks = blocksOf("docs/getting-started/tutorial.md", "sh");
  const next = () => type(blocks.shift() ?? "false\n");

  expect((await next()).match(/\b(leader|follower)\b/g)?.sort()).toEqual([
    "follower",
    "follower",
    "leader",
  ]);
  expect(await next()).toBe("writing the report\n<exit 0>\n");
  await next();
  await until("alice to hold the lock", async () => {
    const inspected = await cluster.nodes[0]?.post("/v1/lock/inspect", { name: "report" });
    return inspected?.body.holderCount === 1;
  });
  expect(await next()).toMatch(/^holds .* alice$/m);
  expect(await next()).toMatch(/not acquired.*\n<exit 120>/);

  expect(await next()).toMatch(/^bob has the lock\n.*<exit 0>/ms);
  expect(await next()).toMatch(/bob +released\n.*alice +expired/);

  expect(await next()).toBe("<exit 0>\n");
  expect(await next()).toContain("<exit 0>");
  expect(await next()).toMatch(/NOT_HELD.*<exit 1>/s);
  expect(await next()).toMatch(/^new result\n?<exit 0>/);

  const candidates = async () => {
    const { body } = await cluster.nodes[0]!.post("/v1/lock/inspect", { name: "scheduler" });
    return Number(body.holderCount) + Number(body.waiterCount);
  };
  for (const count of [1, 2]) {
    await next();
    await until(`${count} candidates`, async () => (await candidates()) === count);
  }
  expect(await next()).toMatch(/^holds .*\n +value: 10\.0\.0\.1/m);
  expect(await next()).toMatch(/^holds .*\n +value: 10\.0\.0\.2/m);

  expect(await next()).toContain("<exit 0>");
  expect(await next()).toBe('sending {"to":"ada"}\nsending {"to":"grace"}\n<exit 0>\n');

  const job = async () => (await cluster.nodes[0]?.post("/v1/job/get", { job: "backup" }))?.body;
  await next();
  await until("the job's definition", async () => (await job())?.definition !== undefined);
  expect(await next()).toMatch(/backup: the run for .* is due.*<exit 0>/s);
  await until("the run to finish", async () => (await job())?.lastSuccessAtMs !== undefined);
  expect(await next()).toMatch(/ done .*<exit 0>/s);

  expect(await next()).toContain("<exit 0>");
  expect(await next()).toMatch(/paused.*mail server maintenance.*holdfast queue \w+ emails/s);
  expect(blocks).toEqual([]);
});
