/** Parsing and delayed encoding share one time budget per event-loop iteration. */
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { sourceOf } from "../../src/api/http/socket.js";
import { API_LIMITS } from "../../src/api/limits.js";
import { Backlog } from "../../src/api/overload/backlog.js";
import { nodeEndOfTurn } from "../../src/server/ports/index.js";
import { Slices } from "../../src/transport/fairness/slices.js";
import { ClientSource } from "../../src/transport/fairness/source.js";
import { Http2Connection } from "../../src/transport/http2/connection.js";
import { DISCARD } from "../../src/transport/http2/stream.js";
import { parseInSlices } from "../../src/transport/internals/pipelining.js";
import { Account } from "../../src/transport/memory/account.js";
import { NO_SETTINGS, PREFACE, request } from "../http2/frames.js";

/** Time passes only when the test says so, and an iteration ends only at `iterate`. */
function loop() {
  const time = { nowMs: 0 };
  const tasks: (() => void)[] = [];
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => 0, after: () => () => {} };
  const endOfTurn = { schedule: (task: () => void) => void tasks.push(task) };
  const iterate = () => {
    for (const task of tasks.splice(0)) task();
  };
  return { time, clock, endOfTurn, iterate, slices: new Slices({ clock, endOfTurn }) };
}

test("the frames of a flood are parsed in order over many iterations, and others do not wait", () => {
  const { time, iterate, ...ports } = loop();
  const open = (ids: number[]) => {
    const socket = Object.assign(new EventEmitter(), { pause: vi.fn(), resume: vi.fn() });
    Object.assign(socket, { write: () => true, cork() {}, uncork() {} });
    new Http2Connection({
      ...ports,
      socket: socket as never,
      account: new Account(),
      maxStreams: 1_000,
      maxRequestBytes: 1e9,
      maxUnsentBytes: 1e9,
      onBug: error => expect.unreachable(`${error}`),
      onClosed() {},
      onRequest(stream) {
        time.nowMs += 1;
        ids.push(stream.id);
        return DISCARD;
      },
    });
    return socket;
  };
  const [flooded, quiet]: [number[], number[]] = [[], []];
  const ids = Array.from({ length: 500 }, (_, n) => 2 * n + 1);
  const socket = open(flooded);
  socket.emit("data", Buffer.concat([PREFACE, NO_SETTINGS, ...ids.map(id => request(id, "/"))]));
  open(quiet).emit("data", Buffer.concat([PREFACE, NO_SETTINGS, request(1, "/")]));
  expect(quiet).toEqual([1]);
  expect(socket.pause).toHaveBeenCalled();
  for (let before = 0; before < ids.length; iterate()) {
    expect(flooded.length - before).toBeLessThanOrEqual(16);
    expect(socket.resume).toHaveBeenCalledTimes(flooded.length < ids.length ? 0 : 1);
    before = flooded.length;
  }
  expect(flooded).toEqual(ids);
});

test("pipelined requests of many connections are parsed in order over many iterations", async () => {
  const { time, clock } = loop();
  const slices = new Slices({ clock, endOfTurn: nodeEndOfTurn });
  const paths = new Map<Socket, string[]>();
  let [inIteration, most] = [0, 0];
  const server = createServer(({ socket, url = "" }, response) => {
    time.nowMs += 0.1;
    paths.get(socket)?.push(url);
    if (inIteration === 0) setImmediate(() => (inIteration = 0));
    most = Math.max(most, ++inIteration);
    response.writeHead(200, { "content-length": 0 }).end();
  });
  server.on("connection", socket => {
    paths.set(socket, []);
    parseInSlices(socket, sourceOf({ socket }), slices);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const sent = Array.from({ length: 1_000 }, (_, n) => `/${n}`);
  // Node's parser accepts this version too, so the version must not identify a request.
  const text = sent.map(path => `GET ${path} HTTP/2.0\r\nconnection: keep-alive\r\n\r\n`).join("");
  const { port } = server.address() as AddressInfo;
  for (let n = 0; n < 4; n++)
    connect(port, "127.0.0.1")
      .on("error", () => {})
      .resume()
      .write(text);
  await vi.waitFor(() => expect([...paths.values()]).toEqual([sent, sent, sent, sent]), 30_000);
  expect(most).toBeLessThan(500);
});

test("a body in tiny chunks is parsed in order over many iterations", async () => {
  const { time, clock } = loop();
  const slices = new Slices({ clock, endOfTurn: nodeEndOfTurn });
  let [body, inIteration, most] = ["", 0, 0];
  const server = createServer((incoming, response) => {
    incoming.on("end", () => response.end());
    incoming.on("data", piece => {
      time.nowMs += 0.1;
      body += piece;
      if (inIteration === 0) setImmediate(() => (inIteration = 0));
      most = Math.max(most, ++inIteration);
    });
  });
  server.on("connection", socket => parseInSlices(socket, sourceOf({ socket }), slices));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const sent = "0123456789".repeat(3_000);
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
  client.write("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
  await once(server, "request");
  client.write(`${sent.replace(/./g, "1\r\n$&\r\n")}0\r\n\r\n`);
  await once(client, "data");
  expect(body).toBe(sent);
  expect(most).toBeLessThan(2_500);
});

test("connections with pipelined requests close in separate iterations, without stack traces", () => {
  const { time, iterate, slices } = loop();
  const frames: [number, number][] = [];
  const sockets = [1, 2, 3].map(() => {
    const socket = Object.assign(new EventEmitter(), { parser: {} });
    let ofNode = -1;
    socket.on("close", () => {
      ofNode = Error.stackTraceLimit;
      time.nowMs += 15;
    });
    parseInSlices(socket as never, new ClientSource({ address: "", connection: socket }), slices);
    socket.on("close", () => frames.push([ofNode, Error.stackTraceLimit]));
    socket.emit("data", Buffer.from("GET / HTTP/1.1\r\n\r\n".repeat(3)));
    return socket;
  });
  for (const socket of sockets) socket.emit("close");
  expect(frames).toEqual([[0, Error.stackTraceLimit]]);
  for (const closed of [2, 3]) {
    iterate();
    expect(frames).toHaveLength(closed);
  }
});

test("connections whose backlogs drain together resume in separate slices", () => {
  const { time, iterate, ...ports } = loop();
  let [buffered, resumed] = [2 * API_LIMITS.maxWatchBacklogBytes, 0];
  const owner = {
    account: new Account(),
    bufferedBytes: () => buffered,
    hold() {},
    cut() {},
    resume() {
      time.nowMs += 30;
      resumed += 1;
    },
  };
  const backlogs = [1, 2, 3].map(() => new Backlog({ ...ports, limits: API_LIMITS }, owner));
  for (const backlog of backlogs) backlog.sent();
  buffered = 0;
  for (const backlog of [...backlogs, ...backlogs]) backlog.drained();
  expect(backlogs.map(({ held }) => held)).toEqual([false, true, true]);
  const counts = Array.from({ length: 4 }, () => {
    iterate();
    return resumed;
  });
  expect(counts).toEqual([2, 3, 3, 3]);
});
