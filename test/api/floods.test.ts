/** Clients that send more than the node can handle at once, beside one that sends little. */
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { frame } from "../../src/etcd/grpc/frames.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { int64 } from "../../src/etcd/v3/values.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const MANY = 300_000;
const KEEP_ALIVE = frame(new MessageType("LeaseRequest").encode({ ID: int64("5bef3d2a1c0b4e6b") }));
const KEEP_ALIVES = Buffer.alloc(MANY * KEEP_ALIVE.length, KEEP_ALIVE);

let node: NodeUnderTest;
let client: ClientHttp2Session;

beforeEach(async () => {
  node = await startNode();
  node.coordinator.scripts["lease.keepalive"] = call => call.succeed({ ttlMs: 5_000 });
  client = connect(node.url);
  client.on("error", () => {});
});
afterEach(async () => {
  client.destroy();
  await node.stop();
});

function open(method: string): ClientHttp2Stream {
  const stream = client.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    te: "trailers",
  });
  stream.on("error", () => {});
  return stream;
}

const handled = (): number => node.coordinator.calls.length;

/** How long another client waits for each of its requests. */
async function waitsMs(count: number): Promise<number[]> {
  const measured: number[] = [];
  for (let n = 0; n < count; n++) {
    const beganMs = performance.now();
    expect((await node.ask("GET", "/v1/kv/x")).status).toBe(200);
    measured.push(performance.now() - beganMs);
  }
  return measured;
}

describe("300,000 keep-alives in one gRPC stream", () => {
  test("delay no other client, neither while they arrive nor after their sender has left", async () => {
    const stream = open("Lease/LeaseKeepAlive").resume();
    stream.write(KEEP_ALIVES);
    await expect.poll(handled).toBeGreaterThan(1_000);
    expect(Math.max(...(await waitsMs(20)))).toBeLessThan(2_000);
    client.destroy();
    expect(Math.max(...(await waitsMs(5)))).toBeLessThan(2_000);
    const after = handled();
    await waitsMs(5);
    expect(handled()).toBe(after + 5);
  });

  test("wait at their sender while the cluster does not answer", async () => {
    node.coordinator.scripts["lease.keepalive"] = () => {};
    const stream = open("Lease/LeaseKeepAlive").resume();
    stream.write(KEEP_ALIVES);
    await expect.poll(handled).toBe(256);
    await waitsMs(20);
    expect([handled(), stream.writableNeedDrain]).toEqual([256 + 20, true]);
    const [first] = node.coordinator.calls;
    first?.succeed({ ttlMs: 5_000 });
    await expect.poll(handled).toBe(256 + 20 + 1);
  });

  test("wait at their sender while it does not read the answers", async () => {
    const stream = open("Lease/LeaseKeepAlive").pause();
    stream.write(KEEP_ALIVES);
    await once(stream, "response");
    let before = -1;
    // The client's own window takes some thousand answers.
    while (handled() > before + 20) {
      before = handled();
      await waitsMs(20);
    }
    expect(handled()).toBeLessThan(MANY / 4);
    expect(stream.writableNeedDrain).toBe(true);
  });
});

/** As grpc's description of its protocol has it. */
test("a call that is answered early is reset without an error, and its client sends no more", async () => {
  const refused = open("KV/Nothing").resume();
  refused.write(KEEP_ALIVES);
  const [headers] = await once(refused, "response");
  expect(headers).toMatchObject({ "grpc-status": "12", "grpc-accept-encoding": "identity,gzip" });
  node.coordinator.scripts["lease.keepalive"] = call =>
    handled() > 3
      ? call.fail({ code: "NO_QUORUM", message: "no" })
      : call.succeed({ ttlMs: 5_000 });
  const failed = open("Lease/LeaseKeepAlive").resume();
  failed.write(KEEP_ALIVES);
  const [trailers] = await once(failed, "trailers");
  expect(trailers).toMatchObject({ "grpc-status": "14" });
  await expect.poll(() => [refused.closed, failed.closed]).toEqual([true, true]);
  expect([refused.rstCode, failed.rstCode]).toEqual([0, 0]);
});

test("keep-alives over a WebSocket wait at their sender while the cluster does not answer", async () => {
  node.coordinator.scripts["lease.keepalive"] = () => {};
  const socket = new WebSocket(`ws://127.0.0.1:${node.port}/v3/lease/keepalive`);
  await once(socket, "open");
  for (let n = 0; n < MANY / 10; n++) socket.send('{"ID":"7"}');
  await expect.poll(handled).toBeGreaterThanOrEqual(256);
  let before = -1;
  while (handled() > before + 20) {
    before = handled();
    await waitsMs(20);
  }
  // What had arrived before the pause is still handled.
  expect(handled()).toBeLessThan(MANY / 20);
  socket.terminate();
});
