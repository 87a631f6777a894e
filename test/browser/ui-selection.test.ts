/** The items that the web UI's bulk actions affect, and what their dialogs say about them. */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let browser: Chromium;
let hf: Client;
let page: Page;

const { hit, press, shows, text, type } = userOf(() => page);
const HOUR_MS = 3_600_000;
const BOX = ".tabbed search input";

async function open(query: string): Promise<void> {
  await page.go(`${cluster.nodes[0]?.url}/ui${query}`, `document.querySelector("main") !== null`);
  await press("Read only");
}

async function click(selector: string): Promise<void> {
  const found = `document.querySelector(${JSON.stringify(selector)})`;
  await page.until(selector, `${found} !== null`);
  await page.evaluate(`${found}.click()`);
}

const checkbox = (id: number) => `[aria-label="Select item ${id}"]`;
const leaves = (selector: string) =>
  page.until(`no ${selector}`, `document.querySelector(${JSON.stringify(selector)}) === null`);

async function confirmDeletion(result: string): Promise<void> {
  await type("dialog [name=why]", "a test");
  await type("dialog [name=by]", "ana");
  await press("Delete", "dialog");
  await shows(".toast", result);
}

async function push(name: string, count: number, fields = {}): Promise<number[]> {
  const items = Array.from({ length: count }, (_, value) => ({ value, ...fields }));
  return (await hf.queue(name).pushAll(items)).map(({ id }) => id);
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  hf = connect(cluster.endpoints);
  page = await browser.tab();
});
afterAll(async () => {
  await hf?.close();
  await browser?.close();
  await cluster?.close();
});

test("a selection stays when a worker claims its item, and deletes nothing else", async () => {
  const [first = 0] = await push("claimed", 3);
  await open("?queue=claimed&tab=ready");
  await click(checkbox(first));
  const [item] = await hf.queue("claimed").claim();
  await leaves(checkbox(first));
  await shows(".unlisted", `Selected, but no longer ready: item ${first}`);
  await press("Delete 1 selected…");
  await shows("dialog", `This affects only item ${first}.`);
  await confirmDeletion("Deleted 0 items. Skipped 1 item that was no longer waiting.");
  expect(await hf.queue("claimed").inspect()).toMatchObject({ ready: 2, claimed: 1 });
  await shows(".tabbed", "Delete all waiting items…");
  await item?.ack();
});

test("the default tab says where items are selected", async () => {
  await push("hint", 1);
  await open("?queue=hint");
  await shows(".tabbed", "open the tab of their state");
});

test("after a deletion of selected items, the focus is not on the button for all items", async () => {
  const [first = 0] = await push("focus", 3);
  await open("?queue=focus&tab=ready");
  await click(checkbox(first));
  await shows(".tabbed", "Delete 1 selected…");
  await page.evaluate('document.querySelector(".tabbed button.danger").focus()');
  await hit("Enter");
  await confirmDeletion("Deleted 1 item.");
  await page.until("the focus in the view", 'document.activeElement.closest("main") !== null');
  expect(await page.evaluate("document.activeElement.tagName")).toBe("MAIN");
});

test("a retry says why a selected item stays dead", async () => {
  const queue = hf.queue("taken");
  const options = { dedupeKey: "doc", dedupeMode: "untilFinished" } as const;
  const { id } = await queue.push("old", options);
  await (await queue.claim())[0]?.nack({ outcome: "dead" });
  await queue.push("new", options);
  await open("?queue=taken&tab=dead");
  await click(checkbox(id));
  await press("Retry 1 selected…");
  await press("Retry", "dialog");
  await shows(
    ".toast",
    "Requeued 0 items. Skipped 1 item that was no longer dead, or whose dedupe",
  );
});

test("a selection outlasts its page and its table, until it is used or cleared", async () => {
  const ids = await push("pages", 12, { delayMs: HOUR_MS });
  const [oldest = 0, newest = 0] = [ids[0], ids.at(-1)];
  await open("?queue=pages&tab=delayed");
  await click(checkbox(newest));
  await press("Next");
  await click(checkbox(oldest));
  await shows(".unlisted", "on another page or no longer delayed");
  expect(await page.evaluate(text(".unlisted"))).toMatch(new RegExp(`: item ${newest}$`));
  await click(`.tabs a[href$="tab=ready"]`);
  await shows(".tabbed h2", "ready");
  expect(await page.evaluate(text(".tabbed"))).not.toContain("selection");
  await click(`.tabs a[href$="tab=delayed"]`);
  await press("Retry 2 selected…");
  await press("Retry", "dialog");
  await shows(".toast", "Requeued 2 items.");
  const { items } = await hf.call("queue.items", { name: "pages", state: "ready" });
  expect(items.map(({ id }) => id)).toEqual([oldest, newest]);
  await click(checkbox(ids[5] ?? 0));
  await shows(".tabbed", "Delete 1 selected…");
  await press("Clear selection");
  await shows(`.tabs a[href$="tab=delayed"]`, "10");
  await press("Delete all…");
  await shows("dialog", "This affects 10 items.");
});

test("the dialogs count both kinds of waiting items, and a group's scheduled items", async () => {
  await push("counts", 3, { group: "g" });
  await push("counts", 2, { group: "g", delayMs: HOUR_MS });
  await push("counts", 1);
  await open("?queue=counts&tab=ready");
  await press("Delete all waiting items…");
  await shows("dialog", "This affects 4 items.");
  await open("?queue=counts&group=g");
  await press("Delete the group's items…");
  await shows("dialog", "This affects 5 items.");
  await confirmDeletion("Deleted 5 items.");
});

test("a finding's button says that it retries all dead items, and counts them", async () => {
  await push("dead", 2);
  for (const item of await hf.queue("dead").claim({ limit: 2 }))
    await item.nack({ outcome: "dead" });
  await open("?queue=dead");
  await press("Retry all dead items…");
  await shows("dialog", "This affects 2 items.");
});

test("a retry of all delayed items leaves the reminders, unless they are included", async () => {
  const queue = hf.queue("reminders");
  await push("reminders", 2, { delayMs: HOUR_MS });
  await push("reminders", 1);
  await (await queue.claim())[0]?.nack({ delayMs: HOUR_MS });
  await open("?queue=reminders&tab=delayed");
  await press("Retry all…");
  await shows("dialog", "the failed items among 3 items");
  await press("Retry", "dialog");
  await shows(".toast", "Requeued 1 item.");
  expect(await queue.inspect()).toMatchObject({ ready: 1, delayed: 2 });
  await leaves("dialog.action");
  await press("Retry all…");
  await click("dialog [type=checkbox]");
  await press("Retry", "dialog");
  await shows(".toast", "Requeued 2 items.");
});

test("a search shows the run for which a key waits, and its text leaves with its result", async () => {
  const queue = hf.queue("keys");
  const options = { dedupeKey: "doc", dedupeMode: "latest" } as const;
  await queue.push("old", options);
  const [running] = await queue.claim();
  await queue.push("new", options);
  const holds = (words: string) =>
    page.until(`"${words}" in the box`, `document.querySelector("${BOX}").value === "${words}"`);
  await open("?queue=keys");
  await type(BOX, "doc");
  await hit("Enter");
  await shows(".tabbed h2", "Search result");
  await shows(".item-rows tbody tr", "in progress");
  await shows(".item-rows tbody tr:nth-child(2)", "waiting for its key");
  await click(`.tabs a[href$="tab=blocked"]`);
  await holds("");
  await page.evaluate("history.back()");
  await holds("doc");
  await running?.ack();
});
