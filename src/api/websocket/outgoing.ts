/**
 * Collects a session's messages to the client, and sends them in one frame at the end of the
 * event-loop iteration. While the connection is held (see backlog.ts), the messages stay unencoded
 * and in order, and are charged to the connection's account.
 */

import type { ServerMessage } from "holdfast-protocol";
import { AssertionError } from "../../base/assert.js";
import { STAGE } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";
import { type Account, Charge, PIECE_BYTES } from "../../transport/memory/account.js";
import { Backlog } from "../overload/backlog.js";
import type { SessionContext, SessionSink } from "./session-context.js";

/** Once this many bytes are collected, they are sent before the event-loop iteration ends. */
const EARLY_FLUSH_BYTES = 1_048_576;

interface Frame {
  readonly messages: readonly ServerMessage[];
  readonly bytes: number;
}

export interface OutgoingOwner {
  readonly account: Account;
  /** Stops reading requests and pauses the streams. */
  hold(): void;
  /** Undoes `hold`, because all messages that were set aside have been sent. */
  caughtUp(): void;
  /** Closes the connection, because the client does not read its messages. */
  cut(): void;
  /** Closes the connection, because the sink has thrown. */
  cannotEncode(): void;
}

export class Outgoing {
  readonly #context: SessionContext;
  readonly #sink: SessionSink;
  readonly #owner: OutgoingOwner;
  readonly #backlog: Backlog;
  readonly #flush = (): void => this.#flushNow();
  #open = true;
  #out: ServerMessage[] = [];
  #outBytes = 0;
  #flushScheduled = false;
  /** Frames that are waiting for the backlog to drain before they are encoded and sent. */
  readonly #waiting = new Ring<Frame>();
  #waitingBytes = 0;
  #waitingMessages = 0;
  /** The charge for the messages that are not encoded yet because the connection is held. */
  readonly #unencoded: Charge;

  constructor(context: SessionContext, sink: SessionSink, owner: OutgoingOwner) {
    this.#context = context;
    this.#sink = sink;
    this.#owner = owner;
    this.#unencoded = new Charge(owner.account, "responseBytes");
    this.#backlog = new Backlog(context, {
      account: owner.account,
      bufferedBytes: () => sink.bufferedBytes(),
      hold: owner.hold,
      resume: () => this.#resumed(),
      cut: owner.cut,
    });
  }

  get isHeld(): boolean {
    return this.#backlog.held;
  }

  /** The size of the messages that have not been passed to the sink. */
  get unsentBytes(): number {
    return this.#waitingBytes + this.#outBytes;
  }

  push(message: ServerMessage, bytes: number): void {
    this.#out.push(message);
    this.#outBytes += bytes;
    if (this.#outBytes > EARLY_FLUSH_BYTES) {
      this.#flushNow();
      return;
    }
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    this.#context.endOfTurn.schedule(this.#flush, STAGE.responses);
  }

  /**
   * Sends a final error immediately, even if the connection is held. The collected messages precede
   * the error, unless they would overtake waiting frames or are too large. An evicted connection
   * collects messages without a limit, and encoding all of them could exhaust the heap.
   */
  sendLast(message: ServerMessage): void {
    const areDropped = this.#waiting.length > 0 || this.#outBytes > EARLY_FLUSH_BYTES;
    if (areDropped) this.#send([message], 0);
    else this.#send([...this.#out, message], this.#outBytes);
  }

  grew(): void {
    if (this.#open) this.#backlog.sent(0);
  }

  drained(): void {
    this.#backlog.drained();
  }

  /** Drops all unsent messages. */
  end(): void {
    this.#open = false;
    this.#backlog.end();
    this.#out = [];
    this.#waiting.clear();
  }

  #flushNow(): void {
    this.#flushScheduled = false;
    if (!this.#open || this.#owner.account.isEvicted || this.#out.length === 0) return;
    if (!this.#backlog.held) {
      const messages = this.#out;
      const bytes = this.#outBytes;
      this.#out = [];
      this.#outBytes = 0;
      this.#send(messages, bytes);
    } else if (this.#outBytes > EARLY_FLUSH_BYTES) {
      // Above the backlog limit, reads are rejected. Other messages cannot be dropped, so the
      // backlog can keep growing. To bound it, the connection is closed at twice the limit.
      if (this.unsentBytes > 2 * this.#context.limits.maxConnectionBacklogBytes) this.#owner.cut();
      else this.#setAside();
    }
    this.#chargeUnencoded();
  }

  #chargeUnencoded(): void {
    this.#unencoded.set(
      this.unsentBytes + (this.#waitingMessages + this.#out.length) * PIECE_BYTES,
    );
  }

  /** Stores the collected messages as one frame, to be sent when the backlog has drained. */
  #setAside(): void {
    this.#waiting.push({ messages: this.#out, bytes: this.#outBytes });
    this.#waitingBytes += this.#outBytes;
    this.#waitingMessages += this.#out.length;
    this.#out = [];
    this.#outBytes = 0;
  }

  #resumed(): void {
    if (this.#out.length > 0) this.#setAside();
    while (this.#open && !this.#backlog.held) {
      const frame = this.#waiting.shift();
      if (frame === undefined) {
        this.#owner.caughtUp();
        return;
      }
      this.#waitingBytes -= frame.bytes;
      this.#waitingMessages -= frame.messages.length;
      this.#chargeUnencoded();
      this.#send(frame.messages, frame.bytes);
    }
  }

  /** A message that cannot be encoded closes this connection, but must not stop the node. */
  #send(messages: readonly ServerMessage[], bytes: number): void {
    try {
      this.#sink.send(messages, bytes);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.#owner.cannotEncode();
      return;
    }
    this.#backlog.sent();
  }
}
