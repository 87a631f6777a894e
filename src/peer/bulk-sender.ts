/**
 * Sends one bulk stream over a dedicated connection. The sender sends a hello, an offer, the chunks
 * at the receiver's speed, and an end frame. The receiver then replies with the result. The stream
 * stops at the first failure. To resume, open a new stream, and the receiver will report the offset
 * to continue from. Each frame has a checksum, and src/log verifies the complete content.
 */
import { assert } from "../base/assert.js";
import { DecodeError, Reader, Writer } from "../base/codec.js";
import type { Channel, ChannelOwner } from "./channel.js";
import type { PeerContext } from "./context.js";
import type { BulkStream, HandshakeRefusal, PeerNode } from "./contract.js";
import { FRAME } from "./frame.js";
import { PURPOSE } from "./hello.js";
import { OutgoingHandshake, type OutgoingHandshakeOwner } from "./outgoing-handshake.js";

export type BulkOpened = (stream: BulkStream | null, resumeAt: number) => void;

export class BulkSender implements BulkStream, OutgoingHandshakeOwner, ChannelOwner {
  readonly #context: PeerContext;
  readonly #metadata: Uint8Array;
  readonly #ended: (sender: BulkSender) => void;
  #opened: BulkOpened | null;
  #handshake: OutgoingHandshake | null = null;
  #channel: Channel | null = null;
  #sentBytes = 0;
  #takenBytes = 0;
  #next: ((standing: boolean) => void) | null = null;
  #done: ((taken: boolean) => void) | null = null;
  /** True if the waiting callbacks are scheduled to run at the end of this event-loop iteration. */
  #settling = false;
  #over = false;
  #isRefused = false;

  /** Calls `ended` once, when the stream closes for any reason. */
  constructor(
    context: PeerContext,
    metadata: Uint8Array,
    opened: BulkOpened,
    ended: (sender: BulkSender) => void,
  ) {
    this.#context = context;
    this.#metadata = metadata;
    this.#opened = opened;
    this.#ended = ended;
  }

  /** True if the receiver rejected the stream. A retry would be rejected too. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  start(peer: PeerNode, attempt: number): void {
    const address = peer.addresses[attempt % peer.addresses.length];
    if (address === undefined) {
      this.#context.ports.endOfTurn.schedule(() => this.#break());
      return;
    }
    this.#handshake = new OutgoingHandshake(this.#context, peer, address, PURPOSE.bulk, this);
  }

  write(slice: Uint8Array, next: (standing: boolean) => void): void {
    const { maxPeerFrameBytes } = this.#context.limits;
    assert(
      slice.length > 0 && slice.length <= maxPeerFrameBytes / 2,
      "a bulk slice must fit a frame with room to spare",
    );
    assert(this.#next === null && this.#done === null, "one bulk write at a time");
    this.#next = next;
    if (this.#over) {
      this.#later();
      return;
    }
    const { bytes } = this.#context.ports;
    this.#channel?.send(FRAME.bulkChunk, [encodeOffset(bytes, this.#sentBytes), slice]);
    this.#sentBytes += slice.length;
    if (this.#hasRoom()) this.#later();
  }

  finish(done: (taken: boolean) => void): void {
    assert(this.#next === null && this.#done === null, "finish comes after the last next");
    this.#done = done;
    if (this.#over) this.#later();
    else {
      const { bytes } = this.#context.ports;
      this.#channel?.send(FRAME.bulkEnd, [encodeOffset(bytes, this.#sentBytes)]);
    }
  }

  abort(): void {
    this.#opened = null;
    this.#next = null;
    this.#done = null;
    this.#end();
  }

  tick(): void {
    this.#channel?.tick(this.#context.timing.silentTicks);
  }

  handshakeDone(channel: Channel): void {
    this.#channel = channel;
    channel.handOver(this);
    channel.send(FRAME.bulkBegin, [this.#metadata]);
  }

  handshakeFailed(): void {
    this.#break();
  }

  handshakeRefused(_by: "them" | "us", _refusal: HandshakeRefusal): void {
    // The host is not notified here, because the regular link to this peer is refused too and
    // reports the refusal.
    this.#isRefused = true;
    this.#break();
  }

  frame(type: number, payload: Uint8Array): void {
    try {
      const reader = new Reader(this.#context.ports.bytes, payload);
      if (type === FRAME.bulkProceed) this.#proceed(reader);
      else if (type === FRAME.bulkResult) this.#result(reader);
      else throw new DecodeError("frame type", 0, `unexpected type ${type} in a bulk stream`);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#channel?.fail(error.message);
    }
  }

  closed(): void {
    this.#break();
  }

  #proceed(reader: Reader): void {
    const taken = reader.u53("bulk.taken");
    reader.end("bulk proceed");
    const opened = this.#opened;
    if (opened !== null) {
      this.#opened = null;
      this.#sentBytes = taken;
      this.#takenBytes = taken;
      opened(this, taken);
      return;
    }
    if (taken < this.#takenBytes || taken > this.#sentBytes) {
      throw reader.error("bulk.taken", `${taken} was never sent`);
    }
    this.#takenBytes = taken;
    if (this.#next !== null && !this.#settling && this.#hasRoom()) this.#settle(true);
  }

  #result(reader: Reader): void {
    const taken = reader.boolean("bulk.result");
    reader.end("bulk result");
    if (!taken || this.#done === null) {
      this.#isRefused = !taken;
      this.#break();
      return;
    }
    const done = this.#done;
    this.#done = null;
    this.#end();
    done(true);
  }

  #hasRoom(): boolean {
    return this.#sentBytes - this.#takenBytes < this.#context.limits.bulkWindowBytes;
  }

  /**
   * Schedules the waiting callbacks for the end of the event-loop iteration, so that a callback
   * never runs inside the call that registered it.
   */
  #later(): void {
    this.#settling = true;
    this.#context.ports.endOfTurn.schedule(() => {
      this.#settling = false;
      this.#settle(!this.#over);
    });
  }

  #settle(standing: boolean): void {
    const next = this.#next;
    const done = standing ? null : this.#done;
    this.#next = null;
    if (!standing) this.#done = null;
    next?.(standing);
    done?.(false);
  }

  #break(): void {
    if (!this.#end()) return;
    const opened = this.#opened;
    this.#opened = null;
    opened?.(null, 0);
    this.#settle(false);
  }

  #end(): boolean {
    if (this.#over) return false;
    this.#over = true;
    this.#handshake?.cancel();
    this.#channel?.drop();
    this.#ended(this);
    return true;
  }
}

function encodeOffset(bytes: PeerContext["ports"]["bytes"], offset: number): Uint8Array {
  const writer = new Writer(bytes, 8);
  writer.u53(offset);
  return writer.finish();
}
