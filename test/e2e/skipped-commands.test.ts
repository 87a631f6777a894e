/**
 * A committed command that throws crashes a member at each start. Operators can skip it, but only
 * if it has crashed a majority. test/replica/host/skipping.test.ts covers the other situations.
 */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";
import { PROGRAMS } from "./harness/programs.js";
import { until } from "./harness/until.js";
import { ThrowingProgram } from "./skipped/throwing-program.js";

let throwing: ThrowingProgram;
let cluster: Cluster;
/** The nodes that run the program which throws. */
let failing: ReadonlySet<string>;
/** Each node's variables; they count from its next start on. */
const env = new Map<string, NodeJS.ProcessEnv>();

beforeAll(() => {
  throwing = new ThrowingProgram();
});
afterEach(() => cluster.close());
afterAll(() => throwing.remove());

async function begin(names: readonly string[]): Promise<readonly [Node, Node, Node]> {
  failing = new Set(names);
  const variables = (name: string) => {
    const own = {};
    env.set(name, own);
    return own;
  };
  cluster = await Cluster.plan(3, [], { env: variables });
  await restart();
  return cluster.nodes as unknown as readonly [Node, Node, Node];
}

const start = (node: Node): void =>
  node.start(failing.has(node.name) ? throwing.path : PROGRAMS.server);

async function restart(): Promise<void> {
  for (const node of cluster.nodes) if (!node.running) start(node);
  await cluster.ready();
}

const skip = (id: string, nodes: readonly Node[]): void => {
  for (const { name } of nodes) Object.assign(env.get(name) ?? {}, { HOLDFAST_SKIP_COMMAND: id });
};

const lastLine = (node: Node): string => node.log().trimEnd().split("\n").at(-1) ?? "";

/** The id in the last message of a member that a command has ended. */
function idIn(line: string): string {
  const [, id = ""] = /^holdfast: COMMAND_FAILED: .*--skip-command=(\S+)/.exec(line) ?? [];
  expect(id, line).not.toBe("");
  return id;
}

const put = (node: Node, key: string, headers = {}) =>
  node.post("/v1/kv/put", { key, value: "1" }, headers);

async function has(node: Node, key: string): Promise<boolean> {
  const { status, body } = await node.post("/v1/kv/get", { key });
  expect(status === 200 || status === 404, JSON.stringify(body)).toBe(true);
  return status === 200 && body.value === "1";
}

test("a command that ends all members can be skipped, and nothing else is lost", async () => {
  const [n1, n2, n3] = await begin(["n1", "n2", "n3"]);
  // A follower without clients would learn of the commit only after the leader has crashed.
  const watches = await Promise.all(cluster.nodes.map(({ url }) => fetch(`${url}/v1/watch?key=k`)));
  const ended = Promise.allSettled(watches.map(watch => watch.text()));
  expect((await put(n1, "before")).status).toBe(200);
  const key = { "idempotency-key": "poisonous" };
  await expect(put(n1, "poison", key)).rejects.toThrow();
  expect(await Promise.all([n1.exit, n2.exit, n3.exit])).toEqual([1, 1, 1]);
  await ended;
  const id = idIn(lastLine(n1));
  expect(lastLine(n1)).toContain("kv.put cannot be applied: Error: cannot be digested");
  expect([idIn(lastLine(n2)), idIn(lastLine(n3))]).toEqual([id, id]);

  // A member without the flag crashes again, or learns in time that the others skip the command.
  skip(id, [n1, n2]);
  for (const node of cluster.nodes) start(node);
  expect(await n3.exit).toBe(1);
  expect(lastLine(n3)).toContain(`--skip-command=${id}`);
  skip(id, [n3]);
  await restart();
  expect(await has(n3, "before")).toBe(true);
  expect(await has(n3, "poison")).toBe(false);
  const repeated = await put(n2, "poison", key);
  expect(repeated.status).toBe(400);
  expect(repeated.body.error).toMatchObject({ code: "INVALID_PARAMETER" });
  expect((await put(n2, "after")).status).toBe(200);

  // The data directories remember it.
  await Promise.all(cluster.nodes.map(node => node.kill()));
  for (const own of env.values()) delete own.HOLDFAST_SKIP_COMMAND;
  await restart();
  expect(await has(n1, "after")).toBe(true);
});

test("a command that a majority has applied is not skipped, even if all members get the flag", async () => {
  const [n1, n2, n3] = await begin(["n1"]);
  // The request fails if n1 leads.
  await until("the command", async () => (await put(n2, "poison")).status === 200);
  expect(await n1.exit).toBe(1);
  await until("a later write", async () => (await put(n2, "after")).status === 200);
  skip(idIn(lastLine(n1)), cluster.nodes);
  await Promise.all([n2.stop(), n3.stop()]);
  for (const node of cluster.nodes) start(node);
  expect(await n1.exit).toBe(4);
  expect(lastLine(n1)).toMatch(/^holdfast: SKIP_REJECTED: /);

  // The advice of that message: the version of the other members, without the flag.
  failing = new Set();
  skip("", [n1]);
  await restart();
  for (const node of cluster.nodes) expect(await has(node, "poison")).toBe(true);
  expect(await has(n1, "after")).toBe(true);
  expect(n2.log()).toMatch(/--skip-command=\S+ is rejected/);
});

test("a command that crashes a member only when a new version replays it is not skipped", async () => {
  failing = new Set();
  cluster = await Cluster.plan(1, []);
  await restart();
  const [n1] = cluster.nodes as [Node];
  expect((await put(n1, "poison")).status).toBe(200);
  await n1.stop();

  n1.start(throwing.path);
  expect(await n1.exit).toBe(1);
  expect(lastLine(n1)).toMatch(/^holdfast: COMMAND_FAILED: .* has applied the command before/);
  expect(lastLine(n1)).not.toContain("--skip-command");

  await restart();
  expect(await has(n1, "poison")).toBe(true);
});
