/**
 * Closes WebSockets whose clients are unreachable. A client that has been silent for 10 to 20 s
 * gets a ping, and is disconnected if it stays silent for another 20 s. A client that sends
 * keep-alives needs no pings, which matters when a node has thousands of clients.
 *
 * With a long TTL, half of a fleet is silent at each sweep. Thousands of pings in one iteration
 * would delay heartbeats and cause an election, so they are sent in steps.
 */
import type { WebSocket } from "ws";
import type { Cancel, Clock } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";

const SWEEP_EVERY_MS = 10_000;
const PING_AT_SILENT_SWEEPS = 1;
const CLOSE_AT_SILENT_SWEEPS = 3;
const STEP_EVERY_MS = 20;
const MIN_PER_STEP = 20;
/** The steps must end well before the next sweep. */
const MAX_STEPS = 200;

/**
 * Tracks a client's activity. The caller must set `isAlive` whenever data arrives from the client.
 */
export interface ClientActivity {
  isAlive: boolean;
}

interface Client extends ClientActivity {
  silentSweeps: number;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #sockets = new Map<WebSocket, Client>();
  readonly #onSweep: () => void;
  /** The sockets that the last sweep has found silent, and that still need a ping or a close. */
  readonly #due = new Ring<WebSocket>();
  #cancelSweep: Cancel;
  #cancelStep: Cancel | null = null;

  /** `onSweep` shares the timer, so that an idle node does not wake up more often. */
  constructor(clock: Clock, onSweep: () => void = () => {}) {
    this.#clock = clock;
    this.#onSweep = onSweep;
    this.#cancelSweep = this.#sweepLater();
  }

  /** The number of open WebSockets. */
  get size(): number {
    return this.#sockets.size;
  }

  add(socket: WebSocket): ClientActivity {
    const client = { isAlive: true, silentSweeps: 0 };
    this.#sockets.set(socket, client);
    socket.on("pong", () => {
      client.isAlive = true;
    });
    socket.once("close", () => this.#sockets.delete(socket));
    return client;
  }

  stop(): void {
    this.#cancelSweep();
    this.#cancelStep?.();
  }

  #sweepLater(): Cancel {
    return this.#clock.after(SWEEP_EVERY_MS, () => {
      // A client must not be judged before it has had its ping.
      if (this.#due.length === 0) this.#sweep();
      this.#onSweep();
      this.#cancelSweep = this.#sweepLater();
    });
  }

  #sweep(): void {
    for (const [socket, client] of this.#sockets) {
      client.silentSweeps = client.isAlive ? 0 : client.silentSweeps + 1;
      client.isAlive = false;
      const sweeps = client.silentSweeps;
      if (sweeps === PING_AT_SILENT_SWEEPS || sweeps >= CLOSE_AT_SILENT_SWEEPS)
        this.#due.push(socket);
    }
    this.#step(Math.max(MIN_PER_STEP, Math.ceil(this.#due.length / MAX_STEPS)));
  }

  #step(count: number): void {
    for (let left = count; left > 0 && this.#due.length > 0; left--) {
      const socket = this.#due.shift() as WebSocket;
      const client = this.#sockets.get(socket);
      if (client === undefined || client.isAlive) continue;
      if (client.silentSweeps === PING_AT_SILENT_SWEEPS) socket.ping();
      else socket.terminate();
    }
    if (this.#due.length > 0)
      this.#cancelStep = this.#clock.after(STEP_EVERY_MS, () => this.#step(count));
  }
}
