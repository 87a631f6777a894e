/** Every transport charges the node's memory budget, and gives all of it back. */
import { once } from "node:events";
import { type ClientHttp2Session, connect } from "node:http2";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { afterEach, describe, expect, test } from "vitest";
import { NO_MEMORY } from "../../src/api/overload/memory.js";
import { frame as grpcFrame } from "../../src/etcd/grpc/frames.js";
import type { ApiOptions } from "../../src/server/listeners/index.js";
import { FRAME } from "../../src/transport/http2/protocol.js";
import { CONNECTION_BYTES } from "../../src/transport/memory/budget.js";
import { Socket } from "../e2e/harness/socket.js";
import {
  grpc,
  HOLDING,
  Hog,
  http2,
  incompleteHeaders,
  MANY_VALUES,
  NOT_READING,
  pipelined,
  post,
  posted,
  session,
  times,
} from "./hogs.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const MIB = 1024 * 1024;
const BUDGET_BYTES = 4 * MIB;
const QUICKLY = { interval: 5, timeout: 20_000 };
const LARGE = { key: "large", value: "v".repeat(500_000), createRevision: 2, modRevision: 2 };

let node: NodeUnderTest;
const hogs: Hog[] = [];
afterEach(async () => {
  for (const { socket } of hogs.splice(0)) socket.destroy();
  await node.stop();
});

async function start(options: Partial<ApiOptions> = {}): Promise<void> {
  node = await startNode({ memoryBytes: () => BUDGET_BYTES, ...options });
  const { scripts } = node.coordinator;
  scripts["lease.keepalive"] = call => call.succeed({ lease: "1", ttlMs: 5_000 });
  scripts["watch.start"] = call => call.succeed({ revision: 1 });
  scripts["kv.put"] = call => call.succeed({ key: "k", revision: 2 });
  scripts["kv.get"] = call => call.succeed(LARGE);
  scripts["kv.range"] = call =>
    call.succeed({ records: [LARGE], count: 1, more: false, revision: 2 });
}

function hog(bytes: Buffer, options?: ConstructorParameters<typeof Hog>[2]): Hog {
  const one = new Hog(node.port, bytes, options);
  hogs.push(one);
  return one;
}

const received = (one: Hog) => expect.poll(() => one.received, QUICKLY);
const used = () => expect.poll(() => node.api.memoryBytes(), QUICKLY);

/** Sums the series of a metric. A scrape that the budget rejects counts as NaN. */
async function metric(name: string): Promise<number> {
  const { status, text } = await node.ask("GET", "/metrics", { headers: { connection: "close" } });
  const lines = text.split("\n").filter(line => line.startsWith(name));
  return status === 200
    ? lines.reduce((sum, line) => sum + Number(line.split(" ")[1]), 0)
    : Number.NaN;
}

/** Checks that the hogs are stopped, a holder is served, and no charge outlives its connection. */
async function survives(bytes: Buffer, count: number, reads = true): Promise<void> {
  const holder = await Socket.hello(node.url);
  for (let made = 0; made < count; made += 1) hog(bytes, { reads });
  await expect
    .poll(() => metric("holdfast_client_memory_refusals_total"), QUICKLY)
    .toBeGreaterThan(0);
  holder.send([{ id: 1, op: "lease.keepalive", params: { lease: "1" } }]);
  expect(await holder.answered(1)).toHaveProperty("ok");
  await used().toBeLessThanOrEqual(BUDGET_BYTES);
  for (const { socket } of hogs.splice(0)) socket.resetAndDestroy();
  await used().toBe(CONNECTION_BYTES);
  holder.cut();
}

describe("the budget limits", () => {
  test.each(Object.entries(HOLDING))("%s", async (_name, bytes) => {
    await start();
    const sent = bytes();
    await survives(sent, sent.length > 900_000 ? 5 : 1);
  });

  test.each(Object.entries(NOT_READING))("unread responses over %s", async (_name, bytes) => {
    await start();
    await survives(bytes(), 1, false);
  });

  test("incomplete headers", async () => {
    await start();
    await survives(incompleteHeaders(), 40);
  });

  test("pipelined requests", async () => {
    await start();
    node.coordinator.scripts["lease.list"] = () => {};
    await survives(pipelined(), 1, false);
  });
});

describe("a client is told why the node rejects", () => {
  const kinds = [
    "incomplete bodies",
    "incomplete WebSocket frames",
    "incomplete frames for etcd's gateway",
    "watches on a WebSocket",
  ] as const;
  test("HTTP/2 requests", async () => {
    await start({ memoryBytes: () => MIB });
    await received(hog(HOLDING["HTTP/2 requests"](60))).toContain(NO_MEMORY.message);
  });

  test.each(kinds)("%s", async kind => {
    await start({ memoryBytes: () => MIB });
    await received(hog(HOLDING[kind]())).toContain(NO_MEMORY.message);
  });
});

