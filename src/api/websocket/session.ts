/**
 * Handles the messages of one connection: hello and welcome, requests, cancellations, responses and
 * pushed events. A session receives decoded frames and passes its outgoing messages to a sink. A
 * session is independent of sockets and encodings, so tests and the simulator can run it unchanged.
 * endpoint.ts creates a session for each WebSocket.
 *
 * This file handles the handshake, identifies the caller and closes the connection. `OpenCalls`
 * runs the requests, and `Outgoing` collects the messages to the client.
 */

import type { ServerMessage } from "holdfast-protocol";
import type { Cancel } from "../../base/ports.js";
import type { Caller, Connection, Failure } from "../../replica/coordinator/index.js";
import { ClientSource } from "../../transport/fairness/source.js";
import { CallCharge } from "../../transport/memory/account.js";
import { plainFailure, wireError } from "../calls/failure.js";
import { decodedBytes } from "../calls/measure.js";
import { proofOf } from "../calls/proof.js";
import { StaleStreams } from "../calls/stale-streams.js";
import { CALL_BYTES, noteCaller } from "../overload/memory.js";
import {
  type Hello,
  isRecord,
  MessageError,
  OversizedRequest,
  readCancel,
  readHello,
  readProbe,
  readRequest,
} from "./messages.js";
import { OpenCalls } from "./open-calls.js";
import { Outgoing } from "./outgoing.js";
import type { SessionContext, SessionSink } from "./session-context.js";
import { greet, greetWithResponse, type Welcome } from "./welcome.js";

export type { SessionContext, SessionSink };

/** Close codes of RFC 6455 that a session uses. */
export const CLOSE = {
  goingAway: 1001,
  policy: 1008,
  tooBig: 1009,
  internal: 1011,
  tryAgain: 1013,
} as const;

/** A connection that sends no hello within this time is closed. */
const HELLO_WITHIN_MS = 10_000;

/** The heap usage of one lease in a hello. */
const LEASE_ID_BYTES = 80;

const NOT_SERVING: Failure = {
  code: "UNAVAILABLE",
  message: "this node has no quorum or makes no progress; resume the streams at another node",
};

export class FrameSession {
  readonly #context: SessionContext;
  readonly #sink: SessionSink;
  readonly #connection: Connection;
  readonly #source: ClientSource;
  readonly #calls: OpenCalls;
  readonly #outgoing: Outgoing;
  readonly #staleStreams: StaleStreams;
  readonly #cancelHelloTimer: Cancel;
  #hello: Hello | null = null;
  /**
   * Holds the messages that arrive while the caller is being identified. Null at all other times.
   */
  #early: unknown[] | null = null;
  /** Queues the welcome. Set only while the welcome waits for the response to a keep-alive. */
  #greetNow: (() => void) | null = null;
  #open = true;
  /** The number of features that the client knows. No event may precede the welcome. */
  #announced = Number.POSITIVE_INFINITY;

