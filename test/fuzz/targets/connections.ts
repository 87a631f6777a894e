/**
 * Clients that pipeline, stall and send half a request, over HTTP/1.1 and HTTP/2, with and without
 * a socket thread. The node keeps within its limits, serves others meanwhile, and releases
 * everything when the client leaves.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import fc from "fast-check";
import { API_LIMITS } from "../../../src/api/limits.js";
import { frame as grpcFrame } from "../../../src/etcd/grpc/frames.js";
import { encodeHeaders } from "../../../src/transport/http2/hpack.js";
import { FLAG, FRAME, SETTING, settingsFrame } from "../../../src/transport/http2/protocol.js";
import type { NodeUnderTest } from "../../api/node-under-test.js";
import { FrameClient, frame } from "../../http2/frames.js";
import { type FuzzTarget, hold } from "../target.js";
import { eventually, HttpNode } from "./http-node.js";

const LIMIT_BYTES = 200_000;
/** The size of the part of a request that is sent if the request stays unfinished. */
const HALF_BYTES = 48_000;
const MAX_STREAMS = 40;

const get = (path: string, headers = ""): string =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
const put = (headers: string, body: string): string =>
  `PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n${body}`;

/** Each of these gets exactly one final response, and leaves the connection open. */
const REQUESTS = {
  read: get("/v1/kv/a"),
  large: get("/ui/page.js"),
  write: put("Content-Length: 1\r\n", "x"),
  chunked: put("Transfer-Encoding: chunked\r\n", "1\r\nx\r\n0\r\n\r\n"),
  expect: put("Expect: 100-continue\r\nContent-Length: 1\r\n", "x"),
  upgrade: get("/version", "Connection: Upgrade\r\nUpgrade: h2c\r\n"),
} as const;

/** What follows the complete requests. */
const TAILS = {
  nothing: "",
  halfHeaders: "GET /version HTTP/1.1\r\nHos",
  halfBody: put(`Content-Length: ${2 * HALF_BYTES}\r\n`, "x".repeat(HALF_BYTES)),
  halfChunk: put("Transfer-Encoding: chunked\r\n", "ff\r\nx"),
  garbage: `not HTTP\r\n${"x".repeat(200_000)}`,
  eventStream: get("/v1/watch?key=a"),
  webSocket: get(
    "/v1/ws",
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
      "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n",
  ),
} as const;

function opening(id: number, method: string, path: string, isLast: boolean): Buffer {
  const type = path.startsWith("/etcdserverpb.") ? "application/grpc" : "text/plain";
  const block = encodeHeaders([
    [":method", method],
    [":scheme", "http"],
    [":authority", "localhost"],
    [":path", path],
    ["content-type", type],
  ]);
  return frame(FRAME.headers, FLAG.endHeaders | (isLast ? FLAG.endStream : 0), id, block);
}

function half(id: number, path: string): Buffer[] {
  const body = grpcFrame(Buffer.alloc(2 * HALF_BYTES));
  const third = HALF_BYTES / 3;
  const parts = [0, 1, 2].map(at => body.subarray(at * third, (at + 1) * third));
  return [opening(id, "POST", path, false), ...parts.map(part => frame(FRAME.data, 0, id, part))];
}

const STREAMS = {
  halfGrpc: id => half(id, "/etcdserverpb.KV/Put"),
  halfHttp: id => half(id, "/v1/kv/put"),
  onlyHeaders: id => [opening(id, "DELETE", "/v1/kv/a", false)],
  large: id => [opening(id, "GET", "/ui/page.js", true)],
  eventStream: id => [opening(id, "GET", "/v1/watch?key=a", true)],
} as const satisfies Readonly<Record<string, (id: number) => Buffer[]>>;

interface Pipeline {
  readonly requests: readonly (readonly [name: keyof typeof REQUESTS, times: number])[];
  readonly tail: keyof typeof TAILS;
}

interface Multiplex {
  readonly streams: readonly (keyof typeof STREAMS)[];
}

type Input = (Pipeline | Multiplex) & {
  readonly threads: boolean;
  /** The client reads no response. */
  readonly stalls: boolean;
  /** The client leaves with a reset instead of closing its socket. */
  readonly resets: boolean;
};

const httpNode = new HttpNode({
  limits: {
    ...API_LIMITS,
    maxBufferedRequestBytes: LIMIT_BYTES,
    maxConnectionBacklogBytes: 10 * LIMIT_BYTES,
  },
});

