/** gRPC on the client port: its framing, and that HTTP/1.1 on the same port is unaffected. */
import { once } from "node:events";
import { connect } from "node:net";
import { gzipSync } from "node:zlib";
import fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { parseTimeout } from "../../src/etcd/grpc/deadline.js";
import { frame, MessageReader } from "../../src/etcd/grpc/frames.js";
import { encodeStatusMessage } from "../../src/etcd/grpc/status.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { byteString, bytesOf, hexOf, int64, numberOf } from "../../src/etcd/v3/values.js";
import { nodeClock } from "../../src/server/ports/index.js";
import { encodeHeaders } from "../../src/transport/http2/hpack.js";
import { FLAG, FRAME } from "../../src/transport/http2/protocol.js";
import { FrameClient, frame as frameOf } from "../http2/frames.js";
import { GrpcClient } from "./grpc-client.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

describe("messages in a stream of bytes", () => {
  test("are the same however the stream is cut", () => {
    fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 }),
        fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 }),
        (messages, cuts) => {
          const bytes = Buffer.concat(messages.map(frame));
          const read: string[] = [];
          const reader = new MessageReader(100, false);
          for (let at = 0, cut = 0; at < bytes.length; cut += 1) {
            const end = at + (cuts[cut % cuts.length] ?? 1);
            reader.push(bytes.subarray(at, end));
            for (let one = reader.next(); one !== null; one = reader.next())
              read.push(one.toString("hex"));
            at = end;
          }
          expect(read).toEqual(messages.map(one => Buffer.from(one).toString("hex")));
          expect(reader.isComplete).toBe(true);
        },
      ),
    );
  });

  test("are refused if they are too large, also when compressed", () => {
    const read = (framed: Buffer, gzip: boolean) => {
      const reader = new MessageReader(100, gzip);
      reader.push(framed);
      return reader.next();
    };
    expect(() => read(frame(Buffer.alloc(101)), true)).toThrow(
      "grpc: received message larger than max (101 vs. 100)",
    );
    const packed = frame(gzipSync(Buffer.alloc(10_000)));
    packed[0] = 1;
    expect(() => read(packed, true)).toThrow("larger than max");
    expect(() => read(packed, false)).toThrow("compressed flag");
  });
});

test.each([
  [undefined, null],
  ["100m", 100],
  ["2S", 2000],
  ["1500u", 2],
  ["99999999H", null],
  ["", undefined],
  ["5", undefined],
  ["123456789S", undefined],
])("a timeout of %s is %s ms", (header, ms) => expect(parseTimeout(header)).toBe(ms));

test("a status message is percent-encoded where it is not plain", () => {
  expect(encodeStatusMessage("etcdserver: no leader")).toBe("etcdserver: no leader");
  expect(encodeStatusMessage("100% café\n")).toBe("100%25 caf%C3%A9%0A");
  expect(encodeStatusMessage("\ud800")).toBe("%EF%BF%BD");
});

test("ids and revisions are the same after a conversion", () => {
  fc.assert(
    fc.property(fc.bigInt({ min: 1n, max: 2n ** 63n - 1n }), id => {
      const hex = id.toString(16);
      expect(hexOf(int64(hex))).toBe(hex);
      const message = new MessageType("LeaseRequest");
      expect(hexOf(message.decode(message.encode({ ID: int64(hex) })).ID)).toBe(hex);
      expect(message.toJson({ ID: int64(hex) })).toEqual({ ID: String(id) });
    }),
  );
  expect(numberOf(int64((2 ** 53 - 1).toString(16)))).toBe(2 ** 53 - 1);
});

