/** A standby keeps client libraries and load balancers away, but admits operators. */
import { once } from "node:events";
import { afterEach, beforeEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import type { Clock } from "../../src/base/ports.js";
import { nodeClock } from "../../src/server/ports/index.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const OPERATOR = "?standby=allow";

let node: NodeUnderTest;
/** The callback of the first timer of 10 s, which is the sweep over the WebSockets. */
let sweep: (() => void) | undefined;

beforeEach(async () => {
  sweep = undefined;
  const clock: Clock = {
    ...nodeClock,
    after: (delayMs, callback) => {
      if (delayMs !== 10_000 || sweep !== undefined) return nodeClock.after(delayMs, callback);
      sweep = callback;
      return () => {};
    },
  };
  node = await startNode({ clock });
});
afterEach(() => node.stop());

async function open(query = ""): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${node.port}/v1/ws${query}`, "holdfast.v1.json");
  await once(socket, "open");
  return socket;
}

test("a standby rejects a handshake with 503, unless an operator asks for it", async () => {
  node.coordinator.isStandby = true;
  await expect(open()).rejects.toThrow(/503/);
  (await open(OPERATOR)).close();
});

test("a standby is healthy but not ready", async () => {
  node.coordinator.isStandby = true;
  expect((await node.ask("GET", "/health")).status).toBe(200);
  expect(await node.ask("GET", "/readyz")).toMatchObject({
    status: 503,
    text: expect.stringContaining("is a standby"),
  });
});

test("a learner that becomes a standby closes the connections of its clients", async () => {
  const [client, operator] = [await open(), await open(OPERATOR)];
  node.coordinator.isStandby = true;
  sweep?.();
  expect((await once(client, "close"))[0]).toBe(1013);
  operator.send(JSON.stringify([{ hello: { v: 1 } }]));
  expect(String((await once(operator, "message"))[0])).toContain("welcome");
  operator.close();
});

const peerUrls = ["http://far:2380"];

test.each([
  ["add", { name: "far", peerUrls, promote: true, standby: true }],
  ["update", { member: "far" }],
  ["update", { member: "far", standby: false }],
  ["update", { member: "far", peerUrls, standby: true }],
])("cluster.%s rejects %j", async (verb, params) => {
  const headers = { "content-type": "application/json" };
  const body = JSON.stringify(params);
  const { json } = await node.ask("POST", `/v1/cluster/${verb}`, { body, headers });
  expect(json).toMatchObject({ error: { code: "INVALID_PARAMETER" } });
  expect(node.coordinator.calls).toEqual([]);
});
