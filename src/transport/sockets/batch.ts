/**
 * The records that the main thread and a socket thread exchange about connections. All records from
 * one event-loop iteration are sent as one message, and the message's memory is transferred to the
 * other thread.
 */
import type { ClientCertificate } from "../tls.js";

/** A record's header holds its kind, the connection id and the length of the payload. */
const HEAD_BYTES = 12;

export const RECORD = {
  /** Tells the main thread that a connection was accepted. The payload is {@link Accepted}. */
  accepted: 1,
  /** Tells the main thread that a TLS handshake is complete. The payload is {@link Secured}. */
  secured: 2,
  /** Carries data, in either direction. */
  data: 3,
  /** Marks the end of the data, in either direction. */
  end: 4,
  /**
   * Acknowledges the number of bytes consumed since the last acknowledgement. Sent in either
   * direction.
   */
  taken: 5,
  /**
   * Tells the main thread that the socket has sent all data that preceded the main thread's `end`
   * record.
   */
  finished: 6,
  /** Tells the socket thread to close the connection immediately. */
  destroy: 7,
  /** The last record of a connection, sent to the main thread. The payload is {@link Closed}. */
  closed: 8,
} as const;

export type RecordKind = (typeof RECORD)[keyof typeof RECORD];

export interface Accepted {
  readonly listener: number;
  /** The client's IP address. */
  readonly address: string;
}

export interface Secured extends ClientCertificate {
  readonly listener: number;
}

/** The error that closed a connection. Empty after a normal close. */
export interface Closed {
  readonly code?: string | undefined;
  readonly message?: string;
}

/**
 * How many bytes of a connection may be in transit to the other thread, or queued there, before the
 * sender pauses.
 */
export const WINDOW_BYTES = 128 * 1024;
/**
 * The minimum number of bytes per acknowledgement, so that small requests do not each need an
 * acknowledgement record.
 */
export const REPORTED_BYTES = WINDOW_BYTES / 4;

const NOTHING = new Uint8Array(0);
const USUAL_BYTES = 64 * 1024;
/** A buffer that has grown beyond this size is released after use. */
const KEPT_BYTES = 1024 * 1024;

export class BatchWriter {
  readonly #post: (batch: ArrayBuffer) => void;
  #memory = Buffer.allocUnsafeSlow(USUAL_BYTES);
  #length = 0;
  #isScheduled = false;

  constructor(post: (batch: ArrayBuffer) => void) {
    this.#post = post;
  }

  /** Copies `payload`, so the caller may reuse its memory. */
  add(kind: RecordKind, connection: number, payload: Uint8Array = NOTHING): void {
    const at = this.#begin(kind, connection, payload.length);
    this.#memory.set(payload, at);
  }

  /** Adds one data record that contains all chunks. */
  addData(connection: number, chunks: readonly { readonly chunk: Uint8Array }[]): void {
    let bytes = 0;
    for (const { chunk } of chunks) bytes += chunk.length;
    let at = this.#begin(RECORD.data, connection, bytes);
    for (const { chunk } of chunks) {
      this.#memory.set(chunk, at);
      at += chunk.length;
    }
  }

  addJson(kind: RecordKind, connection: number, value: Accepted | Secured | Closed): void {
    this.add(kind, connection, Buffer.from(JSON.stringify(value)));
  }

  addNumber(kind: RecordKind, connection: number, value: number): void {
    const payload = Buffer.allocUnsafe(4);
    payload.writeUInt32LE(value);
    this.add(kind, connection, payload);
  }

  /** Writes a record's header, and returns the offset of its payload. */
  #begin(kind: RecordKind, connection: number, bytes: number): number {
    const at = this.#length;
    this.#length += HEAD_BYTES + bytes;
    if (this.#length > this.#memory.length) this.#grow(at);
    this.#memory.writeUInt32LE(kind, at);
    this.#memory.writeUInt32LE(connection, at + 4);
    this.#memory.writeUInt32LE(bytes, at + 8);
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      // The flush runs after all sockets that are ready in this iteration have been read.
      setImmediate(() => this.#flush());
    }
    return at + HEAD_BYTES;
  }

  #flush(): void {
    this.#isScheduled = false;
    const batch = (this.#memory.buffer as ArrayBuffer).slice(0, this.#length);
    this.#length = 0;
    if (this.#memory.length > KEPT_BYTES) this.#memory = Buffer.allocUnsafeSlow(USUAL_BYTES);
    this.#post(batch);
  }

  #grow(used: number): void {
    const memory = Buffer.allocUnsafeSlow(Math.max(2 * this.#memory.length, this.#length));
    this.#memory.copy(memory, 0, 0, used);
    this.#memory = memory;
  }
}

/** Reads the records of a batch. Each payload is a view of the batch's memory. */
export function readBatch(
  message: ArrayBuffer,
  take: (kind: RecordKind, connection: number, payload: Buffer) => void,
): void {
  const batch = Buffer.from(message);
  for (let at = 0; at < batch.length; ) {
    const from = at + HEAD_BYTES;
    const to = from + batch.readUInt32LE(at + 8);
    const kind = batch.readUInt32LE(at) as RecordKind;
    take(kind, batch.readUInt32LE(at + 4), batch.subarray(from, to));
    at = to;
  }
}

export const jsonIn = <T extends Accepted | Secured | Closed>(payload: Buffer): T =>
  JSON.parse(payload.toString("utf8")) as T;
export const numberIn = (payload: Buffer): number => payload.readUInt32LE(0);
