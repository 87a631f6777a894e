/**
 * Sends many requests at once over each transport, without the retries and limits of a client
 * library. Only the outcome of each request is kept: "ok", or an error code or status.
 */
import { once } from "node:events";
import { connect } from "node:http2";
import { setImmediate } from "node:timers/promises";
import { Packr } from "msgpackr/pack";
import { WebSocket } from "ws";
import { framed } from "../mixed/grpc.js";
import { eachStatus, openRaw } from "../mixed/raw-http.js";

export interface Target {
  readonly url: string;
  readonly token: string;
}

export interface Message {
  readonly op: string;
  readonly params: object;
}

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly type: string;
  readonly body: Buffer;
}

export type Report = (outcome: string) => void;

/** Requests in progress. */
export interface Sending {
  /** The number of requests that were sent, which the limit on bytes may have reduced. */
  readonly count: number;
  close(): void;
}

export interface Amount {
  readonly copies: number;
  /** No further copy is sent once the requests have this size. */
  readonly bytes: number;
}

const FRAME_BYTES = 4 * 1024 * 1024 - 16;
const MESSAGES_PER_FRAME = 10_000;
/** HTTP/1.1 requests are pipelined, and a pipeline runs one request at a time. */
const PIPELINES = 200;

const SLICE_MS = 50;

/**
 * Encoding a flood can take many seconds. It runs in slices because the holder shares this thread,
 * and a renewal that is delayed here would count against the node.
 */
export async function encodeAll<T>(
  { copies, bytes }: Amount,
  one: (n: number) => T,
  size: (one: T) => number,
): Promise<T[]> {
  const all: T[] = [];
  let beganMs = performance.now();
  for (let total = 0; all.length < copies && total < bytes; ) {
    const encoded = one(all.length);
    total += size(encoded);
    all.push(encoded);
    if (performance.now() - beganMs < SLICE_MS) continue;
    await setImmediate();
    beganMs = performance.now();
  }
  return all;
}

interface Response {
  readonly id?: number;
  readonly ok?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
}

const packr = new Packr({ useRecords: false, int64AsType: "number", variableMapSize: true });
const COMMA = Buffer.from(",");
const ENCODINGS = {
  json: {
    message: (message: object): Buffer => Buffer.from(JSON.stringify(message)),
    frame: (messages: readonly Buffer[]): Buffer => {
      const parts = messages.flatMap(message => [COMMA, message]).slice(1);
      return Buffer.concat([Buffer.from("["), ...parts, Buffer.from("]")]);
    },
    decode: (data: Buffer) => JSON.parse(data.toString()) as Response[],
  },
  msgpack: {
    message: (message: object): Buffer => Buffer.from(packr.pack(message)),
    frame: (messages: readonly Buffer[]): Buffer =>
      Buffer.concat([Buffer.from([0xdc, messages.length >> 8, messages.length]), ...messages]),
    decode: (data: Buffer) => packr.unpack(data) as Response[],
  },
};

/** Sends the messages in as few frames as the limits allow. `ended` is called if the node closes. */
export async function overWebSocket(
  encoding: keyof typeof ENCODINGS,
  { url, token }: Target,
  amount: Amount,
  make: (n: number) => Message,
  respond: (response: Response) => void,
  ended: () => void,
): Promise<Sending> {
  const { message, frame, decode } = ENCODINGS[encoding];
  const socket = new WebSocket(`${url.replace("http", "ws")}/v1/ws`, `holdfast.v1.${encoding}`, {
    maxPayload: 0,
    skipUTF8Validation: true,
    generateMask: mask => mask.fill(0),
  });
  const send = (messages: readonly Buffer[]): void =>
    socket.send(frame(messages), { binary: encoding === "msgpack" });
  await once(socket, "open");
  socket.on("error", () => {}).on("close", ended);
  send([message({ hello: { v: 1, token } })]);
  await Promise.race([once(socket, "message"), once(socket, "close")]);
  socket.on("message", (data: Buffer) => {
    for (const response of decode(data)) if (response.ok ?? response.error) respond(response);
  });
  const messages = await encodeAll(
    amount,
    n => message({ id: n + 1, ...make(n) }),
    one => one.length,
  );
  let [from, bytes] = [0, 0];
  for (const [at, { length }] of messages.entries()) {
    if (at > from && (bytes + length > FRAME_BYTES || at - from === MESSAGES_PER_FRAME)) {
      send(messages.slice(from, at));
      [from, bytes] = [at, 0];
    }
    bytes += length + 1;
  }
  send(messages.slice(from));
  return { count: messages.length, close: () => socket.off("close", ended).terminate() };
}

