/** A TCP connection between a simulated client and a node, as the two kernels handle it. */
import type { Wire, WireEvents } from "../../../clients/typescript/core/platform.js";
import type { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";
import type { Process } from "../process.js";

/** The time that a packet takes in one direction. */
export const HOP_MS = 0.25;

export class Socket implements Wire {
  readonly client: Process;
  readonly #time: VirtualEventLoop;
  readonly #events: WireEvents;
  /** The client has closed the connection, or has been told that the connection is closed. */
  isClosed = false;
  /** The client's FIN has arrived at the node's kernel. */
  hasLeft = false;
  /** The node has completed the handshake, and has not reset the connection. */
  isOpen = false;
  /** Receives each frame at the node's kernel, and null for the client's FIN. */
  onArrival: (frame: Buffer | null) => void = () => {};

  constructor(time: VirtualEventLoop, client: Process, events: WireEvents) {
    this.#time = time;
    this.client = client;
    this.#events = events;
  }

  send(frame: Uint8Array): void {
    if (this.isClosed) return;
    const copy = Buffer.from(frame);
    this.#time.after(HOP_MS, () => this.onArrival(copy));
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#time.after(HOP_MS, () => {
      this.hasLeft = true;
      this.onArrival(null);
    });
  }

  /** Delivers an event that leaves the node after `delayMs`, unless the client has closed by then. */
  toClient(delayMs: number, deliver: (events: WireEvents) => void): void {
    this.#time.after(delayMs + HOP_MS, () => {
      if (!this.isClosed) this.client.enter(() => deliver(this.#events));
    });
  }

  /** Closes the connection at both ends after `delayMs`. */
  reset(delayMs: number, reason: string): void {
    this.isOpen = false;
    this.toClient(delayMs, events => {
      this.close();
      events.onClose(reason);
    });
  }
}
