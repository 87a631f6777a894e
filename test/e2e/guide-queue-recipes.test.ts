/** Runs the code of the queue recipes with the packaged test kit, in virtual time. */
import type { Client, Item } from "holdfast-client";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import type { TestCluster } from "../../src/testing/index.js";
import { blocksOf, PageFiles } from "./harness/page-files.js";

const PAGE = "docs/guides/queue-recipes.md";
const KIT = 'export { startTestCluster } from "holdfast/testing";';
const FIRST_WALL_MS = 1_700_000_000_000;

let files: PageFiles;
let cluster: TestCluster;
let hf: Client;

const load = (name: string) => import(files.url(name));

beforeAll(async () => {
  files = await PageFiles.of(PAGE, { "kit.ts": KIT });
});
afterAll(() => files?.remove());
beforeEach(async () => {
  cluster = await (await load("kit.ts")).startTestCluster();
  hf = cluster.connect();
});
afterEach(() => cluster.close());

test("every TypeScript block is a file that these tests or the tenant tests run", () => {
  expect(files.names.join(" ")).toBe(
    "documents.ts progress.ts retries.ts batch.ts schedules.ts results.ts scale.ts",
  );
  expect(blocksOf(PAGE, "ts")).toHaveLength(files.names.length);
});

test("the document service works through the loss of a worker and of the leader", async () => {
  const service = await (await load("documents.ts")).documentService(hf);
  const imports = Array.from({ length: 150 }, (_, n) => `${n}`);
  await service.importAll("acme", imports);

  const crashed = cluster.connect();
  await crashed.queue("documents").claim();
  cluster.pause(crashed);

  const done: string[] = [];
  const others = () => done.filter(task => !task.startsWith("import"));
  const stop = new AbortController();
  const working = service.work(async ({ value }: Item<{ kind: string; id: string }>) => {
    await cluster.advance(1_000);
    done.push(`${value.kind} ${value.id}`);
  }, stop.signal);

  const atMs = FIRST_WALL_MS + Math.round(cluster.nowMs);
  for (const id of ["moved", "cancelled"])
    await service.remind("acme", id, new Date(atMs + 60_000));
  for (let edit = 0; edit < 4; edit++) {
    await cluster.advance(3_000);
    await service.edited("acme", "a");
  }
  await cluster.dropLeader();
  expect(await cluster.until(service.cancelReminder("acme", "cancelled"))).toBe(true);
  await service.remind("acme", "moved", new Date(atMs + 40_000));

  await service.exportNow("acme", "a");
  expect(await service.exportNow("acme", "a")).toMatchObject({ duplicate: true });
  await cluster.advance(3_000);
  expect(others()).toEqual(["export a"]);
  expect(done.length).toBeLessThan(imports.length / 2);

  await cluster.advance(90_000);
  expect(others()).toEqual(["export a", "index a", "remind moved"]);
  expect(new Set(done).size).toBe(imports.length + 3);
  expect(await service.cancelReminder("acme", "moved")).toBe(false);
  stop.abort();
  await cluster.until(working);
});

test("only the holder of an item reports its progress", async () => {
  const { report, progressOf } = await load("progress.ts");
  const { id } = await hf.queue("videos").push("a");
  const item = (await hf.queue("videos").claim())[0]!;
  expect(await progressOf(hf, id)).toBe(0);
  await report(hf, item, 50);
  await item.nack();
  await expect(report(hf, item, 60)).rejects.toMatchObject({ code: "NOT_CLAIMED" });
  expect(await progressOf(hf, id)).toBe(50);
});

test("an item is retried by its own rule, and keeps its error", async () => {
  const { withOwnRetries } = await load("retries.ts");
  const mails = hf.queue("mails");
  await mails.push({ attempts: 3, backoffMs: 7_000 });
  const ages: number[] = [];
  const fail = async ({ ageMs }: Item<unknown>) => {
    ages.push(Math.round(ageMs / 1_000));
    throw new Error("bounced");
  };
  const stop = new AbortController();
  const working = mails.work(withOwnRetries(fail), { signal: stop.signal });
  await cluster.advance(30_000);
  stop.abort();
  await cluster.until(working);

  expect(ages).toEqual([0, 7, 14]);
  const { items } = await hf.call("queue.items", { name: "mails" });
  expect(items).toMatchObject([{ state: "dead", error: "Error: bounced" }]);
});

test.each([1, 4])("the step after %i parts is pushed once, after the last part", async total => {
  const { startBatch, finishPart } = await load("batch.ts");
  const [pages, books] = [hf.queue("pages"), hf.queue("books")];
  const batch = await startBatch(hf, Array(total).fill("text"));
  const [dead, ...parts] = await pages.claim({ limit: total });
  await dead!.nack({ outcome: "dead" });
  await Promise.all(parts.map(finishPart));
  expect((await books.inspect()).ready).toBe(0);

  await pages.requeue("dead");
  await finishPart((await pages.claim())[0]);
  expect((await books.claim({ limit: 2 })).map(item => item.value)).toEqual([batch]);
  expect(await hf.kv.get(`batches/${batch}`)).toBeFalsy();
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
