/**
 * One side of a TCP connection that carries frames, starting with the hello. The channel validates
 * frames, detects a silent peer, and batches the frames that are sent in one event-loop iteration.
 * It handles ping and pong itself, and passes all other frames to its current owner. The owner is a
 * handshake at first, and later a link or a bulk stream.
 */
import { DecodeError, Reader, Writer } from "../base/codec.js";
import type { Address, CloseReason, Connection, ConnectionEvents } from "../base/network.js";
import { type EndOfTurn, STAGE } from "../base/ports.js";
import type { PeerContext } from "./context.js";
import type { LogPosition } from "./contract.js";
import { FRAME, FrameReader, HttpRequest, READS_BOTH_WAYS, readU32 } from "./frame.js";
import { FrameBatch, NO_NUMBER } from "./frame-batch.js";
import { readText } from "./hello.js";
import { HTTP_ANSWER } from "./http-answer.js";

export interface ChannelOwner {
  /** Receives a frame other than ping or pong. `payload` does not share memory with other data. */
  frame(type: number, payload: Uint8Array): void;
  /** Receives the log position from a ping. */
  positionReported?(position: LogPosition): void;
  /** Receives the address that the other side has dialled, if a ping contains it. */
  addressReported?(address: Address): void;
  /**
   * Called when the connection has closed, but not after `drop` or `close`. `startedByUs` is true
   * if this side closed the connection because the peer sent invalid data or went silent.
   */
  closed(startedByUs: boolean, problem: string): void;
}

/** Flushes the channels that have something to send, once at the end of an event-loop iteration. */
export class Flusher {
  readonly #endOfTurn: EndOfTurn;
  #waiting: Channel[] = [];
  #scheduled = false;

  constructor(endOfTurn: EndOfTurn) {
    this.#endOfTurn = endOfTurn;
  }

  add(channel: Channel): void {
    this.#waiting.push(channel);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#endOfTurn.schedule(this.#endTurn, STAGE.responses);
  }

  flush(): void {
    if (this.#waiting.length === 0) return;
    const channels = this.#waiting;
    this.#waiting = [];
    for (const channel of channels) channel.flush();
  }

  readonly #endTurn = (): void => {
    this.#scheduled = false;
    this.flush();
  };
}

const NO_PARTS: readonly Uint8Array[] = [];
/** The size of a ping's type and number, which precede its other fields. */
const PLAIN_PING_BYTES = 5;
const POSITION_BYTES = 17;

export class Channel implements ConnectionEvents {
  readonly #connection: Connection;
  readonly #context: PeerContext;
  readonly #flusher: Flusher;
  readonly #reader: FrameReader;
  readonly #batch: FrameBatch;
  readonly #maxFrameBytes: number;
  #owner: ChannelOwner;
  #over = false;
  #silentTicks = 0;
  #pings = 0;
  #isReadBothWays = false;

  constructor(connection: Connection, context: PeerContext, owner: ChannelOwner) {
    const { ports, flusher, limits } = context;
    this.#connection = connection;
    this.#context = context;
    this.#flusher = flusher;
    this.#reader = new FrameReader(ports.bytes, ports.checksum, limits.maxHelloBytes);
    this.#batch = new FrameBatch(ports.bytes, ports.checksum, limits.maxPeerFrameBytes);
    this.#maxFrameBytes = limits.maxPeerFrameBytes;
    this.#owner = owner;
    connection.start(this);
  }

  get remote(): Connection["remote"] {
    return this.#connection.remote;
  }

  get over(): boolean {
    return this.#over;
  }

  /**
   * True once the peer has sent a ping. The ping shows that the peer has admitted this node and
   * reads everything on this connection, regardless of which side dialled.
   */
  get isReadBothWays(): boolean {
    return this.#isReadBothWays;
  }

  /** The number of bytes that were passed to `send` but are still buffered in this process. */
  get backlogBytes(): number {
    return this.#connection.bufferedBytes + this.#batch.length;
  }

  /** Passes frames to a new owner after the peer is admitted, and raises the frame size limit. */
  handOver(owner: ChannelOwner): void {
    this.#owner = owner;
    this.#reader.maxBodyBytes = this.#maxFrameBytes;
    this.#silentTicks = 0;
  }

  /**
   * Sends a frame at the end of this event-loop iteration. The parts must not be modified
   * afterwards.
   */
  send(type: number, parts: readonly Uint8Array[]): void {
    this.sendNumbered(type, NO_NUMBER, parts);
  }

