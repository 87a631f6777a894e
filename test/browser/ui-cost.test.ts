/** What the page costs a node and its browser while 10,000 locks are held, and 500 change a second. */
import { connect, type Held } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";

const LOCKS = 10_000;
const AT_ONCE = 50;
const EVERY_MS = 100;
const MEASURED_MS = 10_000;

let cluster: Cluster;
let browser: Chromium;

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
});
afterAll(async () => {
  await browser?.close();
  await cluster?.close();
});

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

/** Processor time in seconds. */
async function ofNode(): Promise<number> {
  const response = await fetch(`${cluster.endpoints[0]}/metrics`);
  return Number(/^process_cpu_seconds_total (\S+)/m.exec(await response.text())?.[1]);
}

async function percentDuring(spentS: () => Promise<number>): Promise<number> {
  const [beforeS, startMs] = [await spentS(), performance.now()];
  await pause(MEASURED_MS);
  return ((await spentS()) - beforeS) / ((performance.now() - startMs) / 100_000);
}

test("with 10,000 changing locks the page costs little", async () => {
  const client = connect(cluster.endpoints, { ttlMs: 60_000 });
  const held: Held[] = [];
  while (held.length < LOCKS) {
    const names = Array.from({ length: 500 }, (_, at) => `load/${held.length + at}`);
    held.push(...(await Promise.all(names.map(name => client.lock(name).acquire()))));
  }
  const work = new AbortController();
  const change = async (at: number): Promise<void> => {
    const { name } = held[at] as Held;
    await held[at]?.release();
    held[at] = await client.lock(name).acquire();
  };
  const changing = (async () => {
    for (let at = 0; !work.signal.aborted; at = (at + AT_ONCE) % LOCKS) {
      const some = Array.from({ length: AT_ONCE }, (_, more) => change(at + more));
      await Promise.all([...some, pause(EVERY_MS)]);
    }
  })();
  const without = await percentDuring(ofNode);
  const page = await browser.tab();
  await page.send("Performance.enable");
  await page.go(
    `${cluster.endpoints[0]}/ui?list=locks`,
    'document.querySelector("table") !== null',
  );
  const ofPage = async (): Promise<number> => {
    const { metrics } = await page.send("Performance.getMetrics");
    const all = metrics as { readonly name: string; readonly value: number }[];
    return all.find(({ name }) => name === "TaskDuration")?.value ?? Number.NaN;
  };
  const [shown, inPage] = await Promise.all([percentDuring(ofNode), percentDuring(ofPage)]);
  const figures = [without, shown, inPage].map(percent => `${percent.toFixed(1)} %`);
  process.stdout.write(
    `of one core: the node ${figures[0]}, with a page ${figures[1]}; the page ${figures[2]}\n`,
  );
  expect(shown - without).toBeLessThan(15);
  expect(inPage).toBeLessThan(50);
  work.abort();
  await changing;
  await client.close();
});
