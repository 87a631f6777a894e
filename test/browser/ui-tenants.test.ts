/** The tenants of a queue in the web UI. */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let node: Node;
let browser: Chromium;
let hf: Client;
let page: Page;
let lease: string;

const { hit, press, shows, text, type } = userOf(() => page);
const FIND = "[aria-label='Find a tenant by prefix']";

/** Records the frames that the page sends in `sent`. The test can assign `onSend`. */
const RECORDER = `{
  const { send } = WebSocket.prototype;
  globalThis.sent = [];
  WebSocket.prototype.send = function (data) {
    const frame = typeof data === "string" ? data : new TextDecoder().decode(data);
    sent.push(frame);
    globalThis.onSend?.(frame);
    send.call(this, data);
  };
}`;

const open = (query: string): Promise<void> =>
  page.go(`${node.url}/ui${query}`, `document.querySelector("main, .login") !== null`);

const hides = (selector: string, part: string) =>
  page.until(`no "${part}"`, `!${text(selector)}.includes(${JSON.stringify(part)})`);

const rows = (): Promise<string[][]> =>
  page.evaluate(`[...document.querySelectorAll(".tenants tbody tr")]
    .map(row => [...row.cells].map(cell => cell.textContent))`);
const names = async () => (await rows()).map(([name]) => name);

const turnOn = (name: string, limits = {}) =>
  hf.call("queue.configuretenants", { name, label: "customer", ...limits });

const push = (name: string, customer: string, count = 1) =>
  Promise.all(
    Array.from({ length: count }, () => hf.queue(name).push("item", { labels: { customer } })),
  );

const claim = (name: string, limit: number) => hf.call("queue.claim", { name, lease, limit });

async function killAll(name: string): Promise<void> {
  for (const item of await hf.queue(name).claim({ limit: 100 }))
    await item.nack({ outcome: "dead", error: "gone" });
}

const tenantOf = async (name: string, tenant: string) =>
  (await hf.call("queue.tenants", { name, tenant })).tenants[0];

/** Opens the first dialog since the page was loaded. */
async function unlock(label: string): Promise<void> {
  await press(label);
  await press("Unlock", "dialog");
}

async function confirm(verb: string, why: string): Promise<void> {
  await type("dialog [name=by]", "ana");
  await type("dialog [name=why]", why);
  await press(verb, "dialog");
}

async function save(fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, value] of Object.entries(fields))
    await type(`dialog [name=field-${name}]`, value);
  await press("Save", "dialog");
  await page.until("the dialog to close", `document.querySelector("dialog") === null`);
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  node = await cluster.leader();
  hf = connect(cluster.endpoints, { owner: "web1" });
  ({ lease } = await hf.call("lease.grant", { ttlMs: 600_000 }));
  page = await browser.tab();
  await page.send("Page.addScriptToEvaluateOnNewDocument", { source: RECORDER });
});
afterAll(async () => {
  await hf?.close();
  await browser?.close();
  await cluster?.close();
});

test("a queue without tenants neither mentions nor requests them", async () => {
  await push("plain", "acme");
  await open("?queue=plain");
  await shows("main", "customer=acme");
  expect(await page.evaluate(text("main"))).not.toMatch(/tenant|claimed now|priorit|expire/i);
  const sent = await page.evaluate<string>("sent.join()");
  expect(sent).toContain("queue.items");
  expect(sent).not.toContain("tenant");
  await open("?queue=plain&tenant=acme");
  await shows("main", "The queue has no tenants.");
});

test("a queue shows its priorities, its expiry and the keys of its items", async () => {
  const name = "exports";
  await turnOn(name);
  await hf.call("queue.configure", { name, priorityLabel: "level", keepDeadMs: 600_000 });
  await push(name, "acme", 2);
  const labels = { customer: "acme", level: "high" };
  const { id } = await hf
    .queue(name)
    .push("report", { labels, dedupeKey: "doc-7", dedupeMode: "replace" });
  await open(`?queue=${name}`);
  for (const part of ["expire after 10 min", "key doc-7", "high priority"])
    await shows("main", part);
  await open(`?queue=${name}&tab=priorities`);
  await shows("main", "Label: level");
  await open(`?queue=${name}&item=${id}`);
  for (const part of ["Priority", "doc-7"]) await shows(".facts", part);
});

