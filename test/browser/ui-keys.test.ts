/** Keys, locks that are built from keys, and elections in the web UI. */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { until } from "../e2e/harness/until.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

const TTL_MS = 600_000;

let cluster: Cluster;
let node: Node;
let browser: Chromium;
let hf: Client;
let page: Page;

const { follow, hit, press, shows, text, type } = userOf(() => page);

const open = (query: string, path = ""): Promise<void> =>
  page.go(`${node.url}${path}/ui${query}`, 'document.querySelector("main, form") !== null');
const main = (): Promise<string> => page.evaluate(text("main"));
const textsOf = (selector: string): Promise<string[]> =>
  page.evaluate(`[...document.querySelectorAll("${selector}")].map(one => one.textContent)`);

const leaseOf = async (owner: string): Promise<string> =>
  (await hf.call("lease.grant", { ttlMs: TTL_MS, owner })).lease;

/** Resolves when the candidate leads or waits. A waiting campaign fails when the client closes. */
async function campaign(name: string, owner: string, value: string): Promise<string> {
  const lease = await leaseOf(owner);
  hf.call("election.campaign", { name, lease, owner, value, waitMs: -1 }).catch(() => {});
  await until(`the candidate ${owner}`, async () => {
    return (await hf.call("lease.get", { lease })).keyCount === 1;
  });
  return lease;
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(1), Chromium.start()]);
  node = await cluster.leader();
  hf = connect(cluster.endpoints);
  page = await browser.tab();
});
afterAll(async () => {
  await hf?.close();
  await browser?.close();
  await cluster?.close();
});

test("an open value follows a recreated cluster, even at the same revision", async () => {
  const before = await hf.call("kv.put", { key: "/dir/host", value: "old" });
  await open("?key=/dir/host");
  await shows(".value pre", "old");
  await shows(".facts", "none (if a v2 directory above the key has a TTL");
  // The tab must not see the new cluster before the key exists again.
  const front = await browser.tab();
  await front.show();
  await page.until("a hidden tab", "document.hidden");
  await hf.close();
  await node.kill();
  node.empty();
  node.start();
  await cluster.ready();
  hf = connect(cluster.endpoints);
  expect(await hf.call("kv.put", { key: "/dir/host", value: "new" })).toEqual(before);
  await front.close();
  await page.show();
  await shows(".value pre", "new");
  await hf.call("kv.delete", { key: "/dir/host" });
});

test("an open value and its download follow the key, which counts as activity", async () => {
  const key = "config/db/host";
  await hf.call("kv.put", { key, value: "db1" });
  await open("");
  await shows(".keys", key);
  expect(await main()).not.toContain("No activity");
  await follow("All keys");
  await shows("h1", "Keys");
  await press("show");
  await shows(".value", "db1");
  const value = "db2".padEnd(20_000, ".");
  const { revision } = await hf.call("kv.put", { key, value });
  await shows("[data-label=Revision]", String(revision));
  expect(await page.evaluate(text(".value pre"))).toBe(value);
  // The test keeps the file instead of letting the browser save it.
  await page.evaluate('void (URL.createObjectURL = blob => ((globalThis.saved = blob), "#"))');
  await page.evaluate("void (HTMLAnchorElement.prototype.click = () => {})");
  await press("Download");
  expect(await page.evaluate("saved.text()")).toBe(value);
});

test("a CAS lock is in use, names each holder, and says when it is gone", async () => {
  const key = "nightly";
  const take = async (owner: string): Promise<string> => {
    const lease = await leaseOf(owner);
    await hf.call("kv.put", { key, value: `host ${owner}`, lease, prevExist: false });
    return lease;
  };
  const first = await take("web1");
  await open(`?lock=${key}`);
  await shows(".facts", `${first} of web1, expires in`);
  await shows(".value", "host web1");
  expect(await main()).toContain("The key is in use");
  expect(await main()).not.toContain("not held");
  await hf.call("lease.revoke", { lease: first });
  const second = await take("web2");
  await shows(".facts", `${second} of web2`);
  expect(await main()).not.toContain("web1");
  await hf.call("lease.revoke", { lease: second });
  await shows("main", "The key was deleted, or its lease expired.");
  expect(await main()).not.toMatch(/never used|web2/);
});

test("a line of sequenced keys leads to all values, on pages that survive a reload", async () => {
  for (let at = 1; at <= 105; at++)
    await hf.call("kv.append", { prefix: "line", value: `ticket ${at}.`, ttlMs: TTL_MS });
  await open("?lock=line");
  await shows("main", "In use: 105 sequenced keys in line");
  await shows(".pager", "The first 10 are shown.");
  expect(await main()).not.toMatch(/not held|0 requests/);
  await page.evaluate('document.querySelector("td a").click()');
  await shows(".value", "ticket 1.");
  await page.evaluate("history.back()");
  await follow("All keys");
  await follow("Next");
  await open(await page.evaluate<string>("location.search"));
  await press("show");
  await shows(".value", "ticket 101.");
});

test("an election shows the leader's current value and every candidate", async () => {
  const leader = await campaign("scheduler", "node0", "<b>10.0.0.7");
  for (let at = 1; at <= 102; at++) await campaign("scheduler", `node${at}`, `10.0.1.${at}`);
  await open("?list=elections");
  await shows("[data-label=Value]", "<b>10.0.0.7");
  await shows("[data-label=Candidates]", "103");
  await open("?lock=scheduler");
  await shows("nav [aria-current]", "Elections");
  await shows(".value", "<b>10.0.0.7");
  expect(await textsOf("h2")).toEqual(expect.arrayContaining(["Leader", "102 candidates waiting"]));
  await shows(".pager", "1 to 100 of 102");
  await press("Next");
  await shows("table", "102 node102");
  await hf.call("lease.revoke", { lease: leader });
  await shows(".value", "10.0.1.1");
  await shows(".holder", "node1");
  await shows(".tenures", "node1 holds the leadership");
  await follow("value");
  await shows(".value", "10.0.1.102");
  expect(await page.evaluate("violations")).toEqual([]);
});

