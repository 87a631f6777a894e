/** What each client receives when a node stops during its call. */
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { json } from "node:stream/consumers";
import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { nodeClock } from "../../src/server/ports/index.js";
import type { FakeCall } from "./fake-coordinator.js";
import { type Answer, type NodeUnderTest, startNode } from "./node-under-test.js";

/** How long a stopping node waits for open calls, in place of half a second. */
let closeWithinMs: number;
const clock = {
  ...nodeClock,
  after: (ms: number, callback: () => void) =>
    nodeClock.after(ms === 500 ? closeWithinMs : ms, callback),
};

let node: NodeUnderTest;
beforeEach(async () => {
  // On a busy machine a test may need more than that to answer a call in time.
  closeWithinMs = 15_000;
  node = await startNode({ clock });
  node.coordinator.scripts["lock.acquire"] = () => {};
  node.coordinator.scripts["kv.put"] = () => {};
});
afterEach(() => node.stop());

const WAIT = { body: '{"name":"a","ttlMs":15000,"waitMs":-1}' };
const CANCELLED = { code: "CANCELLED", message: "given up" } as const;

/** Sends the request, and lets the call reach the coordinator. */
async function ask(
  method: string,
  path: string,
  options: Parameters<NodeUnderTest["ask"]>[2],
): Promise<{ call: FakeCall; answer: Promise<Answer> }> {
  const { calls } = node.coordinator;
  const before = calls.length;
  const answer = node.ask(method, path, options);
  await expect.poll(() => calls.length).toBe(before + 1);
  return { call: node.coordinator.lastCall, answer };
}

const acquire = (headers: Record<string, string> = {}) =>
  ask("POST", "/v1/lock/acquire", { ...WAIT, headers });

const shown = ({ status, headers, json }: Answer) => [
  status,
  json.error.code,
  json.error.outcome,
  headers["retry-after"],
];
const REFUSED = [503, "SHUTTING_DOWN", "not-applied", "1"];

