/** Clients that make a node hold as much memory as they can, on every transport. */
import { connect, type Socket } from "node:net";
import { gzipSync } from "node:zlib";
import { frame as grpcFrame } from "../../src/etcd/grpc/frames.js";
import { encodeHeaders } from "../../src/transport/http2/hpack.js";
import { FLAG, FRAME, SETTING, settingsFrame } from "../../src/transport/http2/protocol.js";
import { frame, NO_SETTINGS, PREFACE, request } from "../http2/frames.js";

export const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

const join = (...parts: readonly (string | Buffer)[]): Buffer =>
  Buffer.concat(parts.map(part => (typeof part === "string" ? Buffer.from(part) : part)));

/** A raw connection that sends its bytes and keeps the start of what it receives. */
export class Hog {
  readonly socket: Socket;
  /** Resolves when all bytes have been written, or the node has closed the connection. */
  readonly sent: Promise<unknown>;
  received = "";

  constructor(port: number, bytes: Buffer, { reads = true, localAddress = "127.0.0.1" } = {}) {
    this.socket = connect({ port, host: "127.0.0.1", localAddress }).on("error", () => {});
    if (reads)
      this.socket.on("data", (chunk: Buffer) => {
        if (this.received.length < 2_000_000) this.received += chunk.toString("latin1");
      });
    this.sent = new Promise(resolve => this.socket.on("close", resolve).write(bytes, resolve));
  }
}

export const post = (path: string, headers: string, body: string | Buffer = ""): Buffer =>
  join(`POST ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`, body);

export const posted = (path: string, body: string): Buffer =>
  post(path, `Content-Length: ${body.length}\r\n`, body);

export const upgrade = (path = "/v1/ws", protocol = "holdfast.v1.json"): string =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n" +
  `Sec-WebSocket-Protocol: ${protocol}\r\n\r\n`;

/** A client's WebSocket frame with a mask of zeros. `first` holds the FIN bit and the opcode. */
export function webSocketFrame(payload: string | Buffer, first = 0x82): Buffer {
  const isShort = payload.length < 126;
  const head = Buffer.alloc(isShort ? 6 : 14);
  head[0] = first;
  head[1] = 0x80 | (isShort ? payload.length : 127);
  if (!isShort) head.writeUInt32BE(payload.length, 6);
  return join(head, payload);
}

export const session = (...frames: readonly (readonly object[])[]): Buffer =>
  join(
    upgrade(),
    ...[[{ hello: { v: 1 } }], ...frames].map(one => webSocketFrame(JSON.stringify(one))),
  );

export const http2 = (...frames: readonly Buffer[]): Buffer =>
  Buffer.concat([PREFACE, NO_SETTINGS, Buffer.concat(frames)]);

/** The start of a gRPC call. */
export function grpc(
  id: number,
  method: string,
  body: Buffer,
  more: [string, string][] = [],
): Buffer {
  const headers = encodeHeaders([
    [":method", "POST"],
    [":scheme", "http"],
    [":path", `/etcdserverpb.${method}`],
    ["content-type", "application/grpc"],
    ...more,
  ]);
  const data = times(Math.ceil(body.length / 16_384), at =>
    frame(FRAME.data, 0, id, body.subarray(at * 16_384, (at + 1) * 16_384)),
  );
  return Buffer.concat([frame(FRAME.headers, FLAG.endHeaders, id, headers), ...data]);
}

const streams = (count: number, make: (id: number) => Buffer): Buffer =>
  http2(...times(count, at => make(2 * at + 1)));

/** A `WatchRequest` that creates a watch of the key "k". */
const WATCH = grpcFrame(Buffer.from("0a030a016b", "hex"));
/** A `RangeRequest` for the key "large". */
const RANGE = grpcFrame(join("\n\x05large"));
const MEGABYTE = Buffer.alloc(1_000_000, " ");

