/** The web UI in a namespace, beside objects of the same names outside. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import { connect as dial } from "node:net";
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { freePorts } from "../e2e/harness/ports.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

const NAMESPACE = "Team/ci-7";
const PATH = `/ns/${NAMESPACE}`;

let cluster: Cluster;
let browser: Chromium;
let root: Client;
let page: Page;
let node: Node;

const { press, shows, text, type } = userOf(() => page);

const open = (url: string): Promise<void> =>
  page.go(url, 'document.querySelector("main, form") !== null');
const linkOf = (selector: string): Promise<string> =>
  page.evaluate(`document.querySelector(${JSON.stringify(selector)}).href`);
/** Members reject a page from the origin of a proxy unless they allow it. */
const FROM_PROXY = ["--allowed-origins=*"];

/** The members are recorded in an effect, which runs after the next frame has been painted. */
const painted = (): Promise<unknown> =>
  page.evaluate("new Promise(done => requestAnimationFrame(() => setTimeout(done)))");

/** Serves the node's path `to` under the path `from`, and nothing else. */
async function proxy(from: string, to: string) {
  const [port = 0] = await freePorts(1);
  const target = { host: "127.0.0.1", port: Number(new URL(node.url).port) };
  const ends = new AbortController();
  const server = createServer((incoming, response) => {
    const { url = "", headers } = incoming;
    if (!url.startsWith(`${from}/`)) return void response.end("another site");
    request({ ...target, path: url.replace(from, to), headers }, answer =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    ).end();
  });
  server.on("upgrade", ({ url = "", headers }, socket) => {
    const upstream = dial({ ...target, signal: ends.signal });
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    upstream.write(`GET ${url.replace(from, to)} HTTP/1.1\r\n${lines.join("")}\r\n`);
    upstream.on("error", () => socket.destroy());
    socket.on("error", () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  const stop = (): void => {
    ends.abort();
    server.close().closeAllConnections();
  };
  onTestFinished(stop);
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${port}${from}`, stop };
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(3, FROM_PROXY), Chromium.start()]);
  root = connect(cluster.endpoints, { timeoutMs: 60_000 });
  [node, page] = await Promise.all([cluster.follower(), browser.tab()]);
  const { lease } = await root.call("lease.grant", { ttlMs: 600_000 });
  for (const name of ["deploy", "outside", NAMESPACE, `${NAMESPACE}/deploy`])
    await root.call("lock.acquire", { name, lease });
});
afterAll(async () => {
  await root?.close();
  await browser?.close();
  await cluster?.close();
});

test("the list of keys explains an empty name and the outside lock's key", async () => {
  await root.call("kv.put", { key: `${NAMESPACE}/`, value: "nameless" });
  await open(`${node.url}${PATH}/ui?list=keys`);
  await shows("table", "empty name");
  await shows("main", "2 lock keys are hidden");
  await press("show");
  await shows("table", "nameless");
  await page.evaluate('document.querySelector(".flag input").click()');
  await shows("table", "for a lock outside this namespace");
});

test("a proxy's prefix is no part of the namespace, even if it contains /ns/", async () => {
  const { url } = await proxy("/ns/tools", "");
  await open(`${url}${PATH}/ui?lock=deploy`);
  await shows(".holder", "Break");
  expect(await page.evaluate(text(".namespace strong"))).toBe(NAMESPACE);
  expect(await page.evaluate(text(".endpoint"))).toBe(`With endpoints that end in ${PATH}`);
  expect(await linkOf("nav a:last-child")).toBe(`${url}/docs/`);
  await open(`${await linkOf(".namespace a")}?list=locks`);
  await shows("table", "outside");
  expect(await page.evaluate(text(".namespace"))).toBe("");
});

test("a tab keeps the namespace that a proxy has chosen when it fails over", async () => {
  const { url, stop } = await proxy("/ns/other", PATH);
  await open(`${url}/ui?list=locks`);
  await shows(".namespace strong", NAMESPACE);
  await shows("table", "deploy");
  await painted();
  stop();
  await root.call("lock.acquire", { name: `${NAMESPACE}/later`, ttlMs: 600_000 });
  await shows("table", "later");
  expect(await page.evaluate(text("table"))).not.toContain(NAMESPACE);
  await root.call("kv.delete", { prefix: `${NAMESPACE}/later/`, locks: true });
});

test("after a login and a failover, a break affects only the namespace's lock", async () => {
  await root.call("role.add", { role: "team" });
  await root.call("role.grant", { role: "team", verbs: ["read"], prefix: "" });
  await root.call("role.grant", { role: "team", verbs: ["write"], prefix: `${NAMESPACE}/` });
  for (const user of ["root", "team"]) {
    await root.call("user.add", { user });
    await root.call("user.grant", { user, role: user });
  }
  const { token } = await root.call("token.create", { user: "team" });
  const admin = connect(cluster.endpoints, {
    token: (await root.call("token.create", { user: "root" })).token,
    timeoutMs: 60_000,
  });
  onTestFinished(() => admin.close());
  await admin.call("auth.configure", { mode: "on", force: true });

  await open(`${node.url}${PATH}/ui?list=locks`);
  await shows(".login .namespace", NAMESPACE);
  await press("Use a token");
  await type("[name=token]", token);
  await press("Log in");
  await shows("table", "deploy");
  await shows(".state", "All 3 members are healthy");
  await painted();
  expect(await page.evaluate("document.title")).toContain(`Locks · ${NAMESPACE} · Holdfast`);

  await node.kill();
  await shows(".state", "2 of 3 members healthy");
  expect(await page.evaluate(text("table"))).not.toMatch(/outside|Team/);
  await page.evaluate('document.querySelector("td a").click()');
  await shows(".endpoint", `HOLDFAST_ENDPOINTS=${node.url}${PATH}`);
  await press("Break…");
  await press("Unlock", "dialog");
  await shows("dialog", `deploy in ${NAMESPACE}`);
  await type("[name=why]", "stuck");
  await page.evaluate('document.querySelector("[name=field-force]").click()');
  await press("Break the lock", "dialog");
  await shows("main", "The lock is not held.");
  const { locks } = await admin.call("lock.list", {});
  expect(locks.map(({ name }) => name).sort()).toEqual([NAMESPACE, "deploy", "outside"]);
  expect(await page.evaluate("violations")).toEqual([]);
});
