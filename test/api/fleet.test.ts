/** What a node does for a large fleet of clients that are quiet, or that all reconnect at once. */
import { EventEmitter } from "node:events";
import { expect, test } from "vitest";
import type { WebSocket } from "ws";
import { Liveness } from "../../src/api/websocket/liveness.js";
import type { Clock } from "../../src/base/ports.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { CLIENT, makeSession } from "./session-under-test.js";

const RECONNECT = [
  { hello: { v: 1, client: CLIENT, leases: ["1"] } },
  { id: 1, op: "lease.keepalive", params: { leases: ["1"] } },
];

test("a hello with a keep-alive gets one frame, and the leases are not read separately", async () => {
  const { session, coordinator, frames, endTurn, settle } = makeSession();
  coordinator.standings = () => expect.unreachable();
  coordinator.scripts["lease.keepalive"] = () => {};
  session.receive(RECONNECT);
  expect(await settle()).toEqual([]);
  coordinator.calls[0]?.succeed({ leases: [{ lease: "1", remainingMs: 900 }] });
  await new Promise(resolve => setImmediate(resolve));
  endTurn();
  expect(frames).toMatchObject([[{ welcome: { leases: [{ lease: "1" }] } }, { id: 1, ok: {} }]]);
});

test("the welcome does not wait long for a keep-alive that no leader answers", async () => {
  const { session, coordinator, timers, settle } = makeSession();
  coordinator.scripts["lease.keepalive"] = () => {};
  session.receive(RECONNECT);
  timers[0]?.();
  expect(await settle()).toMatchObject([{ welcome: {} }]);
  coordinator.calls[0]?.succeed({ leases: [] });
  expect(await settle()).toMatchObject([{ id: 1, ok: {} }]);
});

test("only a silent client is pinged, and it is disconnected if it stays silent", () => {
  const clock = new VirtualEventLoop();
  const liveness = new Liveness(clock);
  const events: string[] = [];
  const add = (name: string) => {
    const note = (what: string) => () => events.push(`${what} ${name}`);
    const socket = Object.assign(new EventEmitter(), {
      ping: note("ping"),
      terminate: note("end"),
    });
    return liveness.add(socket as unknown as WebSocket);
  };
  const renewing = add("renewing");
  add("silent");
  for (let seconds = 0; seconds < 45; seconds += 5) {
    renewing.isAlive = true;
    clock.advance(5000);
  }
  liveness.stop();
  expect(events).toEqual(["ping silent", "end silent"]);
});

/** Returns the times at which 10,000 silent clients are pinged and disconnected. */
function silentFleet(clock: Clock) {
  const liveness = new Liveness(clock);
  const [pings, ends]: [number[], number[]] = [[], []];
  const sockets: EventEmitter[] = [];
  const clients = Array.from({ length: 10_000 }, () => {
    const socket = Object.assign(new EventEmitter(), {
      ping: () => pings.push(clock.monotonicMs()),
      terminate: () => ends.push(clock.monotonicMs()) && socket.emit("close"),
    });
    sockets.push(socket);
    return liveness.add(socket as unknown as WebSocket);
  });
  return { liveness, pings, ends, clients, sockets };
}

test("the pings of a large fleet are spread out, and skip clients that have spoken meanwhile", () => {
  const clock = new VirtualEventLoop();
  const { liveness, pings, ends, clients } = silentFleet(clock);
  clock.advance(20_000);
  expect(pings.length).toBe(50);
  clients.at(-1)!.isAlive = true;
  clock.advance(4_000);
  expect(pings.length).toBe(9_999);
  clock.advance(16_000);
  expect(ends.length).toBe(50);
  clock.advance(4_000);
  expect(ends.length).toBe(9_999);
  liveness.stop();
});

test("a socket that closes before its step is not pinged, and a stop ends the steps", () => {
  const clock = new VirtualEventLoop();
  const { liveness, pings, sockets } = silentFleet(clock);
  clock.advance(20_000);
  sockets[50]!.emit("close");
  clock.advance(20);
  liveness.stop();
  clock.advance(4_000);
  expect(pings.length).toBe(99);
});

test("a node whose timers are late disconnects no client before it has pinged all", () => {
  const loop = new VirtualEventLoop();
  const after = (ms: number, run: () => void) => loop.after(Math.max(ms, 500), run);
  const clock = { after, monotonicMs: () => loop.monotonicMs() } as Clock;
  const { liveness, pings, ends } = silentFleet(clock);
  loop.advance(200_000);
  liveness.stop();
  expect(ends[0]! - pings.at(-1)!).toBeGreaterThanOrEqual(10_000);
  expect(pings.length).toBe(10_000);
});
