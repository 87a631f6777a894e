/** The web UI in a real browser, against a cluster of three nodes. */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { until } from "../e2e/harness/until.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

let cluster: Cluster;
let browser: Chromium;
let holder: Client;
let page: Page;

const STORED_TOKEN = 'sessionStorage.getItem("holdfast-token")';
const { hit, press, shows, text, type } = userOf(() => page);

const closed = (): Promise<unknown> =>
  page.until("the dialog to close", 'document.querySelector("dialog") === null');

async function open(query: string, node?: Node): Promise<void> {
  const { url } = node ?? (await cluster.leader());
  await page.go(`${url}/ui${query}`, `document.querySelector("main, form") !== null`);
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(3), Chromium.start()]);
  holder = connect(cluster.endpoints, { owner: "import@db1", ttlMs: 5_000 });
  page = await browser.tab();
});
afterAll(async () => {
  await holder?.close();
  await browser?.close();
  await cluster?.close();
});

test("a search leads to the page of a lock, which the back button leaves", async () => {
  const name = "jobs/דוח <b>&amp;";
  await holder.lock(name).acquire();
  await open("");
  await shows(".state", "All 3 members are healthy");
  await type("[role=combobox]", "דוח");
  await shows("[role=option]", name);
  await hit("Enter");
  await shows(".holder", "import@db1");
  expect(await page.evaluate(text("h1"))).toBe(name);
  const url = new URL(await page.evaluate<string>("location.href"));
  expect(url.searchParams.get("lock")).toBe(name);
  await page.evaluate("history.back()");
  await shows("[aria-current]", "Overview");
  // Enter also works before the matches have arrived.
  await type("[role=combobox]", "jobs/דוח");
  await hit("Enter");
  await shows("h1", name);
  await type("[role=combobox]", "@DB1");
  await shows("[role=option]", "import@db1");
  await hit("Enter");
  await shows("h1", "Clients");
  await shows("table", name);
  expect(await page.evaluate("violations")).toEqual([]);
});

test("a partition set shows its owners, a move and a partition without an owner", async () => {
  const name = "feeds";
  const leases: string[] = [];
  for (const owner of ["web1", "web2"]) {
    const { lease } = await holder.call("lease.grant", { ttlMs: 600_000, owner });
    await holder.call("lock.acquire", { name: `${name}/${leases.length}`, lease });
    leases.push(lease);
  }
  await holder.call("partition.join", { name, count: 3, lease: leases[0] ?? "" });
  await open("?list=sets");
  await shows("table", name);
  await page.evaluate('document.querySelector("td a").click()');
  await shows(".owners", "Owns 0; waits for 1-2");
  await shows(".cells .moving", "1");
  await shows(".cells .unowned", "2");
  const colors =
    '[...document.querySelectorAll(".cells a")].map(a => getComputedStyle(a).backgroundColor)';
  expect(new Set(await page.evaluate<string[]>(colors)).size).toBe(3);
  await type("main [type=search]", "WEB2");
  await shows(".cells .dim", "0");
  await page.evaluate('document.querySelector(".cells .moving").click()');
  await shows(".holder", "web2");
  expect(await page.evaluate("violations")).toEqual([]);
  for (const lease of leases) await holder.call("lease.revoke", { lease });
  await holder.call("partition.forget", { name });
});

test("the actions in the view of a group leave the other groups unchanged", async () => {
  const queue = holder.queue("events");
  await queue.configure({ blockOnDead: true });
  await queue.pushAll(["other", "a&b", "a&b"].map(group => ({ value: 0, group })));
  for (const item of await queue.claim({ limit: 2 })) await item.nack({ outcome: "dead" });
  await open("");
  await shows("[data-label='Waiting in group']", "1");
  await shows("main", "2 blocked groups");
  expect(await page.evaluate(text("[data-label=Ready]"))).toBe("0");
  await open("?queue=events&tab=workers");
  await shows("main", "Workers in the last 15 minutes");
  await open("?queue=events&tab=groups");
  await type("[aria-label='Open a group by name']", "a&b");
  await hit("Enter");
  await shows("h1", "a&b");
  await open(await page.evaluate<string>("location.search"));
  await press("Retry all…");
  await press("Unlock", "dialog");
  await press("Retry", "dialog");
  await shows("table", "ready");
  await closed();
  await press("Delete the group's items…");
  await type("dialog [name=why]", "a test");
  await type("dialog [name=by]", "ana");
  await press("Delete", "dialog");
  await shows("main", "The group has no backlog");
  expect((await queue.groups()).groups).toMatchObject([{ group: "other", dead: 1 }]);
  await queue.purge("all");
});