test("the table shows the longest wait first, and what holds each tenant back", async () => {
  const name = "hooks";
  await turnOn(name, { maxClaimed: 2 });
  const limit = (tenant: string, limits: object) =>
    hf.call("queue.limittenant", { name, tenant, ...limits });
  await limit("slow", { rateLimit: 1, rateWindowMs: 3_600_000, maxClaimed: 0 });
  await limit("down", { paused: true, by: "ana", why: "<i>outage", maxItems: 1 });
  await push(name, "slow", 6);
  await push(name, "busy", 5);
  await push(name, "down");
  await claim(name, 10);
  await push(name, "Items without a tenant");
  await hf.queue(name).push("unlabelled");
  await open("?queue=hooks&tab=tenants");
  await shows(".tenants", "Unlabelled");
  await shows("main", "The label customer names the tenant. Default limits: 2 in progress.");
  await shows("main", "allow 2 items to be claimed now");
  const wait = expect.stringMatching(/^\d+ s$/);
  const [slow, busy, down, namesake, shared] = await rows();
  expect(slow?.[1]).toMatch(/^rate limit, \d+ min left$/);
  expect(slow?.[8]).toBe("no concurrency limit (exception)1 per 60 min (exception)");
  expect(busy).toEqual([
    "busy",
    "concurrency limit",
    "",
    "5",
    "0",
    "2",
    "0",
    wait,
    "2 in progress",
  ]);
  expect(down?.[1]).toMatch(/^paused\d+ s ago by ana: <i>outagefull, rejects pushes$/);
  expect(namesake?.slice(0, 5)).toEqual(["Items without a tenant", "", "", "1", "1"]);
  expect(shared?.slice(1)).toEqual(["1", "1", "0", "0", wait, "none"]);
  expect(await page.evaluate('document.querySelector(".shared a")')).toBe(null);
  await shows(".brief", "Read about tenant-paused");
  await shows(".brief", "Read about tenant-full");
  expect(await page.evaluate("violations")).toEqual([]);
  await open("?list=queues");
  await shows("table", "hooks 4 tenants");
  await shows("table", "11 (2 claimable)");
});

test("the table shows how a tenant's last claims ended", async () => {
  await turnOn("ends");
  await push("ends", "acme", 2);
  const [good, bad] = await hf.queue("ends").claim({ limit: 2 });
  await good?.ack();
  await bad?.nack({ error: "<b>HTTP 503" });
  await open("?queue=ends&tab=tenants");
  await shows(".tenants", "1 failed");
  expect((await rows())[0]?.[2]).toBe("1 succeeded1 failed: <b>HTTP 503");
});

test("a tenant is found by the beginning of its name, or opened without items", async () => {
  await turnOn("many");
  await Promise.all(Array.from({ length: 300 }, (_, at) => push("many", `t${at}`)));
  await open("?queue=many&tab=tenants");
  await shows(".pager", "10 of 300 tenants");
  await press("Show more");
  await shows(".pager", "200 of 300 tenants");
  await type(FIND, "t29");
  await hides("main", "of 300 tenants");
  expect(await names()).toEqual(["t29", ...Array.from({ length: 10 }, (_, at) => `t29${at}`)]);
  await type(FIND, "new");
  await shows("main", "No matching tenants.");
  await hit("Enter");
  await shows("h1", "new");
  await unlock("Limits…");
  await save({ maxItems: "5" });
  expect((await tenantOf("many", "new"))?.exception).toEqual({ maxItems: 5 });
});

test("the defaults and a tenant's limits can be changed and cleared", async () => {
  const name = "limits";
  await turnOn(name, { maxClaimed: 2, maxItems: 50 });
  await open("?queue=limits&tab=tenants");
  await unlock("Default limits…");
  await save({ maxItems: "", rateLimit: "10", window: "1.5" });
  await shows("main", "Default limits: 2 in progress, 10 per 1.5 s.");
  await open("?queue=limits&tenant=acme");
  await unlock("Limits…");
  await save({ maxClaimed: "0", rateLimit: "3" });
  await shows(".tenants", "3 per 1.5 s (exception)");
  await press("Limits…");
  await save({ rateLimit: "" });
  await shows(".tenants", "10 per 1.5 s");
  expect((await tenantOf(name, "acme"))?.exception).toEqual({ maxClaimed: 0 });
  await press("Limits…");
  await type("dialog [name=field-maxClaimed]", "1000001");
  await press("Save", "dialog");
  expect(await page.evaluate('document.querySelector("dialog input:invalid").name')).toBe(
    "field-maxClaimed",
  );
  await press("Cancel", "dialog");
  await press("Clear limits…");
  await press("Clear", "dialog");
  await hides(".tenants", "exception");
  expect((await tenantOf(name, "acme"))?.exception).toBeUndefined();
});

test.each(["<img src=x>/a%2F#b&item=1+ü😀", "--all", " ../ "])(
  "the tenant %j stays text in pages and addresses, and can be paused and resumed",
  async tenant => {
    const name = `names-${Buffer.from(tenant).toString("hex")}`;
    await turnOn(name);
    await push(name, tenant);
    await open(`?queue=${name}&tab=tenants`);
    await shows(".tenants", tenant);
    await open(await page.evaluate<string>('document.querySelector(".tenants a").search'));
    await shows("main", `customer=${tenant}`);
    expect(await page.evaluate(text("h1"))).toBe(tenant);
    await unlock("Pause…");
    await confirm("Pause", "unpaid");
    await shows(".tenants", "by ana: unpaid");
    await shows("main", "--resume");
    await press("Resume…");
    await press("Resume", "dialog");
    await hides(".tenants", "paused");
    expect(await tenantOf(name, tenant)).toMatchObject({ claimable: 1 });
    expect(await page.evaluate('document.querySelector("main img")')).toBe(null);
  },
);

