/** Large JSON responses whose values grow when they are escaped. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { jsonBody } from "../../src/api/http/json-body.js";
import { sourceOf } from "../../src/api/http/socket.js";
import { sendResult } from "../../src/api/http/unary-calls.js";
import { JsonFrames } from "../../src/api/websocket/json-frames.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.stop());

const value = "\u0001".repeat(600_000);

/** Returns a function that reports the longest text that `JSON.stringify` has built since. */
function watchStringify(): () => number {
  const spy = vi.spyOn(JSON, "stringify");
  onTestFinished(() => spy.mockRestore());
  return () => Math.max(...spy.mock.results.map(result => String(result.value).length));
}

test("the encoder produces the same bytes as JSON.stringify", () => {
  const all = String.fromCharCode(...Array.from({ length: 300 }, (_, code) => code));
  const data = Object.freeze({
    7: [`${all}€😀`, null, undefined, { all, absent: undefined }],
    halfPair: `${all}\ud800`,
    [all]: `${"\n".padEnd(262_143, "a")}😀`,
    last: value.slice(0, 100),
  });
  for (const one of [data, [value]]) {
    const expected = Buffer.from(`é${JSON.stringify(one)}\n`);
    expect(expected.equals(jsonBody(one, Infinity, "é", "\n") as Buffer)).toBe(true);
  }
});

test("an HTTP response is not escaped on the heap", async () => {
  node.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value, revision: 2 });
  const longest = watchStringify();
  const { json } = await node.ask("GET", "/v1/kv/a");
  expect(json.value === value).toBe(true);
  expect(longest()).toBeLessThan(value.length);
});

test("a WebSocket response is not escaped on the heap", async () => {
  node.coordinator.scripts["kv.get"] = call => call.succeed({ value });
  const socket = new WebSocket(`ws://127.0.0.1:${node.port}/v1/ws`, "holdfast.v1.json");
  onTestFinished(() => socket.terminate());
  const longest = watchStringify();
  const hello = { hello: { v: 1, client: "00112233445566aa" } };
  socket.on("open", () =>
    socket.send(JSON.stringify([hello, { id: 1, op: "kv.get", params: { key: "a" } }])),
  );
  const response = await new Promise<{ ok?: { value: string } }>(resolve =>
    socket.on("message", data => {
      for (const message of JSON.parse(String(data))) if (message.id === 1) resolve(message);
    }),
  );
  expect(response.ok?.value === value).toBe(true);
  expect(longest()).toBeLessThan(value.length);
});

test.each([false, true])(
  "an HTTP response is charged while it waits for time (client disconnects: %s)",
  disconnects => {
    const waiting: (() => void)[] = [];
    const slices = {
      isSpent: true,
      now: (work: () => void) => work(),
      later: waiting.push.bind(waiting),
    };
    const context = { slices, jsonCodec: new FieldCodec({} as never, "json") };
    const send = vi.fn();
    const request = { raw: { socket: { destroyed: false } } };
    const reply = { request, raw: {}, code: () => ({ header: () => ({ send }) }) };
    const { account } = sourceOf(request.raw as never);
    sendResult(context as never, reply as never, 200, { value });
    expect(send).not.toHaveBeenCalled();
    expect(account.responseBytes).toBeGreaterThan(value.length);
    request.raw.socket.destroyed = disconnects;
    for (const work of waiting) work();
    expect([send.mock.calls.length, account.responseBytes]).toEqual([disconnects ? 0 : 1, 0]);
  },
);

test("later frames and the close wait behind a frame that is encoded in steps", () => {
  const waiting: (() => void)[] = [];
  const slices = {
    isSpent: true,
    now: (work: () => void) => work(),
    later: waiting.push.bind(waiting),
  };
  const seen: unknown[] = [];
  const socket = { send: (frame: unknown) => seen.push(JSON.parse(String(frame))[0].id) };
  const grew = vi.fn();
  const frames = new JsonFrames({ socket, slices, account: {}, grew } as never);
  frames.send([{ id: 1, ok: { value } }] as never, value.length);
  frames.send([{ id: 2, ok: {} }] as never, 16);
  frames.closeWith(() => seen.push("close"));
  expect(seen).toEqual([]);
  expect(frames.bytes).toBeGreaterThan(2 * value.length);
  for (const work of waiting) work();
  expect([seen, frames.bytes]).toEqual([[1, 2, "close"], 0]);
  expect(grew).toHaveBeenCalled();
});