test("a break says what will happen, wants a reason, and hands the lock on", async () => {
  const held = await holder.lock("jobs/import").acquire();
  const next = connect(cluster.endpoints, { owner: "import@db2" });
  const granted = next.lock("jobs/import").acquire();
  await open("?lock=jobs/import");
  await shows("main", "1 request waiting");
  await press("Break…");
  await press("Unlock", "dialog");
  await shows("dialog", "The lock then passes to import@db2.");
  await page.until("the focus in the form", 'document.activeElement.matches("dialog input")');
  await press("Break the lock", "dialog");
  expect(await page.evaluate('document.querySelector("dialog [name=why]").validity.valid')).toBe(
    false,
  );
  await type("[name=by]", "ana");
  await type("[name=why]", "db1 is gone");
  await page.evaluate('document.querySelector("[name=field-force]").click()');
  await press("Break the lock", "dialog");
  expect((await granted).token).toBeGreaterThan(held.token);
  await shows(".holder", "import@db2");
  await shows(".tenures", "had its lock broken by ana (db1 is gone)");
  await page.until("the focus in the view", 'document.activeElement.closest("main") !== null');
  await next.close();
});

test("a job shows its schedule and attempts in its own zone, and can be run and paused", async () => {
  const job = "yearly-report";
  await holder.call("job.define", { job, cron: "0 3 1 1 *", tz: "Asia/Tokyo" });
  await open("?list=jobs");
  await shows("table", "-01-01 03:00 ");
  await open(`?job=${job}`);
  await shows(".facts", "0 3 1 1 * in Asia/Tokyo");
  await press("Run now…");
  await press("Unlock", "dialog");
  await press("Run", "dialog");
  const { key } = await holder.call("job.claim", { job, ttlMs: 60_000, waitMs: -1, owner: "web1" });
  await holder.call("slot.finish", { key, outcome: "failed", note: "disk full" });
  await shows("table", "web1: failed after");
  await shows("td", "manual run");
  await press("Pause…");
  await type("[name=by]", "ana");
  await type("[name=why]", "repair");
  await type("[name=field-for]", "2");
  await press("Pause", "dialog");
  await shows("[role=alert]", "must have a unit");
  await type("[name=field-for]", "2h");
  await press("Pause", "dialog");
  await shows(".facts", "Paused by ana");
  await shows(".facts", "paused until");
  const { atMs = 0, untilMs = 0 } = (await holder.call("job.get", { job })).paused ?? {};
  expect(untilMs - atMs).toBe(7_200_000);
  expect(await page.evaluate("violations")).toEqual([]);
});

test("on a phone, a failed run shows its output as text, and can be repeated and stopped", async () => {
  const job = "jobs/bash-4f8aeb51";
  const claim = () => holder.call("job.claim", { job, ttlMs: 60_000, waitMs: -1, owner: "web1" });
  await holder.call("job.define", { job, cron: "0 3 1 1 *" });
  await holder.call("job.describe", { job, description: "artisan invoices:send" });
  const { slot } = await holder.call("job.run", { job });
  const { key } = await claim();
  const output = `<img src=x onerror=alert(1)>\n${"x".repeat(300)}`;
  await holder.call("job.attach", { key, command: "php artisan", output });
  await holder.call("slot.finish", { key, outcome: "failed", note: "disk full" });
  const phone = { width: 390, height: 800, deviceScaleFactor: 1, mobile: false };
  await page.send("Emulation.setDeviceMetricsOverride", phone);
  onTestFinished(async () => void (await page.send("Emulation.clearDeviceMetricsOverride")));
  await open("?list=jobs&search=jobs/");
  await shows("table", "artisan invoices:send");
  // A search uses the node's last survey, which may be older than the job.
  const find = `fetch("v1/diagnosis/find?text=invoices").then(response => response.text())`;
  await page.until("the next survey", `${find}.then(found => found.includes("artisan"))`);
  await type("[role=combobox]", "invoices");
  await shows("[role=option]", "artisan invoices:send");
  await hit("Enter");
  await shows(".head", "artisan invoices:send");
  await shows(".head", "Forget…");
  await shows(".finding", "disk full");
  expect(await page.evaluate(text(".finding strong"))).not.toContain("disk full");
  await shows(".finding .buttons", "Run again…");
  await shows("table", "Output");
  expect(await page.evaluate('document.querySelector("h1").clientWidth')).toBeGreaterThan(300);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBeLessThanOrEqual(390);

  // The output needs no unlocking, and the keyboard returns to its button.
  expect(await page.evaluate(text("body"))).not.toContain("onerror");
  await page.evaluate('document.querySelector("table button").focus()');
  await hit("Enter");
  await shows("dialog", output);
  await hit("Escape");
  await page.until("the focus on the button", 'document.activeElement.matches("table button")');

  await press("Run again…", "table");
  await press("Unlock", "dialog");
  await press("Run again", "dialog");
  await closed();
  const again = await claim();
  expect(again).toMatchObject({ slot, attempt: 2 });
  await shows("table", "web1: running");
  await press("Stop…", "table");
  await type("[name=by]", "ana");
  await type("[name=why]", "wrong data");
  await press("Stop the run", "dialog");
  await shows("table", "asked by ana: wrong data");
  await holder.call("slot.finish", { key: again.key, outcome: "failed" });
  await shows("table", "web1: stopped");
  expect(await page.evaluate("violations")).toEqual([]);
});