const outcomeOf = (status: unknown): string => (/^2/.test(`${status}`) ? "ok" : `HTTP ${status}`);

export async function overHttp1(
  { url, token }: Target,
  amount: Amount,
  make: (n: number) => HttpRequest,
  report: Report,
): Promise<Sending> {
  const requests = await encodeAll(amount, make, ({ path, body }) => path.length + body.length);
  // A single pipeline would hide the requests that wait behind a stream.
  const length = Math.min(requests.length, Math.ceil(amount.copies / 50), PIPELINES);
  const connections = Array.from({ length }, () => openRaw(url));
  for (const connection of connections) {
    eachStatus(connection, status => report(outcomeOf(status)));
    connection.socket.cork();
  }
  for (const [n, { method, path, type, body }] of requests.entries()) {
    const head =
      `${method} ${path} HTTP/1.1\r\nhost: ${url.slice("http://".length)}\r\n` +
      `authorization: Bearer ${token}\r\ncontent-type: ${type}\r\n` +
      `content-length: ${body.length}\r\n\r\n`;
    connections[n % length]?.socket.write(head);
    connections[n % length]?.socket.write(body);
  }
  for (const { socket } of connections) socket.uncork();
  const close = (): void => {
    for (const { socket } of connections) socket.destroy();
  };
  return { count: requests.length, close };
}

/** Sends each request on a stream of its own. A gRPC request is framed, and has a gRPC status. */
export async function overHttp2(
  { url, token }: Target,
  amount: Amount,
  make: (n: number) => HttpRequest,
  report: Report,
): Promise<Sending> {
  const requests = await encodeAll(amount, make, ({ path, body }) => path.length + body.length);
  const session = connect(url, { maxSessionMemory: 1_000 }).on("error", () => {});
  for (const { method, path, type, body } of requests) {
    const isGrpc = type === "application/grpc";
    const identity = isGrpc ? { token, te: "trailers" } : { authorization: `Bearer ${token}` };
    const headers = { ":method": method, ":path": path, "content-type": type, ...identity };
    const stream = session.request(headers, { endStream: false });
    let outcome = "reset";
    stream.on("error", () => {}).once("close", () => outcome === "reset" && report(outcome));
    stream.once("response", ({ ":status": status, "grpc-status": grpc = "0" }) => {
      outcome = grpc === "0" ? outcomeOf(status) : `gRPC ${grpc}`;
      report(outcome);
    });
    stream.resume().end(isGrpc ? framed(body) : body);
  }
  return { count: requests.length, close: () => session.destroy() };
}

/** Sends all messages on one gRPC stream, which stays open. */
export async function overGrpcStream(
  { url, token }: Target,
  amount: Amount,
  make: (n: number) => HttpRequest,
  report: Report,
): Promise<Sending> {
  const requests = await encodeAll(amount, make, ({ body }) => body.length);
  const session = connect(url, { maxSessionMemory: 1_000 }).on("error", () => {});
  const { path = "", type = "" } = requests[0] ?? {};
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": type, token });
  stream.on("error", () => {}).once("data", () => report("ok"));
  stream.resume().write(Buffer.concat(requests.map(({ body }) => framed(body))));
  return { count: requests.length, close: () => session.destroy() };
}
