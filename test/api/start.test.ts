import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { pino } from "pino";
import { afterEach, expect, test } from "vitest";
import { WebSocket } from "ws";
import { API_LIMITS } from "../../src/api/limits.js";
import { freePorts } from "../e2e/harness/ports.js";
import { startNode } from "./node-under-test.js";

const dialled: (Socket | WebSocket)[] = [];
afterEach(() => {
  for (const each of dialled.splice(0)) "destroy" in each ? each.destroy() : each.terminate();
});

/** Whether a new connection to `port` is kept: a request on it is answered. */
async function isTaken(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  dialled.push(socket);
  socket.on("error", () => {}).write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  return Promise.race([
    once(socket, "data").then(() => true),
    once(socket, "close").then(() => false),
  ]);
}

test("a node listens on several addresses, and all of them close", async () => {
  const node = await startNode({
    listen: [
      { host: "127.0.0.1", port: 0 },
      { host: "127.0.0.1", port: 0 },
    ],
  });
  const [first, second] = node.api.addresses;
  expect(first?.port).not.toBe(second?.port);
  for (const { port } of node.api.addresses)
    expect((await fetch(`http://127.0.0.1:${port}/version`)).status).toBe(200);
  await node.stop();
  for (const { port } of node.api.addresses)
    await expect(fetch(`http://127.0.0.1:${port}/version`)).rejects.toThrow();
});

test("a port in use is refused with Node's error, and nothing stays open", async () => {
  const node = await startNode();
  const { startApi } = await import("../../src/server/listeners/index.js");
  const { nodeBytes, nodeClock, nodeEndOfTurn } = await import("../../src/server/ports/index.js");
  const { pino } = await import("pino");
  const [free = 0] = await freePorts(1);
  const second = startApi({
    coordinator: node.coordinator,
    clock: nodeClock,
    endOfTurn: nodeEndOfTurn,
    bytes: nodeBytes,
    logger: pino({ level: "silent" }),
    version: "0.0.0-test",
    listen: [free, node.port].map(port => ({ host: "127.0.0.1", port })),
    allowedOrigins: [],
    allowedHosts: [],
  });
  await expect(second).rejects.toMatchObject({ code: "EADDRINUSE" });
  await expect(fetch(`http://127.0.0.1:${free}/version`)).rejects.toThrow();
  expect((await node.ask("GET", "/version")).status).toBe(200);
  await node.stop();
});

test("the number of sockets is limited over all addresses, including WebSockets; a closed one frees its place", async () => {
  const host = "127.0.0.1";
  const listen = [1, 2].map(() => ({ host, port: 0 }));
  const node = await startNode({ listen, maxSockets: 3 });
  try {
    const [first = 0, second = 0] = node.api.addresses.map(({ port }) => port);
    const upgraded = new WebSocket(`ws://${host}:${first}/v1/ws`, "holdfast.v1.json");
    dialled.push(upgraded);
    await once(upgraded, "open");
    expect(await isTaken(first)).toBe(true);
    expect(await isTaken(second)).toBe(true);
    expect([await isTaken(first), await isTaken(second)]).toEqual([false, false]);
    upgraded.terminate();
    await expect.poll(() => isTaken(second), { timeout: 10_000 }).toBe(true);
    expect(await isTaken(first)).toBe(false);
  } finally {
    await node.stop();
  }
});

test.each([
  { limit: 20, accepted: 18 },
  { limit: 2, accepted: 2 },
])("a full listener of two is logged and measured, with a limit of $limit", async sizes => {
  const listen = [1, 2].map(() => ({ host: "127.0.0.1", port: 0 }));
  const lines: string[] = [];
  const logger = pino({ level: "warn" }, { write: line => void lines.push(line) });
  const limits = { ...API_LIMITS, maxConnections: sizes.limit };
  const node = await startNode({ listen, limits, logger });
  try {
    const [first = 0, second = 0] = node.api.addresses.map(({ port }) => port);
    let accepted = 0;
    while (await isTaken(first)) accepted++;
    expect(accepted).toBe(sizes.accepted);
    expect(lines).toEqual([expect.stringMatching(/connection limit: .*--max-connections/)]);
    const metrics = await (await fetch(`http://127.0.0.1:${second}/metrics`)).text();
    expect(metrics).toContain(`\nholdfast_max_open_connections ${sizes.limit}\n`);
  } finally {
    await node.stop();
  }
});

test("a stopped node is released from memory, with its state", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const stopped = async (): Promise<WeakRef<object>> => {
    const node = await startNode();
    await node.stop();
    return new WeakRef(node.coordinator);
  };
  const coordinator = await stopped();
  const isHeld = (): boolean => {
    collect();
    return coordinator.deref() !== undefined;
  };
  await expect.poll(isHeld).toBe(false);
});
