/** The command with endpoints that select a namespace. */
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast, holdfast, PROGRAM } from "./cli/holdfast.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { restoreQuietly } from "./harness/restore.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(() => cluster.close());

const root = (): string => cluster.endpoints[0] ?? "";
const urlOf = (namespace: string): string => `${root()}/ns/${namespace}`;
const within =
  (namespace: string) =>
  (...args: string[]) =>
    holdfast(args, { endpoints: urlOf(namespace) });

/** Sends a request with full names. */
async function post(operation: string, body: unknown): Promise<Record<string, unknown>> {
  const response = await cluster.nodes[0]?.post(`/v1/${operation}`, body);
  expect(response?.body).not.toHaveProperty("error");
  return response?.body as Record<string, unknown>;
}
const put = (key: string) => post("kv/put", { key, value: "x" });
const acquire = (name: string, owner = "test") =>
  post("lock/acquire", { name, owner, ttlMs: 600_000 });
const holdersOf = async (name: string) => (await post("lock/inspect", { name })).holderCount;
const keysBelow = async (prefix: string) =>
  (await post("kv/range", { prefix, countOnly: true })).count;

test("CMD inherits the namespace of --endpoints, unless it has endpoints of its own", async () => {
  const script = `"$0" "$1" put k v --held-by "$HOLDFAST_LOCK_NAME" --token "$HOLDFAST_FENCING_TOKEN"
    echo "$? $HOLDFAST_ENDPOINTS"`;
  const command = ["sh", "-c", script, process.execPath, PROGRAM];
  const args = ["lock", "a", "--endpoints", urlOf("Team/ci-7"), "--", ...command];
  await acquire("Team/other/a");
  const run = async (endpoints: string) => holdfast(args, { endpoints });
  const [unset, other] = [await run(""), await run(urlOf("Team/other"))];
  expect(unset.out).toContain(`0 ${urlOf("Team/ci-7")}\n`);
  expect(other.out).toContain(`1 ${urlOf("Team/other")}\n`);
  expect([unset, other].map(({ err }) => err.includes("another namespace"))).toEqual([false, true]);
  expect([await keysBelow("Team/ci-7/k"), await keysBelow("Team/other/k")]).toEqual([1, 0]);
});

test("why suggests a command with the endpoints of its namespace", async () => {
  await acquire("Why/a");
  const { out } = await holdfast(["why", "a", "--endpoints", urlOf("Why")], {
    endpoints: urlOf("Team/other"),
  });
  expect(out).toContain(`holdfast who a --endpoints ${urlOf("Why")}`);
});

test("del spares the outside lock with the namespace's name", async () => {
  const run = within("Del");
  await Promise.all([acquire("Del"), acquire("Del/7"), put("Del/k")]);
  expect(await run("del", "--all", "--json")).toMatchObject({
    out: '{"deleted":1,"locksKept":["7"]}\n',
  });
  const { err } = await run("del", "--all", "--locks");
  expect(err).toContain("outside the namespace");
  expect(err).not.toContain("--locks");
  expect([await holdersOf("Del"), await holdersOf("Del/7")]).toEqual([1, 0]);
  const key = (await run("ls", "", "--keys-only")).out.trim();
  expect((await run("del", key)).err).toContain("outside the namespace");
});

test("lease revoke --owned-by spares the leases of other namespaces", async () => {
  await Promise.all([acquire("Lease/a", "ci"), acquire("Lease2/a", "ci")]);
  await within("Lease")("lease", "revoke", "--owned-by", "ci");
  expect([await holdersOf("Lease/a"), await holdersOf("Lease2/a")]).toEqual([0, 1]);
});

test("advice does not name etcdctl, and a backup says that it is complete", async () => {
  const run = within("Team/ci-7");
  const [advice, saved] = await Promise.all([
    run("get", "k", "--from-key"),
    run("backup", "save", join(cluster.directory, "whole.backup")),
  ]);
  expect(advice.err).toContain("no equivalent in a namespace");
  expect(saved).toMatchObject({ code: 0, err: expect.stringContaining("the whole cluster") });
});

