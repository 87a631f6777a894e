/** The manual in a browser. */
import { connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let url: string;
let browser: Chromium;
let page: Page;

const { shows } = userOf(() => page);

const open = (path: string): Promise<void> =>
  page.go(
    `${url}/${path}`,
    `location.href === "${url}/${path}" && document.readyState === "complete"`,
  );

const isVisible = (selector: string): Promise<boolean> =>
  page.evaluate(`document.querySelector("${selector}").checkVisibility()`);

async function press(key: string): Promise<void> {
  await page.send("Input.dispatchKeyEvent", { type: "keyDown", key });
  await page.send("Input.dispatchKeyEvent", { type: "keyUp", key });
}

async function search(query: string): Promise<void> {
  await open("docs/guides/queues.html");
  await press("/");
  await page.send("Input.insertText", { text: query });
  await shows(".results > p", "result");
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  url = (await cluster.leader()).url;
  page = await browser.tab();
});
afterAll(async () => {
  await browser?.close();
  await cluster?.close();
});

test("a finding in the web UI links to its explanation", async () => {
  const hf = connect(cluster.endpoints);
  await hf.call("queue.configure", { name: "mail", paused: true }).finally(() => hf.close());
  await open("ui");
  await shows(".problem", "queue-paused");
  const linkOf = (selector: string): Promise<string> =>
    page.evaluate(`document.querySelector("${selector}").getAttribute("href")`);
  expect(await linkOf("nav a:last-child")).toBe("docs/");
  await open(await linkOf(".finding a[target]"));
  await shows("tr:has(:target)", "A queue is paused.");
});

test.each([
  ["member-away", "reference/findings.html#member-away"],
  ["--data-dir", "reference/configuration.html#data-dir"],
  ["missing bakcups", "reference/findings.html#missing-backups"],
  ["holdfast_has_leader", "reference/metrics.html#holdfast_has_leader"],
  ["how do I replace a dead member", "operating/members.html#replace-a-member"],
])("a search for %s opens %s, within the policy", async (query, link) => {
  await search(query);
  expect(await page.evaluate("violations")).toEqual([]);
  expect(await page.evaluate('document.querySelector(".results a").href')).toBe(
    `${url}/docs/${link}`,
  );
  await press("Enter");
  await page.until("the result", `location.href === "${url}/docs/${link}"`);
});

test("Enter opens the first result even if the search is still loading", async () => {
  await open("docs/guides/queues.html");
  await page.evaluate(`{
    const input = document.querySelector(".search input");
    input.value = "member-away";
    input.focus();
    input.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
  }`);
  await page.until("the result", 'location.hash === "#member-away"');
});

test("a phone shows the chapters on request, and no page is too wide", async () => {
  const phone = { width: 390, height: 800, deviceScaleFactor: 1, mobile: false };
  await page.send("Emulation.setDeviceMetricsOverride", phone);
  for (const path of ["reference/configuration.html", "performance.html", "overview.html"]) {
    await open(`docs/${path}`);
    expect(await page.evaluate("document.body.scrollWidth"), path).toBeLessThanOrEqual(390);
  }
  expect(await isVisible(".chapters")).toBe(false);
  await page.evaluate('document.querySelector(".menu").click()');
  expect(await isVisible(".chapters")).toBe(true);
});