test("the overview counts the problems, and opens the line of a problem on demand", async () => {
  const job = "overview";
  await holder.call("job.define", { job, cron: "0 3 1 1 *" });
  await holder.call("job.run", { job });
  const { key } = await holder.call("job.claim", { job, ttlMs: 60_000, waitMs: -1 });
  await holder.call("slot.finish", { key, outcome: "failed", note: "no route ".repeat(40) });
  await open("");
  await shows("main", "no route");
  await shows(".severities", "warning");
  const line = `[...document.querySelectorAll(".problem")].find(one => /no route/.test(one.textContent))`;
  expect(await page.evaluate(`${line}.offsetHeight`)).toBeLessThan(45);
  await page.evaluate(`${line}.querySelector("summary").focus()`);
  await hit("Enter");
  await shows(".problem[open] .buttons", "Run again…");
  expect(await page.evaluate(text(".problem[open]"))).not.toMatch(/holdfast job|Fix the cause/);
});

test("a backfill lists the missed times before it requests them, and can be cancelled", async () => {
  const job = "every-second";
  const pending = async () => (await holder.call("job.get", { job })).requests?.pending ?? 0;
  const missed = async () => (await holder.call("job.preview", { job, fromMs: 0 })).times.length;
  await holder.call("job.define", { job, everyMs: 1_000, tz: "America/New_York" });
  await open(`?job=${job}`);
  await until("two missed times", async () => (await missed()) >= 2);
  await holder.call("job.pause", { job });
  const count = await missed();
  await shows(".facts", "Paused");
  await shows("table", "paused");
  await press("Backfill…", "table");
  await press("Unlock", "dialog");
  await press("List the times", "dialog");
  await shows("dialog .items", "missed");
  await shows("dialog", `today's work ${count} more times`);
  expect(await pending()).toBe(0);
  await press(`Request ${count} runs`, "dialog");
  await closed();
  expect(await pending()).toBe(count);
  await shows(".requests", `${count} requested times are waiting`);
  await press("Cancel requests…");
  await page.until("the count", `/This affects [1-9]\\d* request/.test(${text("dialog")})`);
  await press("Cancel the requests", "dialog");
  await closed();
  expect(await pending()).toBe(0);
});

test("a job names the workers that declared another definition", async () => {
  const job = "canary";
  await holder.call("job.define", { job, cron: "0 3 1 1 *" });
  const { lease } = await holder.call("lease.grant", { ttlMs: 60_000 });
  await holder.call("job.report", { job, lease, cron: "0 4 1 1 *", retries: 2 });
  await expect(
    holder.call("job.claim", { job, lease, waitMs: 1, owner: "web3" }),
  ).rejects.toThrow();
  await open(`?job=${job}`);
  await shows(".facts", "web3 declared 0 4 1 1 * in UTC, retries: 2 instead.");
});

test("a finding can be muted, and delayed items can be deleted in bulk", async () => {
  const name = "mail";
  const items = [0, 3_600_000, 3_600_000].map(delayMs => ({ value: "x", delayMs }));
  await holder.call("queue.push", { name, items });
  await holder.call("queue.configure", { name, paused: true });
  await open("?queue=mail&tab=delayed");
  await press("Mute…");
  await press("Unlock", "dialog");
  await type("[name=by]", "ana");
  await type("[name=why]", "migration");
  await press("Mute", "dialog");
  await shows(".finding.notice", "Muted by ana");
  // The finding can be updated before the response arrives and closes the dialog.
  await closed();
  await press("Delete all…");
  await shows("dialog", "Delete 2 delayed items");
  await type("[name=why]", "obsolete");
  await press("Delete", "dialog");
  await shows("body", "Deleted 2 items.");
  expect(await holder.call("queue.inspect", { name })).toMatchObject({ ready: 1, delayed: 0 });
});