test("elections with standbys leave room for the locks in the overview", async () => {
  for (let at = 0; at < 17; at++)
    for (const owner of ["leader", "standby"]) await campaign(`shard${at}`, owner, "a");
  await hf.call("lock.acquire", { name: "deploy", ttlMs: TTL_MS });
  await open("");
  await shows("main table:has([data-label='Held by'])", "deploy");
  expect(await textsOf("tr:has([data-label='Held by']) .name")).toEqual(["deploy"]);
});

test("the search finds keys and prefixes, but not the keys of locks", async () => {
  await hf.call("kv.put", { key: "/v2/flag", value: "on" });
  await open("");
  await type(".find input", "deplo");
  await shows("#found", "deploy");
  expect(await textsOf("[role=option]")).toEqual(["deploylock"]);
  await type(".find input", "config");
  await shows("#found", "configkey prefixconfig/db/hostkey");
  await hit("Enter");
  await shows("h1", "Keys");
  expect(await page.evaluate("location.search")).toBe("?list=keys&search=config");
  await type(".find input", "v2/flag");
  await hit("Enter");
  await shows(".value pre", "on");
});

test("an election in its lock delay has no leader and no holder", async () => {
  await hf.call("lock.configure", { name: "delayed", lockDelayMs: 60_000 });
  const { lease } = await hf.call("lease.grant", { ttlMs: 1_000, owner: "n0" });
  await hf.call("election.campaign", { name: "delayed", lease, owner: "n0", value: "a" });
  await open("?election=delayed");
  await shows(".holder", "In lock delayThe lease of n0");
  expect(await main()).not.toMatch(/leading for|holds the leadership/);
  await open("?list=locks&search=delayed");
  await shows("[data-label='Held by']", "nobody (in lock delay)");
});

test("the overview says that keys may follow 1,000 keys of locks", async () => {
  const lease = await leaseOf("many");
  const acquire = (_: unknown, at: number) => hf.call("lock.acquire", { name: `!${at}`, lease });
  await Promise.all(Array.from({ length: 1_000 }, acquire));
  await open("");
  await shows("main", "All keysThe keys of locks are hidden, and other keys may follow them.");
  await hf.call("lease.revoke", { lease });
});

test("in a namespace, a user finds and follows only the permitted values", async () => {
  const grants = [
    { verbs: ["read"], prefix: "team/app/open/" },
    { verbs: ["read"], key: "team/mutex" },
    { verbs: ["read"], key: "team/r/a", rangeEnd: "team/r/z" },
    { verbs: ["read"], key: "team/y", toEnd: true },
    { verbs: ["lock"], prefix: "team/boss/" },
    { verbs: ["lock"], prefix: "team/app/secret/" },
  ] as const;
  await hf.call("role.add", { role: "ana" });
  for (const { verbs, ...span } of grants)
    await hf.call("role.grant", { role: "ana", verbs: [...verbs], ...span });
  for (const user of ["root", "ana"]) {
    await hf.call("user.add", { user });
    await hf.call("user.grant", { user, role: user });
  }
  for (const key of ["team/app/open/a", "team/app/secret", "team/app/secret/b", "app/open/z"])
    await hf.call("kv.put", { key, value: `value of ${key}` });
  for (const key of ["team/r/0", "team/r/b", "team/r/z", "team/zone", "zoo"])
    await hf.call("kv.put", { key, value: "" });
  await hf.call("kv.put", { key: "team/mutex", value: "web1", ttlMs: TTL_MS });
  await campaign("team/boss", "first", "10.0.0.1");
  await campaign("team/boss", "second", "10.0.0.2");
  const { token } = await hf.call("token.create", { user: "ana" });
  const admin = connect(cluster.endpoints, {
    token: (await hf.call("token.create", { user: "root" })).token,
  });
  onTestFinished(() => admin.close());
  await admin.call("auth.configure", { mode: "on", force: true });

  await open("", "/ns/team");
  await press("Use a token");
  await type("[name=token]", token);
  await press("Log in");
  await shows(".keys", "mutex");
  expect(await textsOf(".keys .name")).toEqual(["app/open/a", "mutex", "r/b", "zone"]);
  await type(".find input", "r/");
  await shows("#found", "r/b");
  expect(await textsOf("[role=option]")).toEqual(["r/bkey"]);
  await type(".find input", "app");
  await shows("#found", "app/open/a");
  expect(await textsOf("[role=option]")).toEqual(["app/open/key prefix", "app/open/akey"]);

  await follow("mutex");
  await shows(".value", "web1");
  await shows("main", "The key is in use");
  await admin.call("kv.put", { key: "team/mutex", value: "web2", ttlMs: TTL_MS });
  await shows(".value", "web2");

  await follow("Elections");
  await follow("boss");
  await shows(".value", "10.0.0.1");
  await shows("table", "second");
  expect(await textsOf("main a")).not.toContain("value");

  await follow("Keys");
  await shows("main", "Your permissions include:app/open/mutex");
  await open("?key=app/secret", "/ns/team");
  await shows("main", "You do not have permission to view this.");
  expect(await main()).not.toContain("value of");
});
