/**
 * Serves HTTP/2 requests that are not gRPC calls. Such requests occur because proxies and browsers
 * choose one HTTP version for a connection and use it for everything. Each request is forwarded to
 * the HTTP/1.1 server over an in-process connection, so that both versions have the same limits,
 * checks and responses.
 */
import {
  Agent,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  request as requestOverHttp1,
} from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { carriedBy } from "../tls.js";
import { compact, PIECE_BYTES } from "./buffers.js";
import type { Headers } from "./headers.js";
import { encodeHeaders } from "./hpack.js";
import { MemorySocket } from "./memory-socket.js";
import { ERROR } from "./protocol.js";
import { DISCARD, type Http2Stream, type StreamReader } from "./stream.js";

/** Connection-specific headers of HTTP/1.1, which HTTP/2 forbids. */
const HOP_BY_HOP: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

const BAD_REQUEST = encodeHeaders([[":status", "400"]]);
const CONTINUE = encodeHeaders([[":status", "100"]]);

/** Few idle connections are needed, because most clients send only a few requests at a time. */
const MAX_IDLE_CONNECTIONS = 32;

/**
 * The in-process connections for the requests of one HTTP/2 connection. The in-process connections
 * are reused, because the server takes longer to open a connection than to answer a small request.
 */
export class InnerConnections extends Agent {
  readonly #carrier: Socket;
  readonly #serve: (socket: Socket) => void;

  /** `serve` is the HTTP/1.1 server's connection listener. */
  constructor(carrier: Socket, serve: (socket: Socket) => void) {
    super({ keepAlive: true, maxFreeSockets: MAX_IDLE_CONNECTIONS });
    this.#carrier = carrier;
    this.#serve = serve;
    carrier.once("close", () => this.destroy());
  }

  override createConnection(): Duplex {
    const [client, server] = MemorySocket.pair();
    server.remoteAddress = this.#carrier.remoteAddress;
    server.encrypted = "encrypted" in this.#carrier;
    const socket = server as unknown as Socket;
    carriedBy(socket, this.#carrier);
    this.#serve(socket);
    return client;
  }

  /** Overridden because the inherited method would set a timer and TCP options. */
  override keepSocketAlive(): boolean {
    return true;
  }
}

/**
 * The HTTP/1.1 server rejects these methods if the request has a body, and it treats chunked
 * encoding as a body. A request without a body must therefore not be forwarded with chunked
 * encoding.
 */
const BODYLESS: ReadonlySet<string | undefined> = new Set(["GET", "HEAD", "DELETE"]);

export function passToHttp1(
  stream: Http2Stream,
  headers: Headers["values"],
  agent: InnerConnections,
): StreamReader {
  if (headers["expect"] !== undefined && !stream.hasEnded) stream.respond(CONTINUE);
  if (stream.hasEnded || !BODYLESS.has(headers[":method"])) return begin(stream, headers, agent);
  // Wait for the next frame, which shows whether the request has a body.
  const begun = (): StreamReader => {
    stream.reader = begin(stream, headers, agent);
    return stream.reader;
  };
  return { ...DISCARD, data: bytes => begun().data(bytes), end: () => begun().end() };
}

function begin(
  stream: Http2Stream,
  headers: Headers["values"],
  agent: InnerConnections,
): StreamReader {
  try {
    // Only a CONNECT request has no path.
    if (headers[":path"] !== undefined) return pass(stream, headers, agent);
  } catch {
    // Node throws if the path or a header is invalid in HTTP/1.1.
  }
  stream.respond(BAD_REQUEST);
  stream.end();
  return DISCARD;
}

function pass(
  stream: Http2Stream,
  headers: Headers["values"],
  agent: InnerConnections,
): StreamReader {
  const sent = requestOverHttp1({
    agent,
    method: headers[":method"] as string,
    path: headers[":path"] as string,
    headers: requestHeaders(headers, !stream.hasEnded),
    setHost: false,
  });
  let response: IncomingMessage | null = null;
  /**
   * The number of body bytes forwarded so far. The server may keep all of these bytes in memory
   * until it responds.
   */
  let bodyBytes = 0;
  sent.on("response", received => {
    response = received;
    stream.holdRequest(0);
    answer(stream, received);
  });
  sent.on("drain", () => stream.read(true));
  sent.on("error", () => stream.reset(ERROR.internal));
  return {
    data: bytes => {
      if (!sent.write(compact(bytes))) stream.read(false);
      bodyBytes += bytes.length + PIECE_BYTES;
      if (response === null) stream.holdRequest(bodyBytes);
    },
    end: () => void sent.end(),
    drained: () => void response?.resume(),
    closed: () => void sent.destroy(),
  };
}

function requestHeaders(headers: Headers["values"], hasBody: boolean): OutgoingHttpHeaders {
  const passed: OutgoingHttpHeaders = {};
  for (const [name, value] of Object.entries(headers))
    if (!name.startsWith(":") && name !== "expect") passed[name] = value;
  const { ":authority": authority } = headers;
  if (authority !== undefined) passed["host"] = authority;
  if (hasBody && passed["content-length"] === undefined) passed["transfer-encoding"] = "chunked";
  return passed;
}

function answer(stream: Http2Stream, response: IncomingMessage): void {
  const headers: [string, string][] = [[":status", String(response.statusCode ?? 500)]];
  for (const [name, values = []] of Object.entries(response.headersDistinct))
    if (!HOP_BY_HOP.has(name)) for (const value of values) headers.push([name, value]);
  stream.respond(encodeHeaders(headers));
  // Count the bytes buffered in the socket too, because an event stream keeps writing while this
  // response is paused.
  const socket = response.socket as unknown as MemorySocket;
  const count = (): void =>
    stream.holdResponse(response.readableLength + (response.complete ? 0 : socket.incomingBytes));
  socket.onIncoming = count;
  response.on("error", () => stream.reset(ERROR.internal));
  response.on("data", (chunk: Buffer) => {
    if (!stream.write(chunk)) response.pause();
    count();
  });
  response.on("end", () => {
    if (socket.onIncoming === count) socket.onIncoming = null;
    stream.holdResponse(0);
    stream.end();
  });
}