describe("while a node stops", () => {
  test("a wait is cancelled, and its client learns that nothing was done", async () => {
    const { call, answer } = await acquire();
    const stopped = node.stop();
    await expect.poll(() => call.cancelled).toBe(true);
    expect(call.connection.closed).toBe(null);
    call.fail(CANCELLED);
    expect(shown(await answer)).toEqual(REFUSED);
    await stopped;
  });

  test("a wait whose grant came first is answered as granted", async () => {
    const { call, answer } = await acquire();
    const stopped = node.stop();
    await expect.poll(() => call.cancelled).toBe(true);
    call.succeed({ token: 7 });
    expect(await answer).toMatchObject({ status: 200, json: { token: 7 } });
    await stopped;
  });

  test("a wait with an Idempotency-Key keeps its position for the next node", async () => {
    const { call, answer } = await acquire({ "idempotency-key": "7f3a" });
    const stopped = node.stop();
    expect(shown(await answer)).toEqual(REFUSED);
    await stopped;
    expect([call.cancelled, call.connection.closed]).toEqual([false, "kept"]);
  });

  test("a wait with an Idempotency-Key is not answered again during its response", async () => {
    await node.stop();
    const warnings: string[] = [];
    const logger = pino({ level: "warn" }, { write: line => void warnings.push(line) });
    node = await startNode({ clock, logger });
    // The response exceeds the buffers of the sockets, so it is in progress until it is read.
    const value = "x".repeat(16_000_000);
    node.coordinator.scripts["lock.acquire"] = call => call.succeed({ value });
    const options = { method: "POST", headers: { "idempotency-key": "7f3c" } };
    const sent = request(`${node.url}/v1/lock/acquire`, options).end(WAIT.body);
    const [response] = await once(sent, "response");
    const stopped = node.stop();
    expect(await json(response)).toEqual({ value });
    await stopped;
    expect(warnings).toEqual([]);
  });

  test("a wait without an outcome in time has an unknown outcome", async () => {
    closeWithinMs = 500;
    const { answer } = await acquire();
    const stopped = node.stop();
    expect(shown(await answer)).toEqual([504, "OUTCOME_UNKNOWN", "unknown", undefined]);
    await stopped;
  });

  test.each([{}, { "idempotency-key": "7f3b" }])(
    "a break that waits for its grant's end is answered with when that comes (%o)",
    async headers => {
      node.coordinator.scripts["lock.break"] = () => {};
      const body = '{"key":"a/00000000000000000118"}';
      const { call, answer } = await ask("POST", "/v1/lock/break", { body, headers });
      const stopped = node.stop();
      await expect.poll(() => call.cancelled).toBe(true);
      call.succeed({ broken: false, breaksInMs: 5_000 });
      expect(await answer).toMatchObject({ status: 200, json: { breaksInMs: 5_000 } });
      await stopped;
    },
  );

  test("a short call without an outcome in time still gets a response", async () => {
    closeWithinMs = 500;
    node.coordinator.scripts["lease.keepalive"] = () => {};
    node.coordinator.scripts["lease.get"] = () => {};
    const body = '{"lease":"6a1f"}';
    const { answer: written } = await ask("POST", "/v1/lease/keepalive", { body });
    const { answer: read } = await ask("POST", "/v1/lease/get", { body });
    const stopped = node.stop();
    expect(shown(await written)).toEqual([504, "OUTCOME_UNKNOWN", "unknown", undefined]);
    expect(shown(await read)).toEqual(REFUSED);
    await stopped;
  });

  // If the connection is closed before the response, the client has an unknown outcome.
  test("a write in progress gets its response, and its connection closes after it", async () => {
    const { call, answer } = await ask("PUT", "/v1/kv/a", { body: "x" });
    const stopped = node.stop();
    call.succeed({ key: "a", revision: 9, created: true });
    const { status, headers } = await answer;
    expect([status, headers["connection"]]).toEqual([201, "close"]);
    await stopped;
  });

  test("a write that the stopping replica completes is answered before the API closes", async () => {
    closeWithinMs = 500;
    const { call, answer } = await ask("PUT", "/v1/kv/a", { body: "x" });
    await node.api.drain();
    call.fail({ code: "OUTCOME_UNKNOWN", message: "this node has stopped" });
    await new Promise(resolve => setImmediate(resolve));
    await node.stop();
    expect(shown(await answer)).toEqual([504, "OUTCOME_UNKNOWN", "unknown", undefined]);
  });

  test("new calls are refused by name, not applied, and not passed on", async () => {
    const { call, answer } = await ask("PUT", "/v1/kv/a", { body: "x" });
    const stopped = node.stop();
    for (const path of ["/v1/kv/b", "/v1/kv/c"])
      expect(shown(await node.ask("PUT", path, { body: "x" }))).toEqual(REFUSED);
    expect(shown(await node.ask("GET", "/readyz"))).toEqual(REFUSED);
    expect(node.coordinator.calls.length).toBe(1);
    call.succeed({ key: "a", revision: 9, created: false });
    expect((await answer).status).toBe(200);
    await stopped;
  });

  test("a call whose body is still arriving is refused when it is complete", async () => {
    const socket = connect(node.port, "127.0.0.1");
    let text = "";
    socket.on("data", chunk => {
      text += chunk;
    });
    const closed = new Promise(resolve => socket.on("close", resolve));
    // The first response shows that the node has also read the second request's header.
    socket.write("GET /version HTTP/1.1\r\nhost: localhost\r\n\r\n");
    socket.write("PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2\r\n\r\nx");
    await expect.poll(() => text).toContain('"protocol"');
    const stopped = node.stop();
    socket.write("y");
    await closed;
    expect(text).toContain("HTTP/1.1 503 Service Unavailable");
    expect(text).toContain('"code":"SHUTTING_DOWN"');
    expect(node.coordinator.calls.length).toBe(0);
    await stopped;
  });
});