describe("on the client port", () => {
  let node: NodeUnderTest;
  let client: GrpcClient;
  beforeEach(async () => {
    node = await startNode();
    client = new GrpcClient(node.url);
  });
  afterEach(async () => {
    client.close();
    await node.stop();
  });

  const PUT = ["PutRequest", "PutResponse"] as const;

  test("a put writes the node's keyspace", async () => {
    node.coordinator.scripts["kv.put"] = call => call.succeed({ key: "k", revision: rev(7) });
    const { status, responses } = await client.ask("/etcdserverpb.KV/Put", PUT, {
      key: bytesOf("k\xff"),
      value: bytesOf("v"),
      lease: int64("7b"),
    });
    expect(status).toBe("0");
    expect(node.coordinator.lastCall.params).toEqual({ key: "k\xff", value: "v", lease: "7b" });
    expect(responses[0]?.header?.revision).toMatchObject(int64(rev(7).toString(16)));
  });

  test("failures have etcd's codes and texts", async () => {
    const empty = await client.ask("/etcdserverpb.KV/Put", PUT, {});
    expect(empty).toMatchObject({ status: "3", message: "etcdserver: key is not provided" });
    node.coordinator.scripts["kv.put"] = call =>
      call.fail({ code: "NO_SUCH_LEASE", message: "none" });
    const ended = await client.ask("/etcdserverpb.KV/Put", PUT, { key: bytesOf("k") });
    expect(ended).toMatchObject({ status: "5", message: "etcdserver: requested lease not found" });
    const reasons = { certificate: "7", token: "16" };
    for (const [reason, status] of Object.entries(reasons)) {
      node.coordinator.scripts["kv.put"] = call =>
        call.fail({ code: "NOT_AUTHENTICATED", message: "no", details: { reason } });
      const unknown = await client.ask("/etcdserverpb.KV/Put", PUT, { key: bytesOf("k") });
      expect(unknown.status).toBe(status);
    }
    expect(await client.ask("/etcdserverpb.KV/Nothing", PUT, {})).toMatchObject({
      status: "12",
      message: "unknown method Nothing for service etcdserverpb.KV",
    });
    expect(await client.ask("/nobody/Put", PUT, {})).toMatchObject({
      status: "12",
      message: "unknown service nobody",
    });
  });

  test("a call ends at its deadline", async () => {
    node.coordinator.scripts["kv.put"] = () => {};
    const late = await client.ask(
      "/etcdserverpb.KV/Put",
      PUT,
      { key: bytesOf("k") },
      { "grpc-timeout": "20m" },
    );
    expect(late.status).toBe("4");
  });

  test("all pages of a range are one response", async () => {
    const keys = ["a", "b", "c", "d", "e"];
    node.coordinator.scripts["kv.range"] = call => {
      const { after = "" } = call.params as { after?: string };
      const rest = keys.filter(key => key > after);
      const records = rest
        .slice(0, 2)
        .map(key => ({ key, createRevision: rev(2), modRevision: rev(2) }));
      call.succeed({ records, count: keys.length, more: rest.length > 2, revision: rev(9) });
    };
    const range = ["RangeRequest", "RangeResponse"] as const;
    const all = { key: bytesOf("\0"), range_end: bytesOf("\0") };
    const { responses } = await client.ask("/etcdserverpb.KV/Range", range, all);
    expect(responses[0]?.kvs.map(({ key }) => byteString(key))).toEqual(keys);
    expect(node.coordinator.lastCall.params).toMatchObject({
      prefix: "",
      after: "d",
      revision: rev(9),
    });
  });

  test("HTTP/1.1 is served, also if its first bytes arrive in small pieces", async () => {
    const socket = connect(node.port, "127.0.0.1");
    socket.setNoDelay();
    for (const piece of [
      "P",
      "OST /v1/kv/get HTTP/1.1\r\nHost: localhost\r\n",
      "content-length: 0\r\n\r\n",
    ]) {
      socket.write(piece);
      await new Promise(resolve => setImmediate(resolve));
    }
    const [answer] = (await once(socket, "data")) as [Buffer];
    expect(answer.toString()).toMatch(/^HTTP\/1\.1 400 /);
    socket.destroy();
    expect((await node.ask("GET", "/health")).status).toBe(200);
  });

  test("a connection that sends nothing is closed without a response after its time limit", async () => {
    const impatient = await startNode({ times: { headersTimeoutMs: 50 } });
    const socket = connect(impatient.port, "127.0.0.1");
    await once(socket.resume(), "close");
    expect(socket.bytesRead).toBe(0);
    await impatient.stop();
  });

  test("a client that answers no pings is disconnected, and its calls end", async () => {
    // The limits of 30 and 20 seconds, sooner.
    const after = (ms: number, callback: () => void) =>
      nodeClock.after(ms === 30_000 || ms === 20_000 ? 50 : ms, callback);
    const other = await startNode({ clock: { ...nodeClock, after } });
    const mute = new FrameClient(other.port);
    const headers = encodeHeaders([
      [":method", "POST"],
      [":scheme", "http"],
      [":path", "/etcdserverpb.KV/Put"],
      ["content-type", "application/grpc"],
    ]);
    mute.send(frameOf(FRAME.headers, FLAG.endHeaders, 1, headers));
    await expect.poll(() => mute.isClosed).toBe(true);
    expect(mute.received.some(({ type }) => type === FRAME.ping)).toBe(true);
    await other.stop();
  });

  test("a client with a call is pinged at the next check, also if it was idle at the last", async () => {
    const checks: (() => void)[] = [];
    const after = (ms: number, callback: () => void) => {
      if (ms !== 30_000) return nodeClock.after(ms, callback);
      checks.push(callback);
      return () => {};
    };
    const other = await startNode({ clock: { ...nodeClock, after } });
    other.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
    const mute = new FrameClient(other.port);
    const headers = encodeHeaders([
      [":method", "POST"],
      [":scheme", "http"],
      [":path", "/etcdserverpb.Watch/Watch"],
      ["content-type", "application/grpc"],
    ]);
    const create = new MessageType("WatchRequest").encode({
      create_request: { key: bytesOf("k") },
    });
    mute.send(frameOf(FRAME.headers, FLAG.endHeaders, 1, headers));
    mute.send(frameOf(FRAME.data, 0, 1, frame(create)));
    const has = (wanted: number) => mute.received.some(({ type }) => type === wanted);
    await expect.poll(() => has(FRAME.data)).toBe(true);
    for (const check of checks.splice(0)) check();
    await expect.poll(() => has(FRAME.ping)).toBe(true);
    await other.stop();
  });

  test("watches end with a code after which clients resume when the node stops", async () => {
    node.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
    const watch = client.open("/etcdserverpb.Watch/Watch", ["WatchRequest", "WatchResponse"]);
    watch.send({ create_request: { key: bytesOf("k") } });
    await watch.next();
    const stopped = node.stop();
    const { status, message } = await watch.end();
    expect({ status, message }).toEqual({ status: "14", message: "etcdserver: server stopped" });
    await stopped;
  });
});