/** What one connection sends, by the kind of memory that it takes. Each takes about 1 MB or more. */
export const HOLDING = {
  "HTTP/2 requests": (count = 2_000) =>
    streams(count, id => join(request(id, "/v1/kv/put", 0), frame(FRAME.data, 0, id, join("{")))),
  "HTTP/2 header blocks in one-byte pieces": () =>
    http2(
      frame(FRAME.headers, 0, 1, Buffer.of(0x82)),
      ...times(30_000, () => frame(FRAME.continuation, 0, 1, Buffer.of(0x82))),
    ),
  "gRPC calls": () => streams(4_000, id => grpc(id, "KV/Put", Buffer.of(0))),
  "incomplete gRPC messages": () =>
    streams(1, id => grpc(id, "KV/Put", grpcFrame(MEGABYTE).subarray(0, -1))),
  "watches on one gRPC stream": () =>
    streams(1, id => grpc(id, "Watch/Watch", Buffer.concat(times(4_000, () => WATCH)))),
  "incomplete bodies": () => post("/v1/kv/put", "Content-Length: 1000001\r\n", MEGABYTE),
  "bodies in one-byte pieces": () =>
    post("/v1/kv/put", "Transfer-Encoding: chunked\r\n", "1\r\n \r\n".repeat(30_000)),
  "incomplete WebSocket frames": () => join(upgrade(), webSocketFrame(MEGABYTE).subarray(0, -1)),
  "fragments of a WebSocket message": () =>
    join(upgrade(), ...times(16_000, at => webSocketFrame(" ", at === 0 ? 2 : 0))),
  "incomplete frames for etcd's gateway": () =>
    join(upgrade("/v3/watch", "Bearer, t"), webSocketFrame(MEGABYTE).subarray(0, -1)),
  "watches on a WebSocket": () =>
    session(times(4_000, at => ({ id: at + 1, op: "watch.start", params: { key: "k" } }))),
} satisfies Record<string, () => Buffer>;

/** Requests for the key "large" from clients that never read. */
export const NOT_READING = {
  WebSocket: () =>
    session(times(40, at => ({ id: at + 1, op: "kv.get", params: { key: "large" } }))),
  "HTTP/1.1": () => Buffer.concat(times(40, () => posted("/v1/kv/get", '{"key":"large"}'))),
  gRPC: () =>
    http2(
      settingsFrame([[SETTING.initialWindowSize, 0]]),
      ...times(40, at => grpc(2 * at + 1, "KV/Range", RANGE)),
    ),
} satisfies Record<string, () => Buffer>;

/**
 * 16 KiB of headers that take about 64 KiB of heap, without the empty line that ends them. Node 24
 * rejects more than 1,000 headers before the budget does.
 */
export const incompleteHeaders = (): Buffer =>
  join("GET /version HTTP/1.1\r\n", "abcdef:ghijklm\r\n".repeat(999));

/** These requests pile up if the coordinator does not answer `lease.list`. */
export const pipelined = (): Buffer =>
  join("GET /v1/lease/list HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(2_500));

const objects = (count: number): string => `[${"{},".repeat(count)}{}]`;

function compares(count: number): Buffer {
  const packed = gzipSync(Buffer.alloc(2 * count, "0a00", "hex"));
  const message = grpcFrame(packed).fill(1, 0, 1);
  return streams(1, id => grpc(id, "KV/Txn", message, [["grpc-encoding", "gzip"]]));
}

function maps(count: number): Buffer {
  const payload = Buffer.alloc(6 + count, 0x80);
  payload.writeUInt16BE(0x91dd, 0);
  payload.writeUInt32BE(count, 2);
  return join(upgrade("/v1/ws", "holdfast.v1.msgpack"), webSocketFrame(payload));
}

/** Input within the size limits that decodes to hundreds of thousands of values. */
export const MANY_VALUES = {
  "a msgpack frame": () => maps(4_190_000),
  "a JSON frame": () => join(upgrade(), webSocketFrame(`[${objects(1_390_000)}]`)),
  "a JSON body": () => posted("/v1/kv/put", `{"key":${objects(690_000)}}`),
  "a body for etcd's gateway": () => posted("/v3/kv/txn", `{"compare":${objects(1_000_000)}}`),
  "a stream for etcd's gateway": () => posted("/v3/watch", "{}".repeat(1_500_000)),
  "strings without commas": () =>
    posted("/v3/kv/put", `${"1".repeat(16)}${'""'.repeat(1_500_000)}`),
  "a form for etcd's v2 API": () => posted("/v2/keys/k", "a&".repeat(1_000_000)),
  "a compressed gRPC message": () => compares(1_000_000),
} satisfies Record<string, () => Buffer>;
