/** Runs the code and the commands of the guide to tenants, its example, and the autoscaler. */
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
const RECIPES = "docs/guides/queue-recipes.md";
const CLIENT = 'export { connect } from "holdfast/client";';

let cluster: Cluster;
let files: PageFiles;
let hf: import("holdfast-client").Client;
let env: { HOLDFAST_ENDPOINTS: string };

const load = (name: string) => import(files.url(name));

beforeAll(async () => {
  cluster = await Cluster.start(1);
  env = { HOLDFAST_ENDPOINTS: cluster.endpoints.join() };
  const scale = blocksOf(RECIPES, "ts").find(code => code.startsWith("// scale.ts")) ?? "";
  files = await PageFiles.of(PAGE, { "client.ts": CLIENT, "scale.ts": scale });
  hf = (await load("client.ts")).connect(cluster.endpoints);
});
afterAll(async () => {
  files?.remove();
  await hf?.close();
  await cluster?.close();
});

test("every TypeScript block is a file that these tests run", () => {
  expect(files.names.join(" ")).toBe("webhooks.ts deliver.ts");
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
  const [query = ""] = blocksOf(RECIPES, "promql");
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
