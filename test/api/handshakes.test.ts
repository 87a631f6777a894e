/** The queue of handshakes, alone with a controlled clock and in front of real sockets. */
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { nodeClock } from "../../src/server/ports/index.js";
import { Handshakes } from "../../src/transport/fairness/handshakes.js";
import { sharePort } from "../../src/transport/port-sharing.js";
import { socketHandshakes } from "../../src/transport/socket-handshakes.js";

function controlledLoop() {
  let due: (() => void)[] = [];
  const time = { nowMs: 0 };
  return {
    time,
    clock: { ...nodeClock, monotonicMs: () => time.nowMs },
    endOfTurn: { schedule: (run: () => void) => void due.push(run) },
    iterate: () => {
      const now = due;
      due = [];
      for (const run of now) run();
    },
  };
}

describe("the queue", () => {
  function queue() {
    const loop = controlledLoop();
    const handshakes = new Handshakes(loop);
    const served: string[] = [];
    const add = (name: string, tookMs = 0, more = {}) =>
      handshakes.add({
        address: "a",
        isContinued: false,
        hasLeft: () => false,
        skip: () => served.push(`skipped ${name}`),
        run: () => {
          served.push(name);
          loop.time.nowMs += tookMs;
        },
        ...more,
      });
    return { ...loop, handshakes, served, add };
  }

  test("does not delay a handshake that arrives alone", () => {
    const { add, served, iterate } = queue();
    add("first");
    iterate();
    add("second");
    expect(served).toEqual(["first", "second"]);
  });

  test.each([
    [0.5, 20],
    [4, 3],
    [50, 1],
  ])("runs handshakes of %d ms in order, %d per iteration", (tookMs, perIteration) => {
    const { add, served, iterate, handshakes } = queue();
    const names = Array.from({ length: 61 }, (_, at) => `${at}`);
    for (const name of names) add(name, tookMs);
    iterate();
    for (let done = 1; done < names.length; done += perIteration) {
      expect([served, handshakes.size]).toEqual([names.slice(0, done), names.length - done]);
      iterate();
    }
    expect(served).toEqual(names);
  });

  test("serves a client that has finished TLS first, and then the addresses in turn", () => {
    const { add, served, iterate } = queue();
    for (const name of ["a1", "a2", "a3", "a4"]) add(name);
    add("b", 0, { address: "b" });
    iterate();
    add("after TLS", 0, { isContinued: true });
    iterate();
    expect(served).toEqual(["a1", "after TLS", "a2", "b", "a3", "a4"]);
  });
});

describe("with real sockets", () => {
  const request = (path: string) =>
    `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n`;

  /** The queue is kept busy, so that nothing leaves it until the test calls `iterate`. */
  async function busyListener() {
    const loop = controlledLoop();
    const handshakes = socketHandshakes(loop.clock, loop.endOfTurn);
    const served: string[] = [];
    const server = createServer((incoming, response) => {
      served.push(incoming.url ?? "");
      response.end();
    });
    server.on("upgrade", (incoming, socket) => {
      served.push(incoming.url ?? "");
      loop.time.nowMs += 6;
      socket.destroy();
    });
    sharePort(server, nodeClock, 60_000, { http2: socket => socket.destroy(), handshakes });
    const accepted: Socket[] = [];
    server.on("connection", socket => accepted.push(socket));
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => {
      for (const socket of accepted) socket.destroy();
      server.close();
    });
    const dial = () =>
      connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
    dial().write(request("/first"));
    await vi.waitFor(() => expect(served.splice(0)).toEqual(["/first"]));
    const iterate = async () => {
      loop.iterate();
      await new Promise(setImmediate);
    };
    return { handshakes, served, accepted, dial, iterate };
  }

  test("the time that Node's server takes for a handshake counts towards the budget", async () => {
    const { handshakes, served, dial, iterate } = await busyListener();
    for (let n = 0; n < 5; n++) dial().write(request("/ws"));
    await vi.waitFor(() => expect(handshakes.size).toBe(5));
    await iterate();
    await iterate();
    expect(served).toHaveLength(2);
  });

  test("the handshake of a client that has left is skipped, but its write is served", async () => {
    const { handshakes, served, accepted, dial, iterate } = await busyListener();
    dial().end(request("/left"));
    dial().write(request("/waits"));
    dial().end("POST /write HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
    await vi.waitFor(() => {
      expect([handshakes.size, served]).toEqual([2, ["/write"]]);
      expect(accepted[1]).toHaveProperty("_readableState.ended", true);
    });
    await iterate();
    await iterate();
    expect([served, handshakes.skipped]).toEqual([["/write", "/waits"], 1]);
    expect(accepted[1]?.destroyed).toBe(true);
  });
});