/** Node's HTTP/2 client uses freed memory if it is destroyed while it is processing input. */
async function disconnect(client: ClientHttp2Session): Promise<void> {
  await setImmediate();
  client.destroy();
}

test("a call of etcd's gateway that is rejected over HTTP/2 gets etcd's code", async () => {
  await start({ memoryBytes: () => MIB });
  const client = connect(node.url).on("error", () => {});
  const headers = { ":method": "POST", ":path": "/v3/kv/put" };
  const streams = times(100, () => client.request(headers).on("error", () => {}));
  expect(JSON.parse(await Promise.any(streams.map(text)))).toMatchObject({ code: 14 });
  await disconnect(client);
});

test("an EventSource that is rejected over HTTP/2 receives a retry delay", async () => {
  await start({ memoryBytes: () => MIB });
  const client = connect(node.url).on("error", () => {});
  const headers = { ":path": "/v1/watch?key=k", accept: "text/event-stream" };
  const streams = times(100, () => client.request(headers).on("error", () => {}));
  // Node 24 reports a premature close if reading begins after an HTTP/2 stream has closed.
  const firstBody = Promise.any(streams.map(text));
  // The budget may also reset a stream, after which an EventSource reconnects too.
  const responses = await Promise.allSettled(streams.map(stream => once(stream, "response")));
  const statuses = responses.flatMap(one =>
    one.status === "fulfilled" ? one.value[0][":status"] : [],
  );
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect(await firstBody).toBe(": OVERLOADED\nretry: 1000\n\n");
  await disconnect(client);
});

const EVICTIONS = 'holdfast_client_memory_refusals_total{kind="eviction"}';

/** Requests watches in one frame, and returns the error code of the last watch. */
async function watch(socket: Socket, count: number, firstId = 1, key = "k") {
  socket.send(times(count, at => ({ id: firstId + at, op: "watch.start", params: { key } })));
  return (await socket.answered(firstId + count - 1)).error?.code;
}

/** Starts watches until not even one more fits, and returns the next request id. */
async function fill(socket: Socket): Promise<number> {
  let id = 1;
  for (const count of [200, 20, 1]) {
    while ((await watch(socket, count, id)) !== "OVERLOADED") id += count;
    id += count;
  }
  return id;
}

test("a watch that has started is charged less than 2 KiB", async () => {
  await start();
  const socket = await Socket.hello(node.url);
  await watch(socket, 100);
  await used().toBeLessThan(CONNECTION_BYTES + 100 * 2_048);
  socket.cut();
});

test("a keep-alive is charged for the renewal of each of its leases", async () => {
  await start();
  node.coordinator.scripts["lease.keepalive"] = () => {};
  const socket = await Socket.hello(node.url);
  socket.send([{ id: 1, op: "lease.keepalive", params: { leases: Array(1_000).fill("1") } }]);
  await used().toBeGreaterThan(300_000);
  socket.cut();
});

describe("a connection whose watches have used up the budget", () => {
  test("can still release a lock and revoke a lease", async () => {
    await start({ memoryBytes: () => MIB });
    const socket = await Socket.hello(node.url);
    const id = await fill(socket);
    socket.send([
      { id, op: "lock.release", params: { key: "k".repeat(3_000) } },
      { id: id + 1, op: "lease.revoke", params: { lease: "1" } },
    ]);
    await expect
      .poll(() => node.coordinator.calls.slice(-2).map(({ name }) => name), QUICKLY)
      .toEqual(["lock.release", "lease.revoke"]);
    socket.cut();
  });

  test("can still revoke a lease over gRPC", async () => {
    await start({ memoryBytes: () => MIB });
    const watches = times(200, at => grpc(2 * at + 1, "Watch/Watch", Buffer.alloc(0)));
    const revoke = grpc(401, "Lease/LeaseRevoke", grpcFrame(Buffer.of(8, 1)));
    await received(hog(http2(...watches, revoke))).toContain("memory budget");
    await expect
      .poll(() => node.coordinator.calls.map(({ name }) => name), QUICKLY)
      .toContain("lease.revoke");
  });

  test("stays open when it sends a large frame, whose requests are rejected", async () => {
    await start();
    const socket = await Socket.hello(node.url);
    expect(await watch(socket, 100, await fill(socket), "k".repeat(3_900))).toBe("OVERLOADED");
    socket.cut();
  });

  test("is not closed to make room for the watches of other connections", async () => {
    await start({ memoryBytes: () => 2 * MIB });
    const sockets = await Promise.all(times(4, () => Socket.hello(node.url)));
    for (const socket of sockets) await fill(socket);
    expect(await metric(EVICTIONS)).toBe(0);
    for (const socket of sockets) socket.cut();
  });
});

test("closing a WebSocket because of an incomplete frame counts as an eviction", async () => {
  await start({ memoryBytes: () => MIB });
  await received(hog(HOLDING["incomplete WebSocket frames"]())).toContain(NO_MEMORY.message);
  await expect.poll(() => metric(EVICTIONS), QUICKLY).toBe(1);
});