test("namespace clear deletes nothing without a namespace, consent or --force", async () => {
  const run = within("Guard");
  await Promise.all([acquire("Guard/a"), put("Guard/k")]);
  const [atRoot, unasked, inUse, dry, forcedDry] = await Promise.all([
    holdfast(["namespace", "clear", "--yes", "--force"], { endpoints: root() }),
    run("namespace", "clear", "--force"),
    run("namespace", "clear", "--yes", "--json"),
    run("namespace", "clear", "--dry-run"),
    run("namespace", "clear", "--dry-run", "--force", "--yes", "--json"),
  ]);
  expect(atRoot).toMatchObject({ code: 2, err: expect.stringContaining("select no namespace") });
  expect(unasked).toMatchObject({ code: 4, err: expect.stringContaining("add --yes") });
  expect(inUse).toMatchObject({ code: 4, err: expect.stringContaining("see holdfast locks") });
  expect(JSON.parse(inUse.out).error).toMatchObject({ code: "NAMESPACE_IN_USE" });
  expect(dry).toMatchObject({ code: 1, out: expect.stringContaining("1 active lock") });
  expect(forcedDry.code).toBe(0);
  expect(JSON.parse(forcedDry.out)).toMatchObject({ namespace: "Guard", counts: { keys: 1 } });
  expect(await keysBelow("Guard/")).toBe(2);
});

test("namespace clear asks, and deletes only the namespace", async () => {
  await Promise.all([acquire("Ci"), acquire("Ci/a"), put("Ci/k"), put("Ci2/k")]);
  await post("sequence/next", { name: "Ci/invoices" });
  const answer = async (text: string) => {
    const terminal = new Terminal(typed("namespace", "clear", "--force"), urlOf("Ci"));
    onTestFinished(() => terminal.close());
    await terminal.shows(/(1 sequence).*\[y\/N\]/s);
    terminal.type(text);
    return { code: await terminal.ended(), shown: terminal.shown };
  };
  expect((await answer("n\n")).code).toBe(1);
  const { code, shown } = await answer("y\n");
  expect(code).toBe(0);
  expect(shown).toContain("deleted 1 key, 1 lock, 1 sequence in the namespace Ci");
  expect((await within("Ci")("namespace", "show")).out).toMatch(/ is empty\.\n$/);
  expect([await holdersOf("Ci"), await keysBelow("Ci2/")]).toEqual([1, 1]);
});

test("a notifier names its namespace, and finds its permissions under full names", async () => {
  const own = await Cluster.start(1);
  onTestFinished(() => own.close());
  const [node] = own.nodes;
  const send = async (operation: string, body: unknown) =>
    (await node?.post(`/v1/${operation}`, body))?.body as { token: string };
  await send("user/add", { user: "root", password: "a long password" });
  await send("user/add", { user: "ana" });
  await send("role/add", { role: "team" });
  await send("user/grant", { user: "ana", role: "team" });
  // Only this team's prefix is denied, so a notifier that reads its roles uses the common prefix.
  const verbs = ["read", "write"];
  await send("role/grant", { role: "team", verbs, key: "A/", rangeEnd: "A/.holdfast/notify/t" });
  const { token } = await send("token/create", { user: "ana" });
  await send("auth/configure", { mode: "on" });
  const notifier = (namespace: string) =>
    new Holdfast(["notify", "--", "cat"], {
      endpoints: `${node?.url}/ns/${namespace}`,
      environment: { HOLDFAST_AUTH_TOKEN: token, TMPDIR: own.directory },
    });
  const [permitted, denied] = [notifier("A"), notifier("B")];
  const { out, err } = await denied.ended;
  expect(err).toContain(`B/.holdfast/notify/team/ana/ --prefix --endpoints ${node?.url}\n`);
  expect(JSON.parse(out)).toMatchObject({
    namespace: "B",
    text: expect.stringMatching(/^Cluster .*, namespace `B`\n/),
  });
  await permitted.said(/now sends the messages/);
});

// This test comes last, because the cluster stays in its quiet time.
test("recovery shows only names that the same endpoints accept, and counts the others", async () => {
  for (const name of ["Books/invoices", "Books-old/orders"]) await post("sequence/next", { name });
  await restoreQuietly(cluster);
  await post("recovery/update", { holdSequences: true });
  const run = within("Books");
  const { out } = await run("recovery", "status");
  expect(out).toMatch(/^invoices +2 +\d+ +yes$/m);
  expect(out).not.toMatch(/Books\/invoices|orders/);
  const outside = `holdfast recovery status --endpoints ${root()} lists`;
  expect(out).toContain(outside);
  expect(out.replace(/\s+/g, " ")).toContain(`--after-restore --endpoints ${urlOf("Books")}.`);

  await run("seq", "invoices", "--set", "50", "--after-restore");
  const status = JSON.parse((await run("recovery", "status", "--json")).out);
  expect(status.sequences).toMatchObject([{ name: "invoices", nextNumber: 50 }]);
  expect(status.sequencesOutside).toBeGreaterThan(0);
  const refused = await run("recovery", "release-sequences");
  expect(refused).toMatchObject({ code: 1, out: "", err: expect.stringContaining(outside) });
});
