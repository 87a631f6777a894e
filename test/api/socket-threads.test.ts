/** Clients' sockets in threads of their own: what the main thread's servers get of them. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { type AddressInfo, connect, type Socket } from "node:net";
import type { Worker } from "node:worker_threads";
import { pino } from "pino";
import { afterEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import { nodeClock } from "../../src/server/ports/index.js";
import { socketThreads } from "../../src/server/socket-threads.js";
import { SocketThreads } from "../../src/transport/sockets/index.js";
import { canSharePort } from "../../src/transport/sockets/shared-port.js";
import { startNode } from "./node-under-test.js";

const HOST = "127.0.0.1";
const MANY_BYTES = 64 * 1024 * 1024;

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

interface Listening {
  readonly threads: SocketThreads;
  readonly workers: readonly Worker[];
  readonly server: Server;
  readonly port: number;
  readonly log: () => string;
}

/** A server without HTTP: `serve` gets its connections. */
async function listen(
  serve: (socket: Socket) => void,
  { count = 1, maxSockets = 1_000, port = 0 } = {},
): Promise<Listening> {
  const workers: Worker[] = [];
  const wanted = socketThreads(count);
  if (wanted === undefined) throw new Error("there are no threads");
  let log = "";
  const write = (line: string): void => {
    log += line;
  };
  const logger = pino({}, { write });
  const start: typeof wanted.start = data => {
    const worker = wanted.start(data);
    workers.push(worker);
    return worker;
  };
  const context = { clock: nodeClock, logger, tls: null, maxSockets };
  const threads = await SocketThreads.start({ ...wanted, start }, context);
  ends.push(() => threads.stop());
  const server = createServer().removeAllListeners("connection").on("connection", serve);
  threads.serve(server);
  server.listen({ host: HOST, port });
  await once(server, "listening");
  return {
    threads,
    workers,
    server,
    port: (server.address() as AddressInfo).port,
    log: () => log,
  };
}

function dial(port: number): Socket {
  const socket = connect(port, HOST).on("error", () => {});
  ends.push(() => socket.destroy());
  return socket;
}

async function bytesOf(socket: NodeJS.ReadableStream): Promise<number> {
  let bytes = 0;
  for await (const chunk of socket) bytes += (chunk as Buffer).length;
  return bytes;
}

test("a node serves HTTP/1.1, HTTP/2 and WebSockets from a thread", async () => {
  const listen = [{ host: HOST, port: 0, requiresAccessControl: true }];
  const node = await startNode({ listen, socketThreads: socketThreads(1) });
  ends.push(() => node.stop());
  node.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value: "1" });
  // Only clients of this machine are served there, so their addresses are known.
  expect(await node.ask("GET", "/v1/kv/a")).toMatchObject({ status: 200, json: { value: "1" } });
  const session = connectHttp2(node.url);
  ends.push(() => session.destroy());
  const stream = session.request({ ":path": "/v1/kv/a" }).resume();
  const [headers] = await once(stream, "response");
  expect(headers[":status"]).toBe(200);
  const socket = new WebSocket(`${node.url}/v1/ws`, "holdfast.v1.json");
  ends.push(() => socket.terminate());
  await once(socket, "open");
  const { text } = await node.ask("GET", "/metrics");
  expect(text).toMatch(/holdfast_open_connections\{kind="socket"\} [23]\n/);
  expect(text).toMatch(/holdfast_socket_threads 1\n/);
});

test("a client that does not read is sent no more than the buffers hold, and loses nothing", async () => {
  let given = 0;
  const { port } = await listen(socket => {
    const chunk = Buffer.alloc(64 * 1024);
    const send = (): void => {
      while (given < MANY_BYTES) {
        given += chunk.length;
        if (!socket.write(chunk)) return;
      }
      socket.end();
    };
    socket.on("drain", send);
    send();
  });
  const client = dial(port).pause();
  let before = -1;
  await expect
    .poll(
      () => {
        const isStill = given === before;
        before = given;
        return isStill;
      },
      { interval: 500 },
    )
    .toBe(true);
  expect(given).toBeLessThan(MANY_BYTES / 2);
  expect(await bytesOf(client)).toBe(MANY_BYTES);
  client.end();
});

test("a connection that is not read takes no more than the buffers hold, and loses nothing", async () => {
  const accepted: Socket[] = [];
  const { port } = await listen(socket => void accepted.push(socket));
  const client = dial(port);
  client.end(Buffer.alloc(MANY_BYTES));
  await expect.poll(() => accepted.length).toBe(1);
  const [socket] = accepted as [Socket];
  await expect.poll(() => socket.readableLength).toBeGreaterThan(0);
  expect(client.writableFinished).toBe(false);
  expect(socket.readableLength).toBeLessThan(1024 * 1024);
  expect(await bytesOf(socket)).toBe(MANY_BYTES);
  socket.end();
  expect(await bytesOf(client)).toBe(0);
});

test("no more sockets are open than allowed, and a closed one frees its place", async () => {
  let accepted = 0;
  const { port } = await listen(
    socket => {
      accepted += 1;
      // One beyond the limit is reported, for the log, and already closed.
      socket.on("error", () => {}).on("end", () => socket.end());
      socket.resume().write("hello");
    },
    { maxSockets: 5 },
  );
  const isServed = async (socket: Socket): Promise<boolean> => {
    const greeted = once(socket, "data").then(() => true);
    return Promise.race([greeted, once(socket, "close").then(() => false)]);
  };
  const flood = Array.from({ length: 100 }, () => dial(port));
  const served = await Promise.all(flood.map(isServed));
  expect(served.filter(Boolean)).toHaveLength(5);
  expect(accepted).toBeLessThan(10);
  for (const socket of flood) socket.destroy();
  await expect.poll(() => isServed(dial(port))).toBe(true);
});

test("an error while a connection is served closes only that connection", async () => {
  const { port, log } = await listen(socket =>
    socket.on("data", (bytes: Buffer) => {
      if (String(bytes) === "bad") throw new Error("cannot be served");
      socket.write(bytes);
    }),
  );
  const [good, bad] = [dial(port), dial(port)];
  bad.resume().write("bad");
  await once(bad, "close");
  good.write("good");
  expect(String(await once(good, "data"))).toBe("good");
  expect(log()).toContain("cannot be served");
});

test("a thread that ends disconnects its clients, and another one serves the same port", async () => {
  const accepted: Socket[] = [];
  const { port, workers, log } = await listen(socket => {
    accepted.push(socket.on("error", () => {}));
    socket.write("hello");
  });
  const client = dial(port);
  await once(client, "data");
  const [worker] = workers;
  await Promise.all([once(client.resume(), "close"), worker?.terminate()]);
  await expect.poll(() => accepted[0]?.destroyed).toBe(true);
  expect(log()).toContain("a socket thread exited");
  await expect
    .poll(async () => {
      const next = dial(port);
      return Promise.race([
        once(next, "data").then(String),
        once(next, "close").then(() => "refused"),
      ]);
    })
    .toBe("hello");
});

test("several threads share a port where Node can do that, and no port of another process", async () => {
  const { threads, port, server } = await listen(socket => socket.end("hello"), { count: 2 });
  expect(threads.count).toBe((await canSharePort()) ? 2 : 1);
  for (let n = 0; n < 20; n += 1) expect(await bytesOf(dial(port))).toBe(5);
  await expect(listen(() => {}, { count: 2, port })).rejects.toMatchObject({
    code: "EADDRINUSE",
    port,
  });
  await new Promise(resolve => server.close(resolve));
  await expect(once(dial(port), "connect")).rejects.toMatchObject({ code: "ECONNREFUSED" });
});