  constructor(context: SessionContext, sink: SessionSink) {
    this.#context = context;
    this.#sink = sink;
    this.#source = sink.source ?? new ClientSource({ address: "", connection: this });
    this.#connection = context.coordinator.connect(event => this.#calls.pushed(event));
    this.#outgoing = new Outgoing(context, sink, {
      account: this.#source.account,
      hold: () => {
        this.#connection.holdStreams();
        this.#source.pause("responses", true);
      },
      caughtUp: () => {
        this.#connection.resumeStreams();
        this.#source.pause("responses", false);
      },
      cut: () => this.#close(CLOSE.tryAgain, "SLOW_READER"),
      cannotEncode: () => this.#close(CLOSE.internal, "INTERNAL"),
    });
    this.#staleStreams = new StaleStreams(context, () => this.fail(NOT_SERVING, CLOSE.tryAgain));
    this.#calls = new OpenCalls(context, {
      onStream: () => this.#staleStreams.streamStarted(),
      source: this.#source,
      connection: this.#connection,
      namespace: sink.namespace ?? null,
      outgoing: this.#outgoing,
      queue: (message, bytes) => this.#queue(message, bytes),
    });
    this.#cancelHelloTimer = context.clock.after(HELLO_WITHIN_MS, () =>
      this.fail({ code: "REQUEST_TIMEOUT", message: "no hello arrived within 10 s" }, CLOSE.policy),
    );
  }

  /**
   * Handles one decoded frame. An invalid request gets an error response, and an invalid message
   * closes the connection.
   */
  receive(frame: unknown): void {
    if (!this.#open) return;
    const { maxMessagesPerFrame: limit } = this.#context.limits;
    if (!Array.isArray(frame)) this.#rejectFrame("a frame must be an array of messages");
    else if (frame.length > limit)
      this.#rejectFrame(`limit of ${limit} messages in a frame exceeded`);
    else this.#take(frame);
  }

  #take(messages: readonly unknown[]): void {
    const nowMs = this.#context.clock.monotonicMs();
    try {
      for (const message of messages) if (this.isOpen) this.#message(message, nowMs, messages);
    } catch (error) {
      if (!(error instanceof MessageError)) throw error;
      this.#rejectFrame(error.message);
    }
  }

  /** False once the session ignores its input. */
  get isOpen(): boolean {
    return this.#open && !this.#source.account.isEvicted;
  }

  /** True while received messages, which may contain views of their frames, wait for a login. */
  get keepsMessages(): boolean {
    return this.#early !== null;
  }

  #rejectFrame(message: string): void {
    this.fail({ code: "INVALID_FRAME", message }, CLOSE.policy);
  }

  /** Sends the reason to the client, and closes the connection. */
  fail(failure: Failure, closeCode: number): void {
    if (!this.#open) return;
    const error = wireError(failure, this.#context.nextRequestId(), this.#context.codec);
    this.#outgoing.sendLast({ id: 0, error });
    if (this.#open) this.#close(closeCode, failure.code);
  }

  /** Closes the session for a shutdown, so that the client connects to another node. */
  stop(): void {
    this.fail(plainFailure("SHUTTING_DOWN"), CLOSE.goingAway);
  }

  /** The endpoint calls this when a frame has grown because more of it has been encoded. */
  grew(): void {
    this.#outgoing.grew();
  }

  /** The endpoint calls this after each frame has been sent. */
  drained(): void {
    this.#outgoing.drained();
  }

  /** Called when the connection has closed. Lock requests stay queued until their leases expire. */
  closed(): void {
    if (this.#open) this.#end();
  }

  #end(): void {
    this.#open = false;
    // The identification keeps this array.
    this.#early?.splice(0);
    this.#cancelHelloTimer();
    this.#staleStreams.stop();
    this.#outgoing.end();
    this.#calls.end();
  }

  #message(message: unknown, nowMs: number, frame: readonly unknown[]): void {
    if (!isRecord(message)) throw new MessageError("a message must be an object");
    if (this.#hello === null) {
      const hello = readHello(message, this.#context.limits);
      this.#hello = hello;
      this.#cancelHelloTimer();
      this.#identify(() => this.#onHello(hello, frame[1]));
      return;
    }
    if (message.probe !== undefined) {
      this.#probed(readProbe(message));
      return;
    }
    // Do not start a second identification while one is running. Each identification has its own
    // queue of messages, so two of them could release the messages out of order.
    if (this.#early === null && this.#isOutdated()) this.#identify(() => {});
    if (this.#early !== null) {
      this.#early.push(message);
      this.#source.account.charge(decodedBytes(message));
      return;
    }
    const { op, cancel, hello } = message;
    if (op !== undefined) {
      if (op === "queue.push" || op === "kv.txn") this.#announceFeatures();
      this.#calls.start(readRequest(message), this.#hello.client, nowMs);
      return;
    }
    if (cancel !== undefined) {
      this.#calls.cancel(readCancel(message));
      return;
    }
    if (message instanceof OversizedRequest) {
      this.#calls.rejectOversized(message.id);
      return;
    }
    if (hello !== undefined)
      throw new MessageError("unexpected hello: only the first message may be one");
    throw new MessageError("unknown message: expected a request (id, op, params) or a cancel");
  }

  /** A probe needs no permission, because its response repeats only what the welcome says. */
  #probed(id: number): void {
    const { serving } = this.#context.coordinator;
    this.#staleStreams.stop();
    this.#queue({ id, ok: { serving: serving.probe(), paceMs: serving.paceMs } }, 0);
  }

  /** A connection that outlasts a rolling upgrade would otherwise never use the new features. */
  #announceFeatures(): void {
    const { features } = this.#context.coordinator;
    if (features.length <= this.#announced) return;
    this.#announced = features.length;
    this.#queue({ event: "features", features }, 0);
  }

  #isOutdated(): boolean {
    const { caller } = this.#connection;
    return caller !== null && this.#context.coordinator.isOutdated(caller);
  }

  /**
   * Identifies the caller and then calls `next`. Identification is synchronous unless a password
   * must be checked or another node must confirm the credentials. Incoming messages are queued in
   * the meantime.
   */
  #identify(next: () => void): void {
    const { coordinator } = this.#context;
    const { certificate, address } = this.#source;
    const early: unknown[] = [];
    this.#early = early;
    const proof = proofOf(this.#hello?.token, certificate);
    const identified = (caller: Caller): void => {
      if (!this.#open) return;
      this.#connection.caller = caller;
      noteCaller(this.#context, this.#source, caller);
      for (const message of early) this.#source.account.charge(-decodedBytes(message));
      this.#early = null;
      this.#source.pause("identity", false);
      next();
      if (early.length > 0) this.#take(early);
    };
    coordinator.identify(proof, address, identified, this.#chargeOfHello());
    if (this.#early !== null) this.#source.pause("identity", true);
  }

  #chargeOfHello(): CallCharge {
    const leases = this.#hello?.leases.length ?? 0;
    return new CallCharge(this.#source.account, CALL_BYTES + leases * LEASE_ID_BYTES);
  }

  #onHello(hello: Hello, next: unknown): void {
    if (hello.leases.length > 0) this.#connection.attachLeases(hello.leases);
    const send = (welcome: Welcome): void => {
      this.#greetNow = null;
      this.#announced = welcome.features?.length ?? 0;
      if (this.#open) this.#queue({ welcome: this.#context.codec.encode(welcome) }, 0);
    };
    const isRenewing = isRecord(next) && next.op === "lease.keepalive";
    if (isRenewing) {
      this.#greetNow = greetWithResponse(this.#context, hello, send);
      return;
    }
    // A reconnecting holder must not be rejected, so a node without room only omits the status.
    const memory = this.#source.account.isCrowded() ? null : this.#chargeOfHello();
    greet(this.#context, this.#connection, hello, send, memory);
  }

  #queue(message: ServerMessage, bytes: number): void {
    this.#greetNow?.();
    // The client must know about `retryAfterLogin` when it chooses the ID for its retry.
    if ("error" in message && message.error?.code === "NOT_AUTHENTICATED") this.#announceFeatures();
    this.#outgoing.push(message, bytes);
  }

  #close(code: number, reason: string): void {
    this.#end();
    this.#sink.close(code, reason);
  }
}
