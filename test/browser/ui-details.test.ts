/** What the web UI shows in full, and what it folds or hides. */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { until } from "../e2e/harness/until.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let node: Node;
let browser: Chromium;
let hf: Client;
let page: Page;

const { follow, hit, press, shows, text, type } = userOf(() => page);

const open = (query: string): Promise<void> =>
  page.go(`${node.url}/ui${query}`, `document.querySelector("main") !== null`);

const click = (selector: string): Promise<void> =>
  page.evaluate(`document.querySelector(${JSON.stringify(selector)}).click()`);

const leaseOf = async (owner: string): Promise<string> =>
  (await hf.call("lease.grant", { ttlMs: 600_000, owner })).lease;

const hasWaiter = (name: string) =>
  until(`a waiter of ${name}`, async () => {
    return (await hf.call("lock.inspect", { name })).waiterCount > 0;
  });

async function waitFor(name: string, lease: string): Promise<void> {
  // The request fails when the client closes.
  hf.call("lock.acquire", { name, lease, waitMs: -1 }).catch(() => {});
  await hasWaiter(name);
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  node = await cluster.leader();
  hf = connect(cluster.endpoints, { owner: "web1" });
  page = await browser.tab();
});
afterAll(async () => {
  await hf?.close();
  await browser?.close();
  await cluster?.close();
});

test("a previous leader shows its error", async () => {
  const term = hf.election("relay").runWhileLeading("web1", () => {
    throw new Error("no <b>login");
  });
  await expect(term).rejects.toThrow("login");
  await open("?lock=relay");
  await shows(".tenures .bad", "failed (no <b>login)");
});

test("an item shows its whole value, attempts and last error, and can be deleted", async () => {
  const queue = hf.queue("mails");
  const { id } = await queue.push({ body: "x".repeat(30_000), end: "<b>" }, { group: "c12" });
  await queue.push("second", { group: "c12" });
  await open("?queue=mails");
  await shows(".lead", "(1 ready, 1 waiting in group)");
  await page.until(
    "the second item",
    `[...document.querySelectorAll("td")].some(td => td.textContent.startsWith("waiting in group"))`,
  );
  expect(await page.evaluate(text("main"))).not.toMatch(/blocked/i);
  await click(`a[title="Show item ${id}"]`);
  await shows(".value", "30,023 bytes. Only the beginning is shown.");
  await press("Show all");
  await shows(".value pre", '\n  "end": "<b>"\n}');
  const [item] = await queue.claim();
  await shows(".facts", "Workerweb1");
  await item?.nack({ outcome: "dead", error: "card <i>expired" });
  await shows("pre.bad", "card <i>expired");
  await shows(".facts", "Attempts1 (the queue allows");
  await open(await page.evaluate<string>("location.search"));
  await press("Delete…");
  await press("Unlock", "dialog");
  await type("dialog [name=why]", "a test");
  await type("dialog [name=by]", "ana");
  await press("Delete", "dialog");
  await shows("main", "The queue does not contain this item");
  expect(await queue.inspect()).toMatchObject({ dead: 0, ready: 1 });
  expect(await page.evaluate("violations")).toEqual([]);
});

test("a large binary value is shown as a dump, and downloaded whole", async () => {
  const value = new Uint8Array(1_500_000).fill(0xff);
  await hf.call("queue.push", { name: "images", value });
  const [item] = (await hf.call("queue.items", { name: "images" })).items;
  await open(`?queue=images&item=${item?.id}`);
  await shows(".value", "1,500,000 bytes of binary data. Only the beginning is shown.");
  await shows(".dump", "0ff0  ff ff");
  // The test keeps the file instead of letting the browser save it.
  await page.evaluate('void (URL.createObjectURL = blob => ((globalThis.saved = blob), "#"))');
  await page.evaluate("void (HTMLAnchorElement.prototype.click = () => {})");
  await press("Download");
  expect(await page.evaluate("saved.size")).toBe(value.length);
});

test("a partition set is one row of the locks, and its keys are shown on request", async () => {
  const lease = await leaseOf("worker");
  const names = Array.from({ length: 120 }, (_, at) => `feeds/${at}`);
  await Promise.all(names.map(name => hf.call("lock.acquire", { name, lease })));
  await hf.call("partition.join", { name: "feeds", count: names.length, lease });
  await hf.call("kv.put", { key: "settings", value: "dark" });
  await open("?list=locks");
  await shows("table", "120 locks of a partition set");
  expect(await page.evaluate('document.querySelectorAll("tbody tr").length')).toBe(1);
  await click("td a");
  await shows(".owners", "Owns 0-119");
  await open("?list=keys");
  await shows("main", "120 lock keys are hidden");
  await press("show");
  await shows("table", "settingsdark");
  await click("main [type=checkbox]");
  await shows("table", "feeds/0/");
  await follow("Next");
  await shows("table", "settings");
  await follow("First");
  await shows("table", "feeds/0/");
  await type("main [type=search]", "sett");
  await shows("tbody tr", "settings");
});

test("the chain of waits follows locks, but not an election", async () => {
  const [leader, other] = [await leaseOf("web2"), await leaseOf("web3")];
  await hf.call("election.campaign", { name: "scheduler", lease: leader, value: "a" });
  await hf.lock("deploy").acquire();
  hf.election("scheduler")
    .campaign("b")
    .catch(() => {});
  await hasWaiter("scheduler");
  await hf.call("lock.acquire", { name: "build", lease: other });
  await waitFor("deploy", other);
  await waitFor("build", leader);
  await open("?lock=build");
  await shows(".chain", "build is held by web3, which waits for deploy");
  expect(await page.evaluate(text(".chain"))).not.toContain("scheduler");
});

test("the search finds a key, whose view shows its value, the leases and the order", async () => {
  const [name, value] = ["<b>line", "<u>text"];
  const lease = await leaseOf("<i>web4");
  await hf.call("kv.put", { key: name, value, lease });
  await hf.call("kv.txn", { success: [{ append: { prefix: name, value, ttlMs: 600_000 } }] });
  await open("");
  await type(".find input", name);
  await shows("#found", `${name}key`);
  await hit("Enter");
  await shows(".facts", `${lease} of <i>web4`);
  await shows("main", "1 sequenced key");
  const shown = await page.evaluate<string>(text("main"));
  expect(shown).toMatch(/1 <b>line\/\d{20}\w+ \d+ min/);
  expect(shown).toContain("holdfast lock does not wait for this key.");
  expect(shown).toContain(value);
});
