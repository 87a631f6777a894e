/**
 * The streams of one HTTP/2 connection share its limits in bytes, and small calls still succeed.
 */
import { once } from "node:events";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { API_LIMITS } from "../../src/api/limits.js";
import { frame } from "../../src/etcd/grpc/frames.js";
import { MessageType } from "../../src/etcd/v3/codec.js";
import { bytesOf } from "../../src/etcd/v3/values.js";
import { ERROR, FLAG, FRAME } from "../../src/transport/http2/protocol.js";
import { FrameClient, frame as frameOf, request } from "../http2/frames.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const LIMIT_BYTES = 1_000_000;
const key = bytesOf("k");
const put = (bytes: number): Buffer =>
  frame(new MessageType("PutRequest").encode({ key, value: Buffer.alloc(bytes) }));
const RANGE = frame(new MessageType("RangeRequest").encode({ key, range_end: bytesOf("l") }));

let node: NodeUnderTest;
let client: ClientHttp2Session;
beforeEach(async () => {
  const limits = { maxBufferedRequestBytes: LIMIT_BYTES, maxConnectionBacklogBytes: LIMIT_BYTES };
  node = await startNode({ limits: { ...API_LIMITS, ...limits } });
  node.coordinator.scripts["kv.put"] = call => call.succeed({ key: "k", revision: 2 });
  client = connect(node.url).on("error", () => {});
});
afterEach(async () => {
  client.destroy();
  await node.stop();
});

const open = (headers: Record<string, string>): ClientHttp2Stream =>
  client.request(headers).on("error", () => {});

interface Call {
  readonly stream: ClientHttp2Stream;
  /** Set once the headers of the response have arrived; `begun` if its status follows later. */
  state?: string;
}

/** Its response is not read. */
function call(method: string, metadata: Record<string, string> = {}): Call {
  const path = `/etcdserverpb.${method}`;
  const grpc = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
  const one: Call = { stream: open({ ...grpc, ...metadata }) };
  one.stream.on("response", headers => {
    one.state = String(headers["grpc-message"] ?? "begun");
  });
  return one;
}

function sent(method: string, body: Buffer): Call {
  const one = call(method);
  one.stream.end(body);
  return one;
}

async function statusOf({ stream }: Call): Promise<unknown> {
  const [trailers] = await once(stream.resume(), "trailers");
  return trailers["grpc-status"];
}

const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);
const having = (calls: readonly Call[], text: string): number =>
  calls.filter(({ state }) => state?.includes(text)).length;
const resetWith = (streams: readonly ClientHttp2Stream[], code: number): number =>
  streams.filter(({ rstCode }) => rstCode === code).length;

function answerRanges(bytes: number): void {
  const records = [{ key: "k", value: "v".repeat(bytes), createRevision: 2, modRevision: 2 }];
  node.coordinator.scripts["kv.range"] = one =>
    one.succeed({ records, count: 1, more: false, revision: 2 });
}

test("unfinished gRPC requests fail above the limit, and the rest can still be completed", async () => {
  const body = put(300_000);
  const calls = times(8, () => call("KV/Put"));
  for (const { stream } of calls)
    await new Promise(resolve => stream.write(body.subarray(0, -1), resolve));
  await expect.poll(() => having(calls, "unfinished requests")).toBe(5);
  expect(await statusOf(sent("KV/Put", put(1)))).toBe("0");
  for (const one of calls.filter(({ state }) => state === undefined)) {
    one.stream.end(body.subarray(-1));
    expect(await statusOf(one)).toBe("0");
  }
  expect(await statusOf(sent("KV/Put", put(900_000)))).toBe("0");
});

test("large headers count towards the limit", async () => {
  const calls = times(100, () => call("KV/Put", { padding: "x".repeat(15_000) }));
  await expect.poll(() => having(calls, "unfinished requests")).toBeGreaterThan(30);
});

test("unfinished HTTP requests are reset above the limit", async () => {
  const streams = times(8, () => open({ ":method": "PUT", ":path": "/v1/kv/k" }).resume());
  for (const stream of streams)
    await new Promise(resolve => stream.write(Buffer.alloc(300_000), resolve));
  await expect.poll(() => resetWith(streams, ERROR.enhanceYourCalm)).toBe(5);
});

test("a body that arrives byte by byte counts with the memory of its pieces", async () => {
  const raw = new FrameClient(node.port);
  const byte = frameOf(FRAME.data, 0, 1, Buffer.from(" "));
  raw.send(request(1, "/v1/kv/put", 0), ...times(5_000, () => byte));
  raw.send(frameOf(FRAME.data, FLAG.endStream, 1));
  await expect.poll(() => raw.endsOf(1)).toEqual([ERROR.enhanceYourCalm]);
  raw.socket.destroy();
});

test("a single response above the limit fails no other call", async () => {
  answerRanges(3 * LIMIT_BYTES);
  const large = sent("KV/Range", RANGE);
  await once(large.stream, "response");
  answerRanges(10);
  expect(await statusOf(sent("KV/Range", RANGE))).toBe("0");
  expect(await statusOf(sent("KV/Put", put(1)))).toBe("0");
  expect(await statusOf(large)).toBe("0");
});

test("reads that are sent at once and not read fail above the limit, and writes do not", async () => {
  answerRanges(700_000);
  const calls = times(10, () => sent("KV/Range", RANGE));
  await expect.poll(() => [having(calls, "begun"), having(calls, "unread")]).toEqual([3, 7]);
  expect(await statusOf(sent("KV/Put", put(1)))).toBe("0");
  for (const one of calls) if (one.state === "begun") expect(await statusOf(one)).toBe("0");
  expect(await statusOf(sent("KV/Range", RANGE))).toBe("0");
});

test("unread responses to writes are reset above twice the limit", async () => {
  const prev = { key: "k", value: "v".repeat(900_000), createRevision: 2, modRevision: 2 };
  node.coordinator.scripts["kv.put"] = one => one.succeed({ key: "k", revision: 3, prev });
  const streams = times(10, () => sent("KV/Put", put(1)).stream);
  await expect.poll(() => resetWith(streams, ERROR.internal)).toBe(7);
});

test("unread event streams are reset above twice the limit", async () => {
  node.coordinator.scripts["watch.start"] = one => one.succeed({ revision: 8 });
  const streams = times(5, () => open({ ":path": "/v1/watch?key=k" }));
  await Promise.all(streams.map(stream => once(stream, "response")));
  const change = { kind: "put", key: "k", createRevision: 3, modRevision: 9, version: 1 } as const;
  const changes = [{ ...change, value: "v".repeat(100_000) }];
  const { calls } = node.coordinator;
  for (let revision = 9; revision < 24; revision += 1) {
    for (const { connection } of calls)
      connection.push({ event: "watch", id: 1, revision, changes });
    await node.ask("GET", "/version");
  }
  await expect.poll(() => calls.filter(one => one.connection.closed !== null).length).toBe(3);
});

test("a large response is freed once it has been sent", async () => {
  answerRanges(200_000);
  const encode = vi.spyOn(MessageType.prototype, "encode");
  onTestFinished(() => encode.mockRestore());
  expect(await statusOf(sent("KV/Range", RANGE))).toBe("0");
  // Node 20 cannot free a buffer.
  const isFreed = encode.mock.results[0]?.value.length === 0;
  expect(isFreed).toBe("transfer" in ArrayBuffer.prototype);
});
