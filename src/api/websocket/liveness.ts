/**
 * Closes WebSockets whose clients are unreachable. A silent client gets a ping, and is disconnected
 * if it has not replied by the next sweep.
 */
import type { WebSocket } from "ws";
import type { Cancel, Clock } from "../../base/ports.js";

const SWEEP_EVERY_MS = 20_000;

/**
 * Tracks a client's activity. The caller must set `isAlive` whenever data arrives from the client.
 */
export interface ClientActivity {
  isAlive: boolean;
}

export class Liveness {
  readonly #clock: Clock;
  readonly #sockets = new Map<WebSocket, ClientActivity>();
  #cancelSweep: Cancel;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#cancelSweep = this.#sweepLater();
  }

  /** The number of open WebSockets. */
  get size(): number {
    return this.#sockets.size;
  }

  add(socket: WebSocket): ClientActivity {
    const client: ClientActivity = { isAlive: true };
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
        if (!client.isAlive) socket.terminate();
        else {
          client.isAlive = false;
          socket.ping();
        }
      }
      this.#cancelSweep = this.#sweepLater();
    });
  }
}
