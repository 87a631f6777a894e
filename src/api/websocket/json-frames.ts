/**
 * Sends the JSON frames of one WebSocket in order. A large frame that needs escaping may take
 * several event-loop iterations to encode, and later frames and the close wait behind that frame.
 */

import type { ServerMessage } from "holdfast-protocol";
import type { WebSocket } from "ws";
import { Ring } from "../../base/ring.js";
import type { Slices } from "../../transport/fairness/slices.js";
import { AT_ONCE_BYTES, type JsonSteps, jsonBody, jsonSteps } from "../http/json-body.js";
import { AS_TEXT } from "../http/off-heap.js";

export interface JsonFramesOwner {
  readonly socket: Pick<WebSocket, "send" | "terminate" | "readyState" | "OPEN">;
  readonly slices: Pick<Slices, "now" | "later" | "isSpent">;
  readonly account: { readonly isEvicted: boolean };
  /** Called when a frame has left the socket's buffer. */
  sent(): void;
  /** Called when the unsent data has grown outside a call to `send`. */
  grew(): void;
  cannotEncode(error: unknown): void;
}

interface Frame {
  readonly steps: JsonSteps;
  /** The size of the frame's content or of its encoded part, whichever is larger. */
  bytes: number;
}

export class JsonFrames {
  readonly #owner: JsonFramesOwner;
  #current: Frame | undefined;
  /** Created on demand, because most connections never need a queue. */
  #waiting: Ring<Frame> | undefined;
  #whenIdle: (() => void) | undefined;
  #bytes = 0;

  constructor(owner: JsonFramesOwner) {
    this.#owner = owner;
  }

  /** The size of the frames that have not been passed to the socket. */
  get bytes(): number {
    return this.#bytes;
  }

  send(messages: readonly ServerMessage[], bytes: number): void {
    const { socket, slices, sent } = this.#owner;
    if (this.#current === undefined && bytes <= AT_ONCE_BYTES) {
      socket.send(jsonBody(messages, bytes), AS_TEXT, sent);
      return;
    }
    const frame = { steps: jsonSteps(messages), bytes };
    this.#bytes += bytes;
    if (this.#current === undefined) {
      this.#current = frame;
      slices.now(() => this.#continue());
    } else {
      this.#waiting ??= new Ring();
      this.#waiting.push(frame);
    }
  }

  /** Runs `close` once all frames have been passed to the socket. */
  closeWith(close: () => void): void {
    if (this.#current === undefined) close();
    else this.#whenIdle = close;
  }

  #continue(): void {
    const { socket, slices, account } = this.#owner;
    // The budget no longer limits an evicted connection, so nothing more is encoded for it.
    if (socket.readyState !== socket.OPEN || account.isEvicted) {
      if (socket.readyState === socket.OPEN) socket.terminate();
      this.#drop();
      return;
    }
    try {
      do this.#step(this.#current as Frame);
      while (this.#current !== undefined && !slices.isSpent);
    } catch (error) {
      this.#drop();
      this.#owner.cannotEncode(error);
      return;
    }
    if (this.#current === undefined) this.#whenIdle?.();
    else
      slices.later(() => {
        this.#continue();
        this.#owner.grew();
      });
  }

  #step(frame: Frame): void {
    const next = frame.steps.next();
    const bytes = next.done === true ? 0 : Math.max(frame.bytes, next.value);
    this.#bytes += bytes - frame.bytes;
    frame.bytes = bytes;
    if (next.done !== true) return;
    this.#current = this.#waiting?.shift();
    this.#owner.socket.send(next.value, AS_TEXT, this.#owner.sent);
  }

  #drop(): void {
    this.#current = undefined;
    this.#waiting = undefined;
    this.#bytes = 0;
  }
}
