/** A listener whose descriptor has been copied, with the real child process from the build. */
import { type ChildProcess, spawn } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";
import { Acceptors, COPIES } from "../../src/transport/acceptors.js";
import { supportsReusePort, withOwnPort } from "../../src/transport/sockets/shared-port.js";
import { startNode } from "./node-under-test.js";

const PROGRAM = fileURLToPath(new URL("../../dist/cjs/copy-listener.cjs", import.meta.url));

async function echoListener(program = process.execPath) {
  const accepted: Socket[] = [];
  const server = createServer(socket => accepted.push(socket.on("error", () => {}).pipe(socket)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const child: ChildProcess = spawn(program, [PROGRAM], { stdio: ["ignore", 1, 2, "ipc"] });
  const onError = vi.fn();
  const acceptors = new Acceptors({ method: () => child, sockets: {}, backlog: 1000, onError });
  acceptors.add(server);
  const close = async () => {
    for (const socket of accepted) socket.destroy();
    await Promise.all([acceptors.close(), new Promise(resolve => server.close(resolve))]);
  };
  onTestFinished(close);
  const echo = async () => {
    const socket = connect(port, "127.0.0.1");
    socket.write("ping");
    const [data] = await once(socket, "data");
    socket.destroy();
    return String(data);
  };
  return { server, child, onError, echo, close };
}

test.runIf(process.platform === "linux")(
  "copies accept many connections per iteration, lose none, and free the port",
  { timeout: 120_000 },
  async () => {
    const { server, child, echo, close } = await echoListener();
    let detours = 0;
    child.on("message", (_, handle) => {
      if (handle instanceof Socket) detours += 1;
    });
    while (child.exitCode === null)
      expect(new Set(await Promise.all(Array.from({ length: 8 }, echo)))).toEqual(
        new Set(["ping"]),
      );
    expect(child.exitCode).toBe(0);
    // A connection that the child accepts waits for its turn on the channel to the parent.
    expect(detours).toBeLessThan(4);

    let [inIteration, most] = [0, 0];
    server.on("connection", () => {
      most = Math.max(most, ++inIteration);
      setImmediate(() => {
        inIteration = 0;
      });
    });
    await Promise.all(Array.from({ length: 100 }, echo));
    expect(most).toBeGreaterThan(COPIES);

    await close();
    await expect(echo()).rejects.toThrow("ECONNREFUSED");
  },
);

test.runIf(process.platform === "linux").each([null, 832])(
  "a node with few connections accepts many of a burst per iteration, with a socket limit of %s",
  async maxSockets => {
    // Node 20 cannot share a port, and must keep working with its single socket.
    const canShare = supportsReusePort(process.versions.node);
    const acceptors = canShare ? "reusePort" : () => expect.unreachable();
    const node = await startNode({ acceptors, maxSockets });
    onTestFinished(() => node.stop());
    expect((await node.ask("GET", "/version")).status).toBe(200);
    let [inIteration, most] = [0, 0];
    const accepted = () => {
      most = Math.max(most, ++inIteration);
      setImmediate(() => {
        inIteration = 0;
      });
    };
    subscribe("net.server.socket", accepted);
    onTestFinished(() => void unsubscribe("net.server.socket", accepted));
    const burst = Array.from({ length: 200 }, async () => {
      const socket = connect(node.port, "127.0.0.1");
      socket.write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
      await once(socket, "data");
      socket.destroy();
    });
    await Promise.all(burst);
    expect(most > COPIES / 2, `${most} in one iteration`).toBe(canShare);
  },
);

test.each([
  ["20.19.0", false],
  ["22.11.0", false],
  ["22.12.0", true],
  ["23.0.0", false],
  ["24.0.0", true],
])("whether Node %s supports reusePort is %s", (version, expected) => {
  expect(supportsReusePort(version)).toBe(expected);
});

test("the listener keeps working if the child cannot start", async () => {
  const { onError, echo } = await echoListener("/does/not/exist");
  expect(await echo()).toBe("ping");
  expect(onError).toHaveBeenCalledOnce();
});

test.runIf(process.platform === "linux")(
  "of two nodes that start on one port at once, only one gets to bind it",
  async () => {
    const host = "127.0.0.1";
    let binds = 0;
    let other: Promise<unknown> = Promise.resolve();
    const server = createServer();
    onTestFinished(() => void server.close());
    await withOwnPort({ host, port: 0 }, async port => {
      // The other node begins after this node's check, and gets as far as it can before this bind.
      other = withOwnPort({ host, port }, async () => void binds++).catch(error => error.code);
      for (let n = 0; n < 20; n++) await new Promise(setImmediate);
      await once(server.listen(port, host), "listening");
    });
    expect([await other, binds]).toEqual(["EADDRINUSE", 0]);
  },
);
