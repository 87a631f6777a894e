/** The page of a busy queue, on a desktop and on a phone. */
import { type Client, connect, getItem } from "holdfast-client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let browser: Chromium;
let hf: Client;
let page: Page;
let lastDead: number;

const { hit, press, shows, text, type } = userOf(() => page);
const name = "documents";

const open = (query: string): Promise<void> =>
  page.go(`${cluster.nodes[0]?.url}/ui${query}`, `document.querySelector("main") !== null`);

async function click(selector: string): Promise<void> {
  const found = `document.querySelector(${JSON.stringify(selector)})`;
  await page.until(selector, `${found} !== null`);
  await page.evaluate(`${found}.click()`);
}

const openTab = (tab: string) => click(`.tabs a[href$="tab=${tab}"]`);
const resize = (width: number, height: number) =>
  page.send("Emulation.setDeviceMetricsOverride", {
    width,
    height,
    deviceScaleFactor: 1,
    mobile: false,
  });
const rows = (count: number) =>
  page.until(`${count} rows`, `document.querySelectorAll(".tabbed tbody tr").length === ${count}`);

const documents = (count: number, tenant: (n: number) => string, priority: string) =>
  Array.from({ length: count }, (_, n) => ({
    value: { document: `${priority}-${n}`, text: "Lorem ipsum dolor sit amet. ".repeat(700) },
    labels: { tenant: tenant(n), priority },
    group: `folder-${priority}-${n % 200}`,
  }));

function convertDocument(): never {
  throw new Error("conversion failed", { cause: new RangeError("page <b>7</b> is too large") });
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  hf = connect(cluster.endpoints, { owner: "converter-1" });
  page = await browser.tab();
  const queue = hf.queue(name);
  const pushAll = async (items: ReturnType<typeof documents>, options = {}) => {
    for (let at = 0; at < items.length; at += 40)
      await queue.pushAll(items.slice(at, at + 40), options);
  };
  await queue.configure({ maxAttempts: 1, priorityLabel: "priority", keepDeadMs: 86_400_000 });
  await queue.configureTenants({ label: "tenant", maxClaimed: 3 });
  // The first item dies last.
  lastDead = (await queue.push({ document: "late" }, { delayMs: 3_600_000 })).id;
  await pushAll(documents(129, n => `customer-${n % 12}`, "normal"));
  const options = { untilEmpty: true, errorDetails: true, onError() {} };
  await queue.work(() => Promise.reject(new Error("fetch failed")), options);
  await queue.requeue([lastDead]);
  await queue.work(convertDocument, options);
  await pushAll(documents(839, () => "bulk", "low"));
  await queue.claim({ limit: 3 });
  await pushAll(
    documents(120, n => `customer-${n % 12}`, "high"),
    { delayMs: 3_600_000 },
  );
  await queue.push("reminder", {
    dedupeKey: "doc/Zoë 7",
    dedupeMode: "latest",
    delayMs: 3_600_000,
  });
});
afterAll(async () => {
  await hf?.close();
  await browser?.close();
  await cluster?.close();
});

test("the first screen has the findings and plots, and no tab is 2,000 pixels high", async () => {
  await resize(1280, 800);
  await open(`?queue=${name}`);
  await shows(".brief", "dead-items");
  await shows(".legend", "3 in progress");
  await shows(".plots", "Attempts per minute");
  const bottom = `document.querySelector(".plots").getBoundingClientRect().bottom`;
  expect(await page.evaluate(bottom)).toBeLessThan(800);
  const tabs = { ready: 10, blocked: 10, delayed: 10, dead: 10, all: 10, tenants: 11, groups: 10 };
  for (const [tab, count] of Object.entries(tabs)) {
    await open(`?queue=${name}&tab=${tab}`);
    await rows(count);
    await shows(".brief", "dead-items");
    expect(await page.evaluate("document.body.scrollHeight"), tab).toBeLessThan(2_000);
  }
});

