/** A single HTTP/1.1 connection cannot stop a node or fill its memory, whichever thread owns it. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { pino } from "pino";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { API_LIMITS } from "../../src/api/limits.js";
import { socketThreads } from "../../src/server/socket-threads.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";

const get = (path: string, headers = ""): string =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
const post = (path: string, body: string): string =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const WAIT = post("/v1/lock/acquire", '{"name":"a","ttlMs":15000,"waitMs":-1}');
const H2C = get("/version", "Connection: Upgrade\r\nUpgrade: h2c\r\n");
const WEBSOCKET = get(
  "/v1/ws",
  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: holdfast.v1.json\r\n",
);

class Client {
  readonly socket: Socket;
  text = "";

  constructor(port: number) {
    this.socket = connect(port, "127.0.0.1").on("error", () => {});
    this.socket.setEncoding("latin1").on("data", chunk => {
      this.text += chunk;
    });
  }

  count(part: string): number {
    return this.text.split(part).length - 1;
  }
}

describe.each([0, 1])("with %i socket threads", threads => {
  let node: NodeUnderTest;
  const errors: string[] = [];
  const clients: Client[] = [];
  /** The node's side of the connection with the latest request. */
  let served: Socket;
  let parsed = 0;
  const onRequest = (message: unknown): void => {
    served = (message as { readonly socket: Socket }).socket;
    parsed += 1;
  };

  function dial(): Client {
    const client = new Client(node.port);
    clients.push(client);
    return client;
  }

  beforeAll(async () => {
    subscribe("http.server.request.start", onRequest);
    node = await startNode({
      socketThreads: socketThreads(threads),
      maxSockets: 20,
      limits: { ...API_LIMITS, maxBufferedRequestBytes: 1_000_000 },
      logger: pino({ level: "error" }, { write: line => void errors.push(line) }),
    });
    node.coordinator.scripts["lock.acquire"] = () => {};
  });
  afterEach(() => {
    for (const { socket } of clients.splice(0)) socket.destroy();
    node.coordinator.calls.length = 0;
    expect(errors.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    unsubscribe("http.server.request.start", onRequest);
    await node.stop();
  });

  test("pipelined requests are parsed no faster than they are served, and all are answered", async () => {
    const count = 1_000;
    let [handled, maxQueued] = [0, 0];
    parsed = 0;
    node.coordinator.scripts["kv.get"] = call => {
      handled += 1;
      maxQueued = Math.max(maxQueued, parsed - handled);
      call.succeed({ key: "a", value: "1" });
    };
    const client = dial();
    client.socket.write(get("/v1/kv/a", `Padding: ${"x".repeat(600)}\r\n`).repeat(count));
    await expect.poll(() => client.count("HTTP/1.1 200")).toBe(count);
    // One read of 64 KiB holds about 100 of them.
    expect(maxQueued).toBeLessThan(500);
  });

  test("requests behind an unanswered one are limited in bytes", async () => {
    const client = dial();
    const put = post("/v1/kv/put", JSON.stringify({ key: "a", value: "v".repeat(400_000) }));
    parsed = 0;
    client.socket.write(WAIT + put.repeat(4));
    await expect.poll(() => [parsed, node.coordinator.calls.length]).toEqual([5, 4]);
    node.coordinator.calls[0]?.succeed({ token: 1 });
    await expect.poll(() => client.count("bytes of pipelined requests")).toBe(1);
    client.socket.write(put);
    await expect.poll(() => client.count("HTTP/1.1 200")).toBe(5);
  });

  test("a body in very many chunks is rejected before it is complete", async () => {
    const client = dial();
    const head = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n";
    client.socket.write(head + "1\r\nx\r\n".repeat(66_000));
    await expect.poll(() => client.count("send larger chunks")).toBe(1);
  });

  test("invalid bytes behind unread responses close only their connection", async () => {
    const value = "v".repeat(1_000_000);
    node.coordinator.scripts["kv.get"] = call => call.succeed({ key: "a", value });
    const { socket } = dial();
    // These responses wait behind the lock request, so Node pauses the socket at the next request.
    socket.write(WAIT + get("/v1/kv/a"));
    await expect.poll(() => node.coordinator.calls.length).toBe(2);
    const own = served;
    await node.ask("GET", "/version");
    socket.write(`${get("/version")}not HTTP\r\n${"x".repeat(200_000)}`);
    await expect.poll(() => own.writableEnded).toBe(true);
    expect((await node.ask("GET", "/version")).status).toBe(200);
  });

  test("a declined upgrade is not a new connection, and leaves no listeners behind", async () => {
    const client = dial();
    const listeners = (): number =>
      served.eventNames().reduce((sum, name) => sum + served.listenerCount(name), 0);
    client.socket.write(H2C);
    await once(client.socket, "data");
    const before = listeners();
    client.socket.write(H2C.repeat(49));
    await expect.poll(() => client.count("HTTP/1.1 200")).toBe(50);
    expect(listeners()).toBe(before);
  });

  test("a WebSocket behind pipelined requests opens after their responses, and is read", async () => {
    const client = dial();
    client.socket.write(get("/version"));
    await once(client.socket, "data");
    client.socket.write(get("/version").repeat(100) + WEBSOCKET);
    await expect.poll(() => client.count("HTTP/1.1 101")).toBe(1);
    expect(client.count("HTTP/1.1 200")).toBe(101);
    const ping = Buffer.concat([Buffer.of(0x89, 0x84, 0, 0, 0, 0), Buffer.from("echo")]);
    client.socket.write(ping);
    await expect.poll(() => client.count("echo")).toBe(1);
  });

  test("a reset while a WebSocket waits behind a request closes only its connection", async () => {
    const { socket } = dial();
    socket.write(WAIT + WEBSOCKET);
    await expect.poll(() => node.coordinator.calls.length).toBe(1);
    socket.resetAndDestroy();
    await expect.poll(() => node.coordinator.lastCall.connection.closed).toBe("abandoned");
  });
});