  /** Like `send`, with a number before the payload. */
  sendNumbered(type: number, number: number, parts: readonly Uint8Array[]): void {
    if (this.#over) return;
    if (this.#batch.length === 0) this.#flusher.add(this);
    this.#batch.add(type, number, parts);
  }

  flush(): void {
    if (this.#over || this.#batch.length === 0) return;
    this.#connection.write(this.#batch.take());
  }

  /**
   * Fails the channel if the other side has been silent for too long, and otherwise sends a ping.
   */
  tick(silentTicks: number): void {
    if (this.#over) return;
    this.#silentTicks++;
    if (this.#silentTicks > silentTicks)
      this.fail("the connection timed out without receiving data");
    else this.ping();
  }

  /** `dialled` tells the other side at which address this side has reached it. */
  ping(dialled: Address | null = null): void {
    const { host, ports } = this.#context;
    const position = new Writer(ports.bytes, POSITION_BYTES);
    const { process, batches, isLoading } = host.logPosition();
    position.u53(process);
    position.u53(batches);
    if (isLoading !== undefined) {
      position.boolean(isLoading);
      if (dialled !== null) {
        position.string(ports.bytes.utf8Encode(dialled.host));
        position.u16(dialled.port);
      }
    }
    const parts = [READS_BOTH_WAYS, position.finish()];
    this.sendNumbered(FRAME.ping, this.#pings++ >>> 0, parts);
  }

  /** Closes immediately and notifies the owner. */
  fail(problem: string): void {
    if (this.#over) return;
    this.drop();
    this.#owner.closed(true, problem);
  }

  /** Closes immediately, without notifying the owner. */
  drop(): void {
    if (this.#over) return;
    this.#over = true;
    this.#connection.destroy();
  }

  /** Sends all pending data, then closes, without notifying the owner. */
  close(): void {
    this.flush();
    if (this.#over) return;
    this.#over = true;
    this.#connection.close();
  }

  received(chunk: Uint8Array): void {
    if (this.#over) return;
    this.#silentTicks = 0;
    this.#reader.feed(chunk);
    while (!this.#over) {
      const body = this.#next();
      if (body === null) break;
      this.#dispatch(body);
    }
    // The reader has copied everything that it needs.
    this.#connection.release?.(chunk);
  }

  drained(): void {
    // The channel needs no backpressure of its own. Links limit their backlogs, and the receiver of
    // a bulk stream sets the sender's speed.
  }

  closed(reason: CloseReason): void {
    if (this.#over) return;
    this.#over = true;
    this.#owner.closed(
      false,
      reason === "reset" ? "the connection broke" : "the peer closed the connection",
    );
  }

  #next(): Uint8Array | null {
    try {
      return this.#reader.next();
    } catch (error) {
      this.#failOn(error);
      return null;
    }
  }

  #dispatch(body: Uint8Array): void {
    const type = body[0] ?? 0;
    if (type === FRAME.ping) {
      this.#pinged(body);
    } else if (type !== FRAME.pong) {
      this.#owner.frame(type, body.subarray(1));
    }
  }

  #pinged(body: Uint8Array): void {
    // Pings from this side already show that it is alive, so a pong would only wake the peer.
    if (this.#pings === 0) this.sendNumbered(FRAME.pong, readU32(body, 1), NO_PARTS);
    this.#isReadBothWays = true;
    try {
      const rest = body.subarray(PLAIN_PING_BYTES + READS_BOTH_WAYS.length);
      const reader = new Reader(this.#context.ports.bytes, rest);
      const process = reader.u53("ping.process");
      const batches = reader.u53("ping.batches");
      const loading = reader.remaining === 0 ? {} : { isLoading: reader.boolean("ping.isLoading") };
      this.#owner.positionReported?.({ process, batches, ...loading });
      if (this.#over || reader.remaining === 0) return;
      const host = readText(reader, this.#context.ports.bytes, "ping.host");
      this.#owner.addressReported?.({ host, port: reader.u16("ping.port") });
    } catch (error) {
      this.#failOn(error);
    }
  }

  #failOn(error: unknown): void {
    if (!(error instanceof DecodeError)) throw error;
    if (!(error instanceof HttpRequest)) {
      this.fail(error.message);
      return;
    }
    this.#connection.write([HTTP_ANSWER]);
    this.close();
    this.#owner.closed(true, "received an HTTP request; clients must use a client URL");
  }
}