describe.each([1280, 390])("at a width of %i pixels", width => {
  const fits = async () =>
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(width);
  beforeAll(async () => void (await resize(width, 800)));

  test("one click shows the running items, and the tab has an address", async () => {
    await open(`?queue=${name}`);
    await openTab("claimed");
    await rows(3);
    await shows(".item-rows", "converter-1");
    expect(await page.evaluate("location.search")).toBe(`?queue=${name}&tab=claimed`);
    await fits();
  });

  test("the last failure comes first, and one click shows its frames", async () => {
    await open(`?queue=${name}`);
    await shows(".item-rows tbody tr", "conversion failed; caused by RangeError: page <b>7</b>");
    expect(await page.evaluate(text(".item-rows"))).not.toContain("convertDocument");
    await fits();
    await click(`a[title="Show item ${lastDead}"]`);
    await shows("pre.bad", "at convertDocument");
    await fits();
  });

  test("the box finds an item by key or by ID", async () => {
    await open(`?queue=${name}`);
    for (const [words, result] of [
      [" doc/Zoë 7 ", "reminder"],
      [`#${lastDead}`, "late"],
      ["doc", "No item has exactly this"],
    ] as const) {
      await type(".tabbed search input", words);
      await hit("Enter");
      await shows(".tabbed .card", result);
      await shows(".tabbed h2", "Search result");
    }
    await page.evaluate("history.go(-2)");
    await shows(".tabbed .card", "reminder");
    await fits();
  });
});

test("a level that a tenant's limit holds back says so", async () => {
  await open(`?queue=${name}&tab=priorities`);
  await shows(".tabbed tbody tr:last-child", "held by limits");
  expect(await page.evaluate(text(".tabbed tbody tr"))).not.toContain("held");
});

test("the pages follow the order, which can be reversed", async () => {
  await open(`?queue=${name}&tab=dead`);
  await shows(".item-rows tbody tr", "late");
  await press("Next");
  await page.until("the second page", `!${text(".item-rows")}.includes("late")`);
  await shows(".item-rows tbody tr", "fetch failed");
  const secondPage = await page.evaluate<string>(text(".item-rows .id"));
  await click(".item-rows .id a");
  await shows(".facts", "dead");
  await page.evaluate("history.back()");
  await shows(".item-rows .id", secondPage);
  await press("Newest first ⇅");
  await shows(".item-rows tbody tr:nth-child(2)", '"normal-0"');
});

test("one click shows a failure that is waiting for its retry among scheduled items", async () => {
  const queue = hf.queue("retries");
  await queue.configure({ retryMs: 600_000 });
  await queue.pushAll(
    Array.from({ length: 41 }, (_, n) => ({ value: n, delayMs: n === 20 ? 0 : 600_000 })),
  );
  await queue.work(convertDocument, { untilEmpty: true, errorDetails: true, onError() {} });
  await open("?queue=retries");
  await shows(".last-failure", "conversion failed");
  await click(".last-failure a");
  await shows("pre.bad", "at convertDocument");
});

test("waiting items can be deleted, and running items stay", async () => {
  const queue = hf.queue("mails");
  const pushed = await queue.pushAll([1, 2, 3, 4].map(value => ({ value, group: "g" })));
  const [running] = await queue.claim();
  const confirm = async (label: string, result: string) => {
    await press("Read only");
    await press(label);
    await type("dialog [name=why]", "a test");
    await type("dialog [name=by]", "ana");
    await press("Delete", "dialog");
    await shows(".toast", result);
  };
  await open(`?queue=mails&item=${pushed[2]?.id}`);
  await confirm("Delete…", "Deleted 1 item.");
  expect(await getItem(queue, pushed[2]!.id)).toBeUndefined();
  await open("?queue=mails&tab=blocked");
  await confirm("Delete all waiting items…", "Deleted 2 items.");
  await running?.ack();
});

test("an empty queue that was in use stays in the overview and in the list", async () => {
  await hf.queue("thumbnails").push(1);
  await hf.queue("thumbnails").work(() => {}, { untilEmpty: true });
  for (const query of ["", "?list=queues"]) {
    await open(query);
    await shows("main", "thumbnails");
  }
});