test("the last page of a list leads back to the full one before it", async () => {
  const names = Array.from({ length: 52 }, (_, at) => `many/${at}`);
  const locks = await Promise.all(names.map(name => holder.lock(name).acquire()));
  await open("?list=locks&search=many/&skip=50");
  await shows(".pager", "51 to 52 of 52");
  expect(await page.evaluate('document.querySelector(".pager a").search')).not.toContain("skip");
  await Promise.all(locks.map(lock => lock.release()));
  await shows(".pager", "None of 0");
});

test("the web UI fails over when the node that served it dies", async () => {
  const dying = await cluster.follower();
  await open("?list=locks", dying);
  await shows(".state", "All 3 members are healthy");
  await dying.kill();
  await shows(".state", "2 of 3 members healthy");
  const late = await holder.lock("jobs/late").acquire();
  await shows("table", "jobs/late");
  await late.release();
  await page.evaluate('document.querySelector("a[href*=members]").click()');
  await shows("table", "unreachable");
});

test("with access control it requires a login and offers only permitted actions", async () => {
  const node = await cluster.leader();
  await holder.lock("jobs/night").acquire();
  await holder.lock("secret").acquire();
  const push = async (name: string, value: string) =>
    (await holder.queue(name).push(value, { delayMs: 600_000 })).id;
  const [readable, hidden] = [await push("jobs/mails", "for ada"), await push("secret", "x")];
  const users = ["root", "ada"];
  // Hashing a password takes several seconds on a busy machine.
  for (const user of users)
    await holder.call("user.add", { user, password: user }, { timeoutMs: 60_000 });
  await holder.call("user.grant", { user: "root", role: "root" });
  await holder.call("role.add", { role: "viewer" });
  await holder.call("role.grant", { role: "viewer", verbs: ["read"], prefix: "jobs/" });
  await holder.call("user.grant", { user: "ada", role: "viewer" });
  const root = connect(cluster.endpoints, { user: "root", password: "root" });
  // The previous test has killed a member.
  await root.call("auth.configure", { mode: "on", force: true }, { timeoutMs: 60_000 });
  const { token } = await root.call("token.create", { user: "ada" });
  await root.close();
  await open("?lock=jobs/night", node);
  await type("[name=user]", "ada");
  await type("[name=password]", "ada");
  await press("Log in");
  await shows(".user", "ada");
  await shows(".holder", "import@db1");
  expect(await page.evaluate('document.querySelector(".holder button")')).toBe(null);
  await open("?job=jobs/bash-4f8aeb51", node);
  await shows("table", "Output");
  expect(await page.evaluate(text("main"))).not.toMatch(/(again|Backfill|Pause|Stop)…/);
  await open(`?queue=jobs/mails&item=${readable}`, node);
  await shows(".value", "for ada");
  expect(await page.evaluate(text("main"))).not.toMatch(/(Retry|Delete)…/);
  await open(`?queue=secret&item=${hidden}`, node);
  await shows("main", "You do not have permission");
  await open("?list=locks", node);
  await shows("table", "jobs/night");
  expect(await page.evaluate(text("main"))).not.toContain("secret");
  const session = await page.evaluate<string>(STORED_TOKEN);
  const statusWith = async (bearer: string): Promise<number> => {
    const headers = { authorization: `Bearer ${bearer}` };
    const request = { method: "POST", headers, body: '{"name":"jobs/night"}' };
    return (await fetch(`${node.url}/v1/lock/inspect`, request)).status;
  };
  expect(await statusWith(session)).toBe(200);
  // The node rejects the first revocation, whose operation is misspelt on its way.
  await page.evaluate(`{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (frame) {
      const at = window.hasFailed ? -1 : String.fromCharCode(...frame).indexOf("auth.logout");
      window.hasFailed ||= at >= 0;
      send.call(this, at < 0 ? frame : frame.with(at, 0x78));
    };
  };
  undefined`);
  await press("Log out");
  await until("the session is revoked", async () => (await statusWith(session)) === 401);
  expect(await page.evaluate("window.hasFailed")).toBe(true);
  await press("Use a token");
  await type("[name=token]", token);
  await press("Log in");
  await shows(".state", "members");
  expect(await page.evaluate(STORED_TOKEN)).toBe(token);
});
