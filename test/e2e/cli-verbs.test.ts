/** `list` and `show` in every family of commands, and the `sequence` commands. */

import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

let cluster: Cluster;
let client: ReturnType<typeof connect>;
const run = (...args: string[]) =>
  new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" }).ended;
const jsonOf = async (...args: string[]): Promise<unknown> =>
  JSON.parse((await run(...args, "--json")).out);
const nextNumberOf = async (name: string): Promise<number> =>
  (await client.call("sequence.get", { name })).nextNumber;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect(cluster.endpoints);
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
});

test("sequence sets, allocates, shows, lists and drops", async () => {
  await client.call("sequence.next", { name: "other" });
  expect((await run("sequence", "set", "invoices", "100")).code).toBe(0);
  expect((await run("sequence", "set", "invoices", "5")).err).toContain("--after-restore");
  expect((await run("sequence", "next", "invoices", "--count", "2")).out).toBe("100\n101\n");
  for (const flag of ["--for-key", "--key"])
    expect((await run("sequence", "next", "invoices", flag, "a")).out).toBe("102\n");
  expect((await run("sequence", "next", "invoices", "--keep", "1d")).code).toBe(2);
  const shown = { name: "invoices", nextNumber: 103, keyCount: 1 };
  expect(await jsonOf("sequence", "show", "invoices")).toEqual(shown);
  expect((await run("sequence", "list", "inv")).out).toMatch(/KEYS\ninvoices +103 +1\n$/);
  expect((await run("sequence", "drop", "invoices", "102")).err).toContain("103");
  expect((await run("sequence", "drop", "invoices", "103")).code).toBe(0);
  expect(await nextNumberOf("invoices")).toBe(1);
});

test("seq list allocates a number, and offers to delete only a new sequence", async () => {
  const first = await run("seq", "list");
  expect(first).toMatchObject({ code: 0, out: "1\n" });
  expect(first.err).toMatch(/run holdfast sequence list\n.*holdfast sequence drop list 2\n$/);
  const second = await run("seq", "list");
  expect(second.out).toBe("2\n");
  expect(second.err).toMatch(/run holdfast sequence list\n$/);
  expect(await run("seq", "list", "--count", "1")).toMatchObject({ out: "3\n", err: "" });
  expect(await run("seq", "list", "--for-key", "a")).toMatchObject({ out: "4\n", err: "" });
  expect(await run("sequence", "next", "list")).toMatchObject({ out: "5\n", err: "" });
  expect(await run("seq", "listed")).toMatchObject({ out: "1\n", err: "" });
});

test("seq next allocates from the sequence called next, and names the other command", async () => {
  const { code, out, err } = await run("seq", "next");
  expect([code, out]).toEqual([0, "1\n"]);
  expect(err).toContain("run holdfast sequence next NAME");
});

test("job ls lists the jobs", async () => {
  await client.call("job.define", { job: "report", cron: "@daily" });
  expect((await run("job", "ls")).out).toMatch(/^report /m);
});

test("lock list and lock show inspect locks, and a lock can still be called list", async () => {
  await client.lock("held").acquire();
  expect(await jsonOf("lock", "list")).toMatchObject([{ name: "held" }]);
  expect(await jsonOf("lock", "show", "held")).toMatchObject({ holderCount: 1 });
  expect((await run("locks", "list")).err).toContain('"list" was read as a prefix');
  const held = await run("lock", "list", "--", "printenv", "HOLDFAST_LOCK_NAME");
  expect(held).toMatchObject({ code: 0, out: "list\n" });
});

test("member show finds a member by its name or ID", async () => {
  const { members } = await client.cluster.members();
  const { id = "", name = "" } = members[0] ?? {};
  expect(await jsonOf("member", "show", name)).toMatchObject({ id, leads: true });
  expect((await run("member", "show", id)).out).toContain(`\n${name} `);
  expect(await run("member", "show", "absent")).toMatchObject({ code: 1, out: "" });
});

test("token show prints one token of a user, without its secret", async () => {
  await client.call("user.add", { user: "ana" });
  await client.call("token.create", { user: "ana", label: "first" });
  const { id } = await client.call("token.create", { user: "ana", label: "second" });
  expect(await jsonOf("token", "show", String(id), "--for", "ana")).toEqual({
    user: "ana",
    id,
    label: "second",
    endsInMs: expect.any(Number),
  });
  expect(await run("token", "show", "999999", "--for", "ana")).toMatchObject({ code: 1, out: "" });
});

test.each([
  [["seq", "show", "invoices"], "holdfast sequence --help"],
  [["auth", "list"], "holdfast user list"],
  [["backup", "list"], "holdfast backup show FILE"],
])("%j is rejected with the command to use", async (words, advice) => {
  expect(await run(...words)).toMatchObject({ code: 2, err: expect.stringContaining(advice) });
});
