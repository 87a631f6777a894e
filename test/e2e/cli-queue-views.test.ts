/** The `queue` commands that show what a queue is doing, and clear its backlog. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";

let cluster: Cluster;
let node: Node;
const auditLog = () => join(cluster.directory, "audit");

const queue = (line: string, ...more: string[]) =>
  holdfast(["queue", ...line.split(" "), ...more], { endpoints: node.url });
const post = async (op: string, body: object) => (await node.post(`/v1/queue/${op}`, body)).body;
const jsonOf = async (line: string, field: string) =>
  JSON.parse((await queue(`${line} --json`)).out).map((one: never) => one[field]);

beforeAll(async () => {
  cluster = await Cluster.plan(1);
  node = cluster.nodes[0] as Node;
  node.start(undefined, [`--audit-log=${auditLog()}`]);
  await cluster.ready();
});
afterEach(endAll);
afterAll(() => cluster.close());

test("an empty queue is in the table, and in JSON only on request", async () => {
  await post("push", { name: "mails", value: "1" });
  await queue("work mails --until-empty -- true");
  expect((await queue("list mails")).out).toMatch(/^mails +0 /m);
  expect(await jsonOf("list mails", "name")).toEqual([]);
  expect(await jsonOf("list mails --include-empty", "name")).toEqual(["mails"]);
});

test("items are listed by state, and the waiting items are purged", async () => {
  const items = [{ value: "a" }, { value: "b" }, { value: "c", group: "g" }];
  await post("push", { name: "tasks", items: [...items, { value: "d", delayMs: 600_000 }] });
  await post("claim", { name: "tasks", ttlMs: 600_000 });
  expect(await jsonOf("items tasks --state Running", "text")).toEqual(["a"]);
  expect(await jsonOf("items tasks --state waiting --newest-first", "text")).toEqual(["c", "b"]);
  for (const line of [
    "items tasks --state done",
    "items tasks --state ready --dead",
    "purge tasks --waiting --all",
    "purge tasks 5 --waiting",
    "purge tasks --all --include-delayed",
    "get tasks order-7",
  ])
    expect((await queue(line)).code, line).toBe(2);

  expect((await queue("purge tasks --waiting --group g")).out).toBe("deleted 1\n");
  expect((await queue("purge tasks --waiting")).out).toBe("deleted 1\n");
  expect((await queue("purge tasks --waiting --include-delayed")).out).toBe("deleted 1\n");
  expect(await jsonOf("items tasks", "text")).toEqual(["a"]);
  await expect
    .poll(() => readFileSync(auditLog(), "utf8"))
    .toMatch(/"state":"waiting".*"g"|"g".*"state":"waiting"/);
});

test("get shows the last lines of a failed command, and the table leaves them out", async () => {
  const { id } = await post("push", { name: "imports", value: "one\n\u001b[2Jtwo" });
  const script = "seq 1 2000 >&2; echo password=hunter2 >&2; echo no such file >&2; exit 65";
  await queue("work imports --until-empty --error-details -- sh -c", script);
  const { out } = await queue(`get imports ${id}`);
  expect(out).toMatch(/^State: +dead$/m);
  expect(out).toContain("Last error:\n  CMD exited with 65: no such file\n  --- stack ---\n  18");
  expect(out).toContain("  2000\n  password=***\n  no such file\nValue:\n  one\n  ?[2Jtwo\n");
  expect((await queue("items imports")).out).not.toContain("stack");
  expect((await queue("inspect imports")).out).toMatch(
    new RegExp(`Last failure: item ${id}, .* ago: CMD exited with 65: no such file\n`),
  );
  await post("purge", { name: "imports" });
  expect((await queue("inspect imports")).out).not.toContain("Last failure");
  expect(await queue(`get imports ${id} --json`)).toMatchObject({ code: 1, out: "null\n" });
});

test("a level that a tenant's limit holds back says so", async () => {
  const name = "levels";
  await post("configure", { name, priorityLabel: "priority" });
  await post("configuretenants", { name, label: "tenant" });
  await post("limittenant", { name, tenant: "a", paused: true });
  await post("push", { name, value: "", labels: { tenant: "a", priority: "low" } });
  const { out } = await queue("inspect levels");
  expect(out.match(/^\w+(?=.*held by limits)/gm)).toEqual(["low"]);
});
