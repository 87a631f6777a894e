/** etcd's JSON gateway over WebSockets: a request or response in each frame. */
import { once } from "node:events";
import { afterEach, beforeEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
const sockets: WebSocket[] = [];

beforeEach(async () => {
  node = await startNode();
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.terminate();
  await node.stop();
});

// biome-ignore lint/suspicious/noExplicitAny: tests read responses of any shape.
type Json = any;

async function talk(path: string, protocols: string[] = []) {
  const socket = new WebSocket(`ws://127.0.0.1:${node.port}${path}`, protocols);
  sockets.push(socket);
  const frames: Json[] = [];
  socket.on("message", data => frames.push(JSON.parse(String(data))));
  const closed = new Promise<number>(resolve => socket.once("close", resolve));
  await once(socket, "open");
  return {
    socket,
    frames,
    closed,
    say: (message: object | string): void =>
      socket.send(typeof message === "string" ? message : JSON.stringify(message)),
  };
}

test("an event names its watch, and contains the exact bytes", async () => {
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
  const { frames, say } = await talk("/v3/watch");
  say({ create_request: { key: "/w==", watch_id: 7 } });
  await expect.poll(() => frames.length).toBe(1);
  const { connection, context } = node.coordinator.lastCall;
  const revisions = { createRevision: rev(13), modRevision: rev(13), version: 1 };
  const changes = [{ kind: "put" as const, key: "\xff", value: "\xc3\xa9", ...revisions }];
  connection.push({ event: "watch", id: context.id ?? 0, revision: rev(13), changes });
  await expect.poll(() => frames.length).toBe(2);
  expect(frames[1].result).toMatchObject({
    watch_id: "7",
    events: [{ kv: { key: "/w==", value: "w6k=" } }],
  });
});

test.each(["/v3/watch", "/v3beta/watch", "/v3alpha/watch"])(
  "%s takes any number of watches, and cancels them",
  async path => {
    node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
    const { frames, say } = await talk(path);
    say('{"create_request":{"key":"aw=="}}\n');
    await expect.poll(() => frames.length).toBe(1);
    const first = node.coordinator.lastCall;
    say({ createRequest: { key: "bA==", watchId: "7" } });
    await expect.poll(() => frames.length).toBe(2);
    const revisions = { createRevision: rev(13), modRevision: rev(13), version: 1 };
    first.connection.push({
      event: "watch",
      id: first.context.id ?? 0,
      revision: rev(13),
      changes: [{ kind: "put", key: "k", value: "v", ...revisions }],
    });
    await expect.poll(() => frames.length).toBe(3);
    expect(frames).toMatchObject([
      { result: { created: true, header: { revision: `${rev(12)}` } } },
      { result: { created: true, watch_id: "7" } },
      { result: { events: [{ kv: { key: "aw==", value: "dg==", mod_revision: `${rev(13)}` } }] } },
    ]);
    say({ cancel_request: { watch_id: 7 } });
    await expect.poll(() => node.coordinator.lastCall.cancelled).toBe(true);
  },
);

test("keep-alives go over one connection, and an ended lease has no TTL", async () => {
  node.coordinator.scripts["lease.keepalive"] = call => {
    const { lease } = call.params as { readonly lease: string };
    if (lease === "7b") call.succeed({ lease, ttlMs: 9_000 });
    else call.fail({ code: "NO_SUCH_LEASE", message: "no such lease" });
  };
  const { frames, say } = await talk("/v3/lease/keepalive");
  say({ ID: 123 });
  say({ ID: "123" });
  say({ ID: "124" });
  await expect.poll(() => frames.length).toBe(3);
  expect(frames.map(({ result }) => [result.ID, result.TTL])).toEqual([
    ["123", "9"],
    ["123", "9"],
    ["124", undefined],
  ]);
});

test("an invalid request ends a stream with an error, and so does a node that stops", async () => {
  const garbled = await talk("/v3/watch");
  garbled.say("{");
  expect(await garbled.closed).toBe(1011);
  expect(garbled.frames).toMatchObject([{ error: { grpc_code: 3, http_code: 400 } }]);
  const idle = await talk("/v3/watch");
  await node.stop();
  expect(await idle.closed).toBe(1011);
  expect(idle.frames).toMatchObject([{ error: { message: "etcdserver: server stopped" } }]);
});

test("a client that closes its connection ends its watches", async () => {
  node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
  const { frames, say, socket } = await talk("/v3/watch");
  say({ create_request: { key: "aw==" } });
  await expect.poll(() => frames.length).toBe(1);
  socket.close();
  await expect.poll(() => node.coordinator.lastCall.connection.closed).toBe("kept");
});

test("a token may be offered as a subprotocol, and callers without a subprotocol get an explanation", async () => {
  const { socket } = await talk("/v3/watch", ["Bearer", "token"]);
  expect(socket.protocol).toBe("Bearer");
  const { status, headers, json } = await node.ask("GET", "/v3/watch");
  expect([status, headers["allow"]]).toEqual([405, "POST"]);
  expect(json).toMatchObject({ code: 12, message: expect.stringContaining("METHOD_NOT_ALLOWED") });
  await expect(talk("/v3/kv/put")).rejects.toThrow("405");
});
