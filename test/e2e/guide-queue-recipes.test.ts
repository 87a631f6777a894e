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

test("every TypeScript block is a file that these tests run", () => {
  expect(files.names.join(" ")).toBe("documents.ts progress.ts retries.ts batch.ts");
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
