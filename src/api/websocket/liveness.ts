/**
 * Closes WebSockets whose clients are unreachable. A client that has been silent for 10 to 20 s
 * gets a ping, and is disconnected if it stays silent for another 20 s. A client that sends
 * keep-alives needs no pings, which matters when a node has thousands of clients.
 */
import type { WebSocket } from "ws";
import type { Cancel, Clock } from "../../base/ports.js";

const SWEEP_EVERY_MS = 10_000;
const PING_AT_SILENT_SWEEPS = 1;
const CLOSE_AT_SILENT_SWEEPS = 3;

/**
 * Tracks a client's activity. The caller must set `isAlive` whenever data arrives from the client.
 */
export interface ClientActivity {
  isAlive: boolean;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #sockets = new Map<WebSocket, ClientActivity & { silentSweeps: number }>();
  readonly #onSweep: () => void;
  #cancelSweep: Cancel;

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
  }

  #sweepLater(): Cancel {
    return this.#clock.after(SWEEP_EVERY_MS, () => {
      for (const [socket, client] of this.#sockets) {
        client.silentSweeps = client.isAlive ? 0 : client.silentSweeps + 1;
        client.isAlive = false;
        if (client.silentSweeps === PING_AT_SILENT_SWEEPS) socket.ping();
        else if (client.silentSweeps >= CLOSE_AT_SILENT_SWEEPS) socket.terminate();
      }
      this.#onSweep();
      this.#cancelSweep = this.#sweepLater();
    });
  }
}
