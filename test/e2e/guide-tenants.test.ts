/** Runs the code and the commands of the guide to tenants, and its example. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { ROOT } from "../tidy/repository.js";
import { Cluster } from "./harness/cluster.js";
import { blocksOf, PageFiles } from "./harness/page-files.js";
import { Program } from "./harness/program.js";

const PAGE = "docs/guides/tenants.md";
/** The guide's code checks errors with `instanceof`, so the test must use the packaged client. */
const CLIENT = 'export { connect } from "holdfast/client";';

let cluster: Cluster;
let files: PageFiles;
let hf: import("holdfast-client").Client;
let env: { HOLDFAST_ENDPOINTS: string };

const load = (name: string) => import(files.url(name));

beforeAll(async () => {
  cluster = await Cluster.start(1);
  env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join() };
  files = await PageFiles.of(PAGE, { "client.ts": CLIENT });
  hf = (await load("client.ts")).connect(cluster.endpoints);
});
afterAll(async () => {
  files?.remove();
  await hf?.close();
  await cluster?.close();
});

test("every TypeScript block is a file that these tests run", () => {
  expect(files.names.join(" ")).toBe(
    "webhooks.ts deliver.ts schedules.ts results.ts cancel.ts scale.ts",
  );
  expect(blocksOf(PAGE, "ts")).toHaveLength(files.names.length);
});

test("the example serves the small customers before the large one has finished", async () => {
  const customers = new Program("examples/tenants/customers.js", ["30"], env);
  onTestFinished(() => customers.kill());
  const tenantCount = async () => (await hf.queue("webhooks").inspect()).tenantCount;
  await cluster.until("all pushes", async () => (await tenantCount()) === 6);
  const worker = new Program("examples/tenants/worker.js", [], env);
  onTestFinished(() => worker.kill());
  expect(await customers.exit, customers.said).toBe(0);
  const served = [...customers.said.matchAll(/^(\w+) has received/gm)].map(match => match[1]);
  expect([served.length, served.at(-1)]).toEqual([6, "acme"]);
  expect(await worker.stop()).toBe(0);
});

test("Retry-After holds back a tenant, which the autoscaler ignores and the commands remove", async () => {
  const server = createServer((_, response) =>
    response.writeHead(429, { "retry-after": "600" }).end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const [{ setUp, send }, { deliver }, { wantedWorkers }] = await Promise.all(
    ["webhooks.ts", "deliver.ts", "scale.ts"].map(load),
  );
  const webhooks = hf.queue("webhooks");
  await setUp(hf);
  for (const tenant of ["acme", "other"])
    for (let n = 0; n < 5; n++) await send(hf, { id: n, tenant, url }, "{}");
  expect(await wantedWorkers(hf, 2, 10)).toBe(3);
  await deliver((await webhooks.claim())[0]);
  expect(await wantedWorkers(hf, 2, 10)).toBe(2);
  const [query = ""] = blocksOf(PAGE, "promql");
  const metrics = await (await fetch(`${cluster.nodes[0]!.url}/metrics`)).text();
  const values = [...query.matchAll(/max\((.*?)\)/g)].map(
    ([, series]) =>
      metrics
        .split("\n")
        .find(line => line.startsWith(`${series} `))
        ?.split(" ")[1],
  );
  expect(values).toEqual(["3", "0"]);

  const PATH = `${join(ROOT, "node_modules/.bin")}:${process.env.PATH}`;
  const script = blocksOf(PAGE, "sh").join("");
  await promisify(execFile)("bash", ["-ec", script], { env: { ...process.env, ...env, PATH } });
  expect((await webhooks.tenants()).tenants).toMatchObject([{ tenant: "other", ready: 5 }]);
});

test("one job pushes each daily report once, across an outage and both changes of time", async () => {
  const { pushDue } = await load("schedules.ts");
  const customers = [
    { id: "berlin", tz: "Europe/Berlin", minute: 150 },
    ...Array.from({ length: 400 }, (_, n) => ({ id: `c${n}`, tz: "Pacific/Auckland", minute: n })),
  ];
  const reports = hf.queue("reports");
  await reports.configureTenants({ label: "tenant" });
  const datesAfter = async (times: string[], count: number) => {
    await reports.purge("all");
    await hf.kv.delete("reports/pushed-until");
    await hf.lock("run").run(async held => {
      for (const time of times) {
        const run = Object.assign(held, { scheduledAt: new Date(time) });
        await pushDue(hf, run, customers.slice(0, count));
      }
    });
    const dates = [];
    for await (const { text } of reports.items({ tenant: "berlin" }))
      dates.push(JSON.parse(text).date);
    return dates;
  };
  // Berlin skips 02:30 on 28 March, and repeats it on 31 October.
  expect(await datesAfter(["2027-03-28T00:59Z", "2027-03-28T01:00Z"], 1)).toEqual(["2027-03-28"]);
  const repeated = ["00:29", "00:30", "01:00", "01:29", "01:30"].map(at => `2027-10-31T${at}Z`);
  expect(await datesAfter(repeated, 1)).toEqual(["2027-10-31"]);
  const outage = [
    "2027-06-01T12:00Z",
    "2027-06-04T12:00Z",
    "2027-06-02T12:00Z",
    "2027-06-04T12:00Z",
  ];
  expect(await datesAfter(outage, 401)).toEqual(["2027-06-02", "2027-06-03", "2027-06-04"]);
  expect((await reports.inspect()).ready).toBe(3 * 401);
});

test("a caller receives its item's result, or a timeout", async () => {
  const { convert, handle } = await load("results.ts");
  await expect(convert(hf, "acme", "late", 50)).rejects.toMatchObject({ name: "TimeoutError" });
  const stop = new AbortController();
  const working = hf.queue("conversions").work(handle, { signal: stop.signal });
  expect(await convert(hf, "acme", "text")).toBe("TEXT");
  stop.abort();
  await working;
});

test("cancelling an item stops its handler", async () => {
  const { cancel } = await load("cancel.ts");
  const imports = hf.queue("imports");
  const { id } = await imports.push("file");
  const { signal } = (await imports.claim())[0]!;
  const aborted = once(signal, "abort");
  expect([await cancel(hf, id), await cancel(hf, id)]).toEqual([true, false]);
  await aborted;
});
