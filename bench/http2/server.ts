/**
 * A server process of `npm run bench -- http2`. With either implementation, it returns the body of
 * each request in the shape of a gRPC response: headers, the body and trailers.
 */
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server } from "node:net";
import { optimizeEarly } from "#src/server/early-optimization.js";
import { nodeClock as clock, nodeEndOfTurn as endOfTurn } from "#src/server/ports/index.js";
import { Slices } from "#src/transport/fairness/slices.js";
import { Http2Connection } from "#src/transport/http2/connection.js";
import { encodeHeaders } from "#src/transport/http2/hpack.js";
import type { Http2Stream, StreamReader } from "#src/transport/http2/stream.js";
import { Account } from "#src/transport/memory/account.js";

export type Implementation = "own" | "node:http2";

/** The reply to each message of the parent. The message `collect` first collects the garbage. */
export interface Usage {
  readonly port: number;
  readonly cpuMicros: number;
  readonly heapBytes: number;
  readonly residentBytes: number;
}

const HEADERS = { ":status": "200", "content-type": "application/grpc" };
const TRAILERS = { "grpc-status": "0" };
const MAX_STREAMS = 10_000;
const MAX_MIB = 64;

function ownServer(): Server {
  const head = encodeHeaders(Object.entries(HEADERS));
  const trailers = encodeHeaders(Object.entries(TRAILERS));
  const slices = new Slices({ clock, endOfTurn });
  const serve = (stream: Http2Stream): StreamReader => {
    stream.respond(head);
    return {
      data: bytes => void stream.write(Buffer.from(bytes)),
      end: () => stream.end(trailers),
      drained() {},
      closed() {},
    };
  };
  return createServer({ noDelay: true }, socket => {
    new Http2Connection({
      socket,
      account: new Account(),
      clock,
      endOfTurn,
      slices,
      maxStreams: MAX_STREAMS,
      maxRequestBytes: MAX_MIB * 2 ** 20,
      maxUnsentBytes: MAX_MIB * 2 ** 20,
      onBug: error => console.error(error),
      onRequest: serve,
      onClosed() {},
    });
  });
}

function nodeServer(): Server {
  const settings = { maxConcurrentStreams: MAX_STREAMS };
  return createHttp2Server({ settings, maxSessionMemory: MAX_MIB }).on("stream", stream => {
    stream.respond(HEADERS, { waitForTrailers: true });
    stream.on("data", bytes => stream.write(bytes));
    stream.on("end", () => stream.end());
    stream.on("wantTrailers", () => stream.sendTrailers(TRAILERS));
    stream.on("error", () => {});
  });
}

optimizeEarly();
const server = process.argv[2] === "own" ? ownServer() : nodeServer();

function report(): void {
  const { user, system } = process.cpuUsage();
  const { port } = server.address() as AddressInfo;
  const { heapUsed: heapBytes, rss: residentBytes } = process.memoryUsage();
  process.send?.({ port, cpuMicros: user + system, heapBytes, residentBytes } satisfies Usage);
}

server.listen(0, "127.0.0.1", report);
process.on("message", message => {
  if (message === "collect") globalThis.gc?.();
  report();
});
process.on("disconnect", () => process.exit());