test("an evicted gRPC write that has started is reset, and not reported as rejected", async () => {
  let budgetBytes = BUDGET_BYTES;
  await start({ memoryBytes: () => budgetBytes });
  node.coordinator.scripts["kv.put"] = () => {};
  // A `PutRequest` with a value of 49,152 bytes, on a stream that the client does not end.
  const put = Buffer.concat([Buffer.from("0a016b12808003", "hex"), Buffer.alloc(49_152)]);
  const writer = hog(http2(grpc(1, "KV/Put", grpcFrame(put))));
  await expect.poll(() => node.coordinator.calls.length, QUICKLY).toBe(1);
  budgetBytes = 8 * CONNECTION_BYTES;
  hog(Buffer.alloc(0));
  await received(writer).toContain(
    `\0\0\x04${String.fromCharCode(FRAME.reset)}\0\0\0\0\x01\0\0\0\x02`,
  );
  expect(writer.received).not.toContain("memory budget");
});

test("one gRPC response may be larger than the budget", async () => {
  await start({ memoryBytes: () => 8 * MIB });
  const records = times(20, () => LARGE);
  node.coordinator.scripts["kv.range"] = call =>
    call.succeed({ records, count: records.length, more: false, revision: 2 });
  const range = grpcFrame(Buffer.from("0a016112017a", "hex"));
  for (const _ of ["first", "second"]) {
    const reader = hog(http2(grpc(1, "KV/Range", range)));
    await received(reader).toContain("vvvv");
    expect(await metric(EVICTIONS)).toBe(0);
    reader.socket.resetAndDestroy();
    await used().toBe(0);
  }
});

test("an open connection is not charged for the requests that have been answered", async () => {
  await start();
  const put = { op: "kv.put", params: { key: "k", value: "v".repeat(100_000) } };
  await received(
    hog(session([{ id: 1, ...put }], [{ id: 2, op: "kv.get", params: { key: "k" } }])),
  ).toMatch(/"id":2,"ok".*}]$/);
  await received(hog(posted("/v1/kv/put", JSON.stringify(put.params)))).toContain("200 OK");
  await used().toBe(2 * CONNECTION_BYTES);
});

// Only Linux has the address 127.0.0.2 by default.
test.runIf(process.platform === "linux")(
  "a client that holds little makes room by evicting the address that holds the most",
  async () => {
    await start();
    const holding = post("/v1/kv/put", "Content-Length: 50000\r\n");
    const greedy = times(60, () => hog(holding, { localAddress: "127.0.0.2" }));
    await expect
      .poll(() => greedy.some(one => one.received.includes("OVERLOADED")), QUICKLY)
      .toBe(true);
    const body = JSON.stringify({ key: "k", value: "v".repeat(1_000_000) });
    await received(hog(posted("/v1/kv/put", body))).toContain("200 OK");
    expect(await metric(EVICTIONS)).toBeGreaterThan(0);
  },
);

test("a connection that the budget has no room for is closed", async () => {
  await start({ memoryBytes: () => 8 * CONNECTION_BYTES });
  const idle = times(10, () => hog(Buffer.alloc(0)));
  await expect.poll(() => idle.filter(({ socket }) => socket.destroyed).length, QUICKLY).toBe(3);
});

test("with access control, only a client that has logged in can exceed the anonymous share", async () => {
  await start({ memoryBytes: () => 64 * MIB });
  Object.assign(node.coordinator, {
    enforcesPermissions: true,
    identify: (proof: unknown, address: string, done: (caller: object) => void) =>
      done({ user: proof === null ? 0 : 7, credential: 0, name: "", address, revision: 1 }),
  });
  const uploads = (headers: string): Hog[] =>
    times(8, () => hog(post("/v1/kv/put", `${headers}Content-Length: 2000000\r\n`)));
  const rejected = (all: Hog[]): number => all.filter(one => one.received !== "").length;
  const anonymous = uploads("");
  await expect.poll(() => rejected(anonymous), QUICKLY).toBe(6);
  const known = uploads("Authorization: Bearer token\r\n");
  await used().toBeGreaterThan(10 * 2_400_000);
  expect(rejected(known)).toBe(0);
});

test("a request with too many values fails, and its WebSocket stays open", async () => {
  await start();
  const socket = await Socket.hello(node.url);
  socket.send([
    { id: 1, op: "kv.get", params: { key: times(20_000, () => 0) } },
    { id: 2, op: "kv.put", params: { key: "k", value: "v" } },
  ]);
  expect((await socket.answered(1)).error?.code).toBe("INVALID_PARAMETER");
  expect(await socket.answered(2)).toHaveProperty("ok");
  socket.cut();
});

describe("too many values are rejected before they are decoded from", () => {
  test.each(Object.entries(MANY_VALUES))("%s", async (_name, bytes) => {
    await start({ memoryBytes: () => 64 * MIB });
    await received(hog(bytes())).toContain("values in one request exceeded");
    expect(node.coordinator.calls).toEqual([]);
  });
});
