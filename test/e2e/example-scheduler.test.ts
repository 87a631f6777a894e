/** Runs `examples/scheduler` as its page describes, while replicas are killed and stopped. */
import { type Client, connect, type JobRunInfo } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Cluster } from "./harness/cluster.js";
import { Program } from "./harness/program.js";

/** A request to a shop that is not answered during a test. */
const NEVER_MS = 3_600_000;
const BEGINS = /of (\S+) begins/;
const DONE = /of (\S+) is done/;

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect(cluster.endpoints);
});
afterAll(async () => {
  await client?.close();
  await cluster?.close();
});

function replica(args: readonly string[], shopMs = 1): Program {
  const program = new Program("examples/scheduler/scheduler.js", args, {
    HOLDFAST_ENDPOINTS: cluster.endpoints.join(),
    SHOP_MS: String(shopMs),
  });
  onTestFinished(() => program.kill());
  return program;
}

async function recordOf(job: string, time: string): Promise<JobRunInfo | undefined> {
  for await (const run of client.schedule(job).runs())
    if (run.slot === Date.parse(time)) return run;
  return undefined;
}

test("each run happens on one of two replicas, which finish their runs after SIGTERM", async () => {
  const both = [1, 2].map(() => replica(["plain", "--every", "1s"]));
  const all = (pattern: RegExp): string[] => both.flatMap(one => one.lines(pattern)).sort();
  const workers = async () => (await client.schedule("plain").inspect())?.workers.length;
  await cluster.until("two workers", async () => (await workers()) === 2);
  const before = all(DONE).length;
  await cluster.until("two more runs", () => all(DONE).length >= before + 2);
  expect(await Promise.all(both.map(one => one.stop()))).toEqual([0, 0]);
  const begun = all(BEGINS);
  expect(all(DONE)).toEqual(begun);
  expect(new Set(begun).size).toBe(begun.length);
  for (const time of begun)
    expect(await recordOf("plain", time)).toMatchObject({ state: "done", note: "15 sold" });
});

test("another replica takes over the run of a killed replica", async () => {
  // A later scheduled run would cancel the takeover, so the test starts the only run itself.
  const job = ["killed", "--cron", "0 0 29 2 *"];
  const doomed = replica([...job, "--ttl-ms", "3000"], NEVER_MS);
  await cluster.until("the definition", () => client.schedule("killed").inspect());
  await client.schedule("killed").runNow();
  const time = await doomed.says(BEGINS);
  await doomed.kill();
  expect(await replica(job).says(DONE)).toBe(time);
  const attempts = (await recordOf("killed", time))?.attempts ?? [];
  expect([attempts.at(0)?.state, attempts.at(-1)?.state]).toEqual(["abandoned", "done"]);
  expect((await client.kv.get(`reports/killed/${time}`))?.version).toBe(1);
});
