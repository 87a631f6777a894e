/**
 * Faults of messages between peers. The nodes' protocol uses streams that keep their order, but
 * Raft must tolerate loss, repetition and reordering, so the simulated network loses, duplicates,
 * swaps and delays frames of type "message". All other frames are unchanged. Passes each message to
 * the observer as it was sent, without decoding it.
 */
import type { Connection, ConnectionEvents } from "../../src/base/network.js";
import type { SeededRandom } from "../../src/base/random.js";
import { FRAME, FRAME_HEAD_BYTES, readU32 } from "../../src/peer/frame.js";
import type { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { asLater } from "./later-version.js";

/** What happens to messages in one direction, each in thousandths of them. */
export interface MessageFaults {
  readonly lost: number;
  readonly twice: number;
  /** Sent after the next message. */
  readonly swapped: number;
  /** Sent separately, up to `mostLateMs` later. */
  readonly late: number;
  readonly mostLateMs: number;
}

/** A message that is to be swapped is sent after this time if no other follows. */
const MAX_SWAPPED_MS = 100;

export interface MessageFaultsHost {
  readonly loop: VirtualEventLoop;
  readonly random: SeededRandom;
  disorder(from: string, to: string): MessageFaults | null;
  /** Called with the payload of each message, before any fault. */
  sent(payload: Uint8Array): void;
  count(what: keyof MessageFaults): void;
}

/** One side of a connection between peers; both send messages. */
export class FaultyConnection implements Connection {
  readonly remote: Connection["remote"];
  readonly #inner: Connection;
  readonly #host: MessageFaultsHost;
  readonly #from: string;
  readonly #isLater: boolean;
  #rest: Uint8Array = new Uint8Array(0);
  #overtaken: Uint8Array | null = null;
  #over = false;

  /** `isLater`: `from` runs a future version. */
  constructor(inner: Connection, from: string, host: MessageFaultsHost, isLater: boolean) {
    this.#isLater = isLater;
    this.#inner = inner;
    this.#host = host;
    this.#from = from;
    this.remote = inner.remote;
  }

  start(events: ConnectionEvents): void {
    this.#inner.start(events);
  }

  get bufferedBytes(): number {
    return this.#inner.bufferedBytes;
  }

  pause(): void {
    this.#inner.pause();
  }

  resume(): void {
    this.#inner.resume();
  }

  close(): void {
    this.#over = true;
    this.#inner.close();
  }

  destroy(): void {
    this.#over = true;
    this.#inner.destroy();
  }

  write(parts: readonly Uint8Array[]): boolean {
    const bytes = Buffer.concat([this.#rest, ...parts]);
    const disorder = this.#host.disorder(this.#from, this.remote.host);
    const out: Uint8Array[] = [];
    let at = 0;
    while (bytes.length - at >= FRAME_HEAD_BYTES) {
      const end = at + FRAME_HEAD_BYTES + readU32(bytes, at);
      if (end > bytes.length) break;
      this.#frame(bytes.subarray(at, end), disorder, out);
      at = end;
    }
    this.#rest = bytes.subarray(at);
    return this.#inner.write(out);
  }

  #frame(frame: Uint8Array, disorder: MessageFaults | null, out: Uint8Array[]): void {
    const type = frame[FRAME_HEAD_BYTES] as number;
    if (type !== FRAME.message) {
      out.push(this.#isLater ? asLater(frame) : frame);
      return;
    }
    this.#host.sent(frame.subarray(FRAME_HEAD_BYTES + 1));
    if (disorder === null) out.push(frame);
    else this.#disordered(frame, disorder, out);
    const overtaken = this.#overtaken;
    if (overtaken === null || overtaken === frame) return;
    this.#overtaken = null;
    out.push(overtaken);
  }

  #disordered(frame: Uint8Array, disorder: MessageFaults, out: Uint8Array[]): void {
    const { random, loop } = this.#host;
    const happens = (what: "lost" | "twice" | "swapped" | "late"): boolean => {
      if (random.below(1_000) >= disorder[what]) return false;
      this.#host.count(what);
      return true;
    };
    if (happens("lost")) return;
    if (happens("twice")) out.push(frame);
    if (this.#overtaken === null && happens("swapped")) {
      this.#overtaken = frame;
      loop.after(MAX_SWAPPED_MS, () => {
        if (this.#overtaken !== frame) return;
        this.#overtaken = null;
        this.#send(frame);
      });
    } else if (happens("late")) {
      loop.after(1 + random.below(disorder.mostLateMs), () => this.#send(frame));
    } else {
      out.push(frame);
    }
  }

  #send(frame: Uint8Array): void {
    if (!this.#over) this.#inner.write([frame]);
  }
}
