/** A machine without free file descriptors: a connection is not accepted, and the node goes on. */
import { once } from "node:events";
import { Server } from "node:net";
import { MessageChannel } from "node:worker_threads";
import { afterEach, expect, test, vi } from "vitest";
import { nodeClock, nodeEndOfTurn } from "../../src/server/ports/index.js";
import { OpenSockets } from "../../src/transport/sockets/open-sockets.js";
import { SocketServer } from "../../src/transport/sockets/socket-server.js";
import { startNode } from "./node-under-test.js";

const listen = vi.spyOn(Server.prototype, "listen");
afterEach(() => listen.mockClear());

/** As Node reports it, for each connection that waits. */
function failToAccept(): void {
  const server = listen.mock.contexts.at(-1) as Server;
  for (let i = 0; i < 2; i += 1)
    server.emit("error", Object.assign(new Error("accept ENFILE"), { code: "ENFILE" }));
}

test("in the main thread", async () => {
  const node = await startNode();
  expect(failToAccept).not.toThrow();
  expect((await node.ask("GET", "/version")).status).toBe(200);
  await node.stop();
});

test("in a socket thread", async () => {
  const { port1, port2 } = new MessageChannel();
  const open = new OpenSockets(new SharedArrayBuffer(4), 0, 10);
  new SocketServer(port2, open, nodeClock, nodeEndOfTurn);
  const options = { host: "127.0.0.1", port: 0 };
  port1.postMessage({
    order: 1,
    kind: "listen",
    listener: 0,
    options,
    maxConnections: 9,
    tls: null,
  });
  expect(await once(port1, "message")).toMatchObject([{ order: 1, address: {} }]);
  expect(failToAccept).not.toThrow();
  port1.postMessage({ order: 2, kind: "close", listener: 0 });
  await vi.waitUntil(() => !(listen.mock.contexts.at(-1) as Server).listening);
  port1.close();
});