async function pipeline(socket: Socket, input: Pipeline & Input): Promise<string> {
  const { requests, tail, stalls } = input;
  let text = "";
  socket.setEncoding("latin1").on("data", part => {
    text += part;
  });
  // The first bytes of a connection take another path than later ones.
  socket.write(get("/version"));
  await once(socket, "data");
  if (stalls) socket.pause();
  const sent = requests.map(([name, times]) => REQUESTS[name].repeat(times)).join("");
  socket.write(sent + TAILS[tail]);
  // Invalid bytes close the connection at once, without the responses that are still due.
  if (stalls || tail === "garbage") return stalls ? "stalled" : "invalid";
  const count = requests.reduce((sum, [, times]) => sum + times, 1);
  const isAnswered = () => (text.match(/HTTP\/1\.1 [2-5]\d\d /g)?.length ?? 0) >= count;
  await eventually(isAnswered, "every complete request of a client that reads is answered");
  return "answered";
}

async function multiplex(client: FrameClient, input: Multiplex & Input): Promise<string> {
  const { streams, stalls } = input;
  if (stalls) client.send(settingsFrame([[SETTING.initialWindowSize, 0]]));
  const idOf = (at: number): number => 2 * at + 1;
  const last = idOf(streams.length);
  client.send(...streams.flatMap((name, at) => STREAMS[name](idOf(at))));
  client.send(opening(last, "GET", "/version", true));
  const isAnswered = () =>
    client.received.some(({ type, id }) => type === FRAME.headers && id === last);
  await eventually(isAnswered, "a small request is answered beside the other streams");
  const halves = streams.flatMap((name, at) => (name.startsWith("half") ? [idOf(at)] : []));
  const held = (): number => halves.filter(id => client.endsOf(id).length === 0).length;
  // The small request can overtake the rejections of the earlier streams.
  const isWithinLimit = (): boolean => held() * HALF_BYTES <= LIMIT_BYTES;
  await eventually(isWithinLimit, "unfinished requests beyond the limit are rejected");
  return held() < halves.length ? "limited" : "multiplexed";
}

async function visit(node: NodeUnderTest, input: Input): Promise<string> {
  /** The node's side of all connections with requests, including those within the process. */
  const served = new Set<Socket>();
  const note = (message: unknown): void => {
    const { socket, request } = message as { socket: Socket; request: { url: string } };
    if (request.url !== "/v1/cluster/status") served.add(socket);
  };
  const client = "streams" in input ? new FrameClient(node.port) : null;
  const socket = client?.socket ?? connect(node.port, "127.0.0.1").on("error", () => {});
  subscribe("http.server.request.start", note);
  try {
    const outcome = await ("streams" in input
      ? multiplex(client as FrameClient, input)
      : pipeline(socket, input));
    const { status } = await node.ask("GET", "/v1/cluster/status");
    hold(status === 200, "another client is served meanwhile");
    if (input.resets && !socket.destroyed) socket.resetAndDestroy();
    else socket.destroy();
    const isReleased = () => [...served].every(({ destroyed }) => destroyed);
    await eventually(isReleased, "nothing is left of a client that has disconnected");
    return outcome;
  } finally {
    unsubscribe("http.server.request.start", note);
    socket.destroy();
  }
}

const nameIn = <Table extends object>(table: Table): fc.Arbitrary<keyof Table> =>
  fc.constantFrom(...(Object.keys(table) as (keyof Table)[]));

export const connections: FuzzTarget<Input> = {
  name: "connections",
  promise: "a client that pipelines, stalls or sends half a request affects only itself",
  reaches: ["answered", "stalled", "multiplexed", "limited"],
  shortRuns: 30,

  samples: () => {
    const conduct = { threads: true, stalls: true, resets: false };
    return {
      "invalid-behind-unread": { ...conduct, requests: [["large", 3]], tail: "garbage" },
      unfinished: { ...conduct, streams: Array.from({ length: 6 }, () => "halfGrpc" as const) },
    };
  },

  inputs: (_corpus, size) => {
    const conduct = { threads: fc.boolean(), stalls: fc.boolean(), resets: fc.boolean() };
    const run = fc
      .tuple(nameIn(REQUESTS), fc.integer({ min: 1, max: Math.min(25 * size, 500) }))
      .map(([name, times]) => [name, name === "large" ? 1 + (times % 4) : times] as const);
    const streams = fc.array(nameIn(STREAMS), { maxLength: MAX_STREAMS, size: "max" });
    return fc.oneof(
      {
        weight: 2,
        arbitrary: fc.record({
          ...conduct,
          requests: fc.array(run, { maxLength: 3 }),
          tail: nameIn(TAILS),
        }),
      },
      { weight: 1, arbitrary: fc.record({ ...conduct, streams }) },
    );
  },

  fuzz: input => httpNode.serve(input.threads, node => visit(node, input)),

  close: () => httpNode.close(),
};