test("a retry includes dead items from before tenants were on, and no other tenant's", async () => {
  const name = "retries";
  await push(name, "acme", 2);
  await turnOn(name);
  await Promise.all([push(name, "acme"), push(name, "other")]);
  await killAll(name);
  await open("?queue=retries&tenant=acme");
  await unlock("Retry all…");
  await shows("dialog", "Retry all dead items of tenant acme");
  await shows("dialog", "This affects 3 items.");
  await press("Retry", "dialog");
  await shows(".toast", "Requeued 3 items.");
  expect(await hf.queue(name).inspect()).toMatchObject({ ready: 3, dead: 1 });
});

test("a returned item holds its tenant back until the item is retried", async () => {
  const name = "returns";
  await turnOn(name, { returnDelaysTenant: true });
  await push(name, "acme", 2);
  const [item] = await hf.queue(name).claim({ limit: 1 });
  await item?.nack({ outcome: "return", delayMs: 3_600_000 });
  await open("?queue=returns&tenant=acme");
  await shows(".tenants", "a returned item, 59 min left");
  await unlock("Retry all…");
  await shows("dialog", "among 1 item,");
  await page.evaluate('document.querySelector("dialog [type=checkbox]").click()');
  await press("Retry", "dialog");
  await hides(".tenants", "a returned item");
  expect(await tenantOf(name, "acme")).toMatchObject({ claimable: 2 });
});

test("a deletion covers all pages and states, and reports items that arrive later", async () => {
  const name = "removal";
  await push(name, "acme", 3);
  await turnOn(name);
  await Promise.all([push(name, "acme", 1_100), push(name, "other")]);
  await claim(name, 5);
  await open("?queue=removal&tenant=acme");
  await unlock("Delete the tenant's items…");
  await shows("dialog", "This affects at least 1,100 items.");
  // A producer pushes one item after the listing, just before the first deletion.
  const body = JSON.stringify({ name, value: "late", labels: { customer: "acme" } });
  await page.evaluate(`void (globalThis.onSend = frame => {
    if (!frame.includes("queue.purge")) return;
    globalThis.onSend = null;
    const request = new XMLHttpRequest();
    request.open("POST", "v1/queue/push", false);
    request.setRequestHeader("content-type", "application/json");
    request.send(${JSON.stringify(body)});
  })`);
  await confirm("Delete", "left");
  await shows("dialog [role=alert]", "Deleted 1,103 items, but new items have arrived.");
  await press("Delete", "dialog");
  await shows(".toast", "Deleted 1 item.");
  const { items } = await hf.call("queue.items", { name });
  expect(items.map(({ labels }) => labels)).toEqual([{ customer: "other" }]);
});

test("tenants that were turned off are shown until their items are gone", async () => {
  const name = "drain";
  await turnOn(name);
  await push(name, "acme", 1_000);
  await hf.call("queue.configuretenants", { name, off: true });
  await push(name, "acme", 2);
  await open("?queue=drain&tab=tenants");
  await shows(".tenants", "acme");
  await shows("main", "Tenants are turned off.");
  expect(await page.evaluate(text("main"))).not.toContain("Default limits");
  await open("?queue=drain&tenant=acme");
  await unlock("Delete the tenant's items…");
  expect(await page.evaluate(text("main"))).not.toMatch(/Pause…|Limits…|--pause/);
  await confirm("Delete", "left");
  await shows(".toast", "Deleted 1,002 items.");
  await shows("main", "The queue has no tenants.");
});

test("a user sees only the actions that the permissions allow", async () => {
  await turnOn("team/mail");
  await push("team/mail", "acme");
  for (const user of ["root", "ada"])
    await hf.call("user.add", { user, password: user }, { timeoutMs: 60_000 });
  await hf.call("user.grant", { user: "root", role: "root" });
  await hf.call("role.add", { role: "worker" });
  await hf.call("role.grant", { role: "worker", verbs: ["read", "write"], prefix: "team/" });
  await hf.call("role.grant", { role: "worker", verbs: ["read"], prefix: "hooks/" });
  await hf.call("user.grant", { user: "ada", role: "worker" });
  await using root = connect(cluster.endpoints, { user: "root", password: "root" });
  await root.call("auth.configure", { mode: "on" }, { timeoutMs: 60_000 });
  await open("?queue=team/mail&tenant=acme");
  await type("[name=user]", "ada");
  await type("[name=password]", "ada");
  await press("Log in");
  await shows("main", "Delete the tenant's items…");
  expect(await page.evaluate(text("main"))).not.toMatch(/Pause…|Limits…/);
  for (const query of ["?queue=hooks&tab=tenants", "?queue=hooks&tenant=down"]) {
    await open(query);
    await shows(".user", "ada");
    await shows(".tenants", "outage");
    expect(await page.evaluate(text("main"))).not.toMatch(/(Resume|[Ll]imits|items)…/);
  }
  await open("?queue=many&tenant=t1");
  await shows("main", "You do not have permission");
});
