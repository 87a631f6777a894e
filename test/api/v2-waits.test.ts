/** Waits and errors of etcd's v2 API that are hard to cause on a real node. */
import { get, type IncomingMessage } from "node:http";
import { afterAll, beforeAll, expect, test } from "vitest";
import { nodeClock } from "../../src/server/ports/index.js";
import type { FakeCall } from "./fake-coordinator.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
/** Timers that write an empty line to a waiting response; the tests run them. */
const paddings: (() => void)[] = [];
beforeAll(async () => {
  const clock = {
    ...nodeClock,
    after: (delayMs: number, callback: () => void) => {
      if (delayMs !== 30_000) return nodeClock.after(delayMs, callback);
      paddings.push(callback);
      return () => {};
    },
  };
  node = await startNode({ clock });
});
afterAll(() => node.stop());

interface Waiting {
  readonly response: IncomingMessage;
  readonly body: Promise<string>;
  readonly watches: readonly FakeCall[];
}

/** Resolves when the headers arrive, before there is an event. */
async function wait(path: string): Promise<Waiting> {
  const before = node.coordinator.calls.length;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${node.url}/v2/keys${path}`, resolve).on("error", reject);
  });
  const body = new Promise<string>(resolve => {
    let text = "";
    response.on("data", chunk => {
      text += chunk;
    });
    response.on("error", () => {});
    response.on("close", () => resolve(response.complete ? text : "cut off"));
  });
  return { response, body, watches: node.coordinator.calls.slice(before) };
}

const put = (key: string, modRevision: number, cause?: string) => ({
  kind: "put" as const,
  key,
  value: "v",
  createRevision: modRevision,
  modRevision,
  version: 1,
  ...(cause === undefined ? {} : { cause }),
});

const push = (watch: FakeCall | undefined, ...changes: ReturnType<typeof put>[]): void =>
  watch?.connection.push({
    event: "watch",
    id: watch.context.id ?? 0,
    revision: changes[0]?.modRevision ?? 0,
    changes,
  });

test("a wait tells the first event of all that it watches, whichever came first", async () => {
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(20) });
  const { response, body, watches } = await wait(
    `/a?wait=true&recursive=true&waitIndex=${rev(15)}`,
  );
  expect(response.headers).toMatchObject({
    "x-etcd-index": `${rev(20)}`,
    "x-etcd-cluster-id": expect.stringMatching(/./),
  });
  expect(watches.map(({ params }) => params)).toEqual([
    { key: "/a", prev: true, from: rev(15) },
    { prefix: "/a/", prev: true, from: rev(15) },
  ]);
  paddings.at(-1)?.();
  push(watches[0], put("/a", rev(18), "update"));
  // The second watch lags.
  push(watches[1], put("/a/_hidden", rev(17), "refresh"));
  push(watches[1], put("/a/b", rev(17), "create"));
  node.coordinator.progress = rev(20);
  const text = await body;
  expect(text.startsWith("\n")).toBe(true);
  expect(JSON.parse(text)).toMatchObject({ action: "create", node: { key: "/a/b" } });
  expect(watches[0]?.connection.closed).not.toBeNull();
});

test("from now on means the same revision for both watches", async () => {
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(20) });
  const { response, watches } = await wait("/a?wait=true");
  expect(watches.map(({ params }) => params["from"])).toEqual([undefined, rev(21)]);
  response.destroy();
  await expect.poll(() => watches[0]?.connection.closed).not.toBeNull();
});

test.each([
  [
    "HISTORY_GONE",
    400,
    { errorCode: 401, cause: `the requested history has been cleared [${rev(9)}/${rev(5)}]` },
  ],
  ["NO_QUORUM", 500, { errorCode: 301, message: "During Leader Election" }],
  ["TOO_MANY_WATCHES", 429, { errorCode: 209, cause: "words" }],
] as const)("a wait that cannot begin: %s", async (code, status, error) => {
  node.coordinator.scripts["watch.start"] = call =>
    call.fail({ code, message: "words", details: { oldestRevision: rev(9) } });
  const answer = await node.ask("GET", `/v2/keys/a?wait=true&waitIndex=${rev(5)}`);
  expect([answer.status, answer.json]).toMatchObject([status, error]);
});

test("a node that stops ends waits empty, so that their clients ask another", async () => {
  const other = await startNode();
  other.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(20) });
  const response = await fetch(`${other.url}/v2/keys/a?wait=true`);
  expect(response.status).toBe(200);
  const body = response.text();
  await other.stop();
  expect(await body).toBe("");
});

test("a DELETE may have a body, which etcd does not read either", async () => {
  node.coordinator.scripts["kv.txn"] = call =>
    call.succeed({
      succeeded: true,
      revision: rev(9),
      results: [{ delete: { deleted: 1, revision: rev(9) } }],
    });
  const answer = await node.ask("DELETE", "/v2/keys/a", { body: "recursive=true" });
  expect([answer.status, answer.json]).toMatchObject([
    200,
    { action: "delete", node: { key: "/a" } },
  ]);
});

test("a wait responds while its watches still lag, without collecting the history", async () => {
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(90) });
  node.coordinator.progress = null;
  node.coordinator.delivered = rev(12);
  const { body, watches } = await wait(`/d?wait=true&recursive=true&waitIndex=${rev(10)}`);
  push(watches[1], put("/d/a", rev(11)));
  expect(JSON.parse(await body)).toMatchObject({ node: { key: "/d/a", modifiedIndex: rev(11) } });
});
