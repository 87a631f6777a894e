/**
 * The outcomes that the web UI reports for breaks and other actions, in a namespace and with a
 * login. The tests share a cluster, and the last tests stop its members.
 */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { Chromium } from "./harness/chromium.js";
import type { Page } from "./harness/page.js";
import { userOf } from "./harness/ui-user.js";

const PATH = "/ns/team";
const LOCKS = ["graceful", "released", "denied", "frozen", "first", "second"];
const FAILURE = /^The (action failed|outcome is unknown)\./;

let cluster: Cluster;
let browser: Chromium;
let admin: Client;
let adminToken: string;
let page: Page;
let own: Node;

const { hit, press, shows, text, type } = userOf(() => page);

const textOf = (selector: string): Promise<string> => page.evaluate(text(selector));
const holderOf = async (name: string) =>
  (await admin.call("lock.inspect", { name: `team/${name}` })).holders[0];

/** Navigates without loading the page, whose node may be down. */
const go = (query: string): Promise<unknown> =>
  page.evaluate(
    `history.pushState(null, "", "${query}"), dispatchEvent(new PopStateEvent("popstate"))`,
  );

async function openDialog(name: string): Promise<void> {
  await go(`?lock=${name}`);
  await shows(".holder", `${name}-worker`);
  await press("Break…");
  await type("[name=why]", "stuck");
}

async function confirm({ force }: { readonly force: boolean }): Promise<void> {
  if (force) await page.evaluate('document.querySelector("[name=field-force]").click()');
  await press("Break the lock", "dialog");
}

async function closeDialog(): Promise<void> {
  await hit("Escape");
  await page.until("no dialog", 'document.querySelector("dialog") === null');
}

beforeAll(async () => {
  [cluster, browser] = await Promise.all([Cluster.start(3), Chromium.start()]);
  [own, page] = await Promise.all([cluster.follower(), browser.tab()]);
  const root = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await root.call("role.add", { role: "ana" });
  for (const name of LOCKS)
    await root.call("role.grant", { role: "ana", verbs: ["break"], prefix: `team/${name}` });
  for (const prefix of ["team/own", "team/mail"])
    await root.call("role.grant", { role: "ana", verbs: ["read", "write", "configure"], prefix });
  await root.call("lock.acquire", { name: "team/own-lock", ttlMs: 600_000 });
  for (const name of ["team/own-queue", "team/mail"]) await root.queue(name).push("hello");
  for (const user of ["root", "ana"]) {
    await root.call("user.add", { user });
    await root.call("user.grant", { user, role: user });
  }
  const { token } = await root.call("token.create", { user: "ana" });
  adminToken = (await root.call("token.create", { user: "root" })).token;
  await root.close();
  admin = connect(cluster.endpoints, { token: adminToken, timeoutMs: 60_000 });
  await admin.call("auth.configure", { mode: "on", force: true });
  for (const name of LOCKS) {
    const request = { name: `team/${name}`, owner: `${name}-worker`, ttlMs: 600_000 };
    await admin.call("lock.acquire", request);
  }

  await page.go(`${own.url}${PATH}/ui`, 'document.querySelector("main, form") !== null');
  await press("Use a token");
  await type("[name=token]", token);
  await press("Log in");
  await press("Read only");
});
afterAll(async () => {
  await admin?.close();
  await browser?.close();
  await cluster?.close();
});

test("a break with a grace period is reported once the cluster has stored it", async () => {
  await openDialog("graceful");
  await confirm({ force: false });
  await shows(".toast", "graceful-worker was asked to release the lock, and loses it within");
  expect((await holderOf("graceful"))?.asked).toMatchObject({ breaks: true, why: "stuck" });
});

test("a break of a grant that has ended does not claim that its owner lost the lock", async () => {
  await openDialog("released");
  await admin.call("lock.release", { key: (await holderOf("released"))?.key ?? "" });
  const again = { name: "team/released", owner: "released-worker", ttlMs: 600_000 };
  await admin.call("lock.acquire", again);
  await confirm({ force: true });
  await shows(".toast", "released or lost this grant before the break took effect");
});

test("a rejected break stays in its dialog", async () => {
  await openDialog("denied");
  await admin.call("role.revoke", { role: "ana", prefix: "team/denied" });
  await confirm({ force: false });
  await shows("dialog [role=alert]", "The action failed.");
  await closeDialog();
});

test("a failed action on all items admits that it may be partly done", async () => {
  await go("?queue=mail&tab=ready");
  await press("Delete all waiting items…");
  await type("[name=why]", "spam");
  await admin.call("role.revoke", { role: "ana", prefix: "team/mail" });
  await press("Delete", "dialog");
  await shows("dialog [role=alert]", "The action failed, but may have changed some items.");
  await closeDialog();
});

test.each([
  ["lock", "own-lock", "Settings…"],
  ["queue", "own-queue", "Settings…"],
  ["queue", "own-queue", "What is normal…"],
])("the fields of a %s (%s, %s) have bounds that the node accepts", async (kind, name, label) => {
  await go(`?${kind}=${name}`);
  await shows("h1", name);
  const fill = (value: string): Promise<boolean[]> =>
    page.evaluate(`[...document.querySelectorAll("dialog [type=number]")].map(field => {
      field.value = ${value};
      return field.validity.valid;
    })`);
  for (const bound of ["max", "min"]) {
    await press(label);
    await shows("dialog", "Save");
    const beyond = bound === "max" ? "1e11" : "-1";
    expect(new Set(await fill(beyond))).toEqual(new Set([false]));
    await fill(`field.${bound}`);
    await press("Save", "dialog");
    await page.until("the dialog to close", 'document.querySelector("dialog") === null');
  }
});

test("a break whose node freezes has an unknown outcome, and the links leave that node", async () => {
  await openDialog("frozen");
  own.signal("SIGSTOP");
  try {
    await confirm({ force: true });
    await shows("dialog [role=alert]", "The outcome is unknown. The cluster has not confirmed");
  } finally {
    await own.kill();
  }
  await closeDialog();
  await shows(".state", "2 of 3 members healthy");
  const linkOf = (selector: string): Promise<string> =>
    page.evaluate(`document.querySelector("${selector}").href`);
  const manual = await linkOf("nav a:last-child");
  expect(manual).toMatch(/:\d+\/docs\/$/);
  for (const link of [manual, await linkOf(".namespace a")])
    expect((await fetch(link)).status, link).toBe(200);
});

test("without a majority, no break is reported as in progress, even after its dialog has closed", async () => {
  const { origin } = new URL(await page.evaluate('document.querySelector(".namespace a").href'));
  await Promise.all(cluster.nodes.filter(({ url }) => url !== origin).map(node => node.kill()));
  await openDialog("first");
  await confirm({ force: true });
  await shows("dialog [role=status]", "Waiting for the cluster");
  await closeDialog();
  await openDialog("second");
  await confirm({ force: false });

  await shows(".late-failures", "Break the lock: first");
  expect(await textOf(".late-failures .failure")).toMatch(FAILURE);
  await page.until("the failure", 'document.querySelector("dialog [role=alert]") !== null');
  expect(await textOf("dialog [role=alert]")).toMatch(FAILURE);
  expect(await textOf(".toast")).not.toContain("worker");
  await closeDialog();
});

test("the next user does not see the failures of the former user", async () => {
  await openDialog("second");
  await confirm({ force: true });
  await closeDialog();
  await press("Log out");
  await press("Use a token");
  await type("[name=token]", adminToken);
  await press("Log in");
  await shows("header", "Log out");
  expect(await textOf(".late-failures")).toBe("");
});
