/**
 * Handles the messages of one connection: hello and welcome, requests, cancellations, responses and
 * pushed events. A session receives decoded frames and passes its outgoing messages to a sink. A
 * session is independent of sockets and encodings, so tests and the simulator can run it unchanged.
 * endpoint.ts creates a session for each WebSocket.
 *
 * Requests reach the coordinator in order of arrival. Messages to the client are collected and sent
 * in one frame at the end of the event-loop iteration.
 */

import type {
  AnswerMessage,
  ErrorMessage,
  EventMessage,
  PushedEvent,
  ServerMessage,
} from "holdfast-protocol";
import { AssertionError } from "../../base/assert.js";
import { NumberMap } from "../../base/number-map.js";
import { type Cancel, type Clock, type EndOfTurn, STAGE } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";
import type {
  Call,
  CallContext,
  Connection,
  Coordinator,
  Failure,
  Outcome,
} from "../../replica/coordinator/index.js";
import { ClientSource } from "../../transport/fairness/source.js";
import { Charge, PIECE_BYTES } from "../../transport/memory/account.js";
import type { MemoryBudget } from "../../transport/memory/budget.js";
import { type FieldCodec, TextError } from "../calls/byte-strings.js";
import { plainFailure, responsesUnread, wireError } from "../calls/failure.js";
import { decodedBytes, TOO_MANY_PARAMETERS } from "../calls/measure.js";
import { proofOf } from "../calls/proof.js";
import {
  type CheckedOperation,
  type Operations,
  type Params,
  unknownOperation,
} from "../calls/validation.js";
import type { ObserveCall } from "../context.js";
import type { ApiLimits } from "../limits.js";
import { Backlog } from "../overload/backlog.js";
import { FairCalls } from "../overload/calls.js";
import { CALL_BYTES, NO_MEMORY, noteCaller, purposeOf, WATCH_BYTES } from "../overload/memory.js";
import {
  type Hello,
  isRecord,
  MessageError,
  OversizedRequest,
  type Request,
  readCancel,
  readHello,
  readRequest,
} from "./messages.js";
import { greet, greetWithResponse, type Welcome } from "./welcome.js";

/** Receives a session's messages. */
export interface SessionSink {
  /** Sends the messages in one frame. Throws if they cannot be encoded. */
  send(messages: readonly ServerMessage[]): void;
  /** Returns the number of bytes that were passed to `send` but are still buffered. */
  bufferedBytes(): number;
  /** Closes the connection after sending pending data. The session's `closed` is called later. */
  close(code: number, reason: string): void;
  /** If absent, the session cannot pause its input and is scheduled as a separate client. */
  readonly source?: ClientSource;
}

/** The dependencies that all sessions share. */
export interface SessionContext {
  readonly coordinator: Coordinator;
  readonly operations: Operations;
  readonly codec: FieldCodec;
  readonly clock: Clock;
  readonly endOfTurn: EndOfTurn;
  readonly limits: ApiLimits;
  readonly observe: ObserveCall;
  /** If absent, the session creates its own scheduler for expensive calls. */
  readonly calls?: FairCalls;
  /** The budget that the accounts of the sessions' sources belong to. */
  readonly memory?: MemoryBudget;
  /** Creates the id that identifies an error in the log. */
  nextRequestId(): string;
}

/** Close codes of RFC 6455 that a session uses. */
export const CLOSE = {
  goingAway: 1001,
  policy: 1008,
  tooBig: 1009,
  internal: 1011,
  tryAgain: 1013,
} as const;

/** Once this many bytes are collected, they are sent before the event-loop iteration ends. */
const EARLY_FLUSH_BYTES = 1_048_576;
/** A connection that sends no hello within this time is closed. */
const HELLO_WITHIN_MS = 10_000;
const NO_PARAMS = {};

interface Frame {
  readonly messages: readonly ServerMessage[];
  readonly bytes: number;
}

interface OpenCall {
  readonly call: Call;
  /** The amount that the call is charged with. */
  readonly bytes: number;
}

const POLL_WITHOUT_CLIENT: Failure = {
  code: "INVALID_PARAMETER",
  message:
    "pollMs needs a client in the hello, so that the request keeps its queue position when it is sent again",
  details: { parameter: "pollMs" },
};

export class FrameSession {
  readonly #context: SessionContext;
  readonly #sink: SessionSink;
  readonly #connection: Connection;
  readonly #source: ClientSource;
  readonly #fairCalls: FairCalls;
  /** The unanswered calls and the open streams. */
  readonly #calls = new NumberMap<OpenCall>();
  readonly #flush = (): void => this.#flushNow();
  readonly #cancelHelloTimer: Cancel;
  #out: ServerMessage[] = [];
  #outBytes = 0;
  #flushScheduled = false;
  #hello: Hello | null = null;
  /**
   * Holds the messages that arrive while the caller is being identified. Null at all other times.
   */
  #early: unknown[] | null = null;
  /** Queues the welcome. Set only while the welcome waits for the response to a keep-alive. */
  #greetNow: (() => void) | null = null;
  #low = 1;
  #open = true;
  readonly #backlog: Backlog;
  /** Frames that are waiting for the backlog to drain before they are encoded and sent. */
  readonly #waiting = new Ring<Frame>();
  #waitingBytes = 0;
  #waitingMessages = 0;
  /** The charge for the messages that are not encoded yet because the connection is held. */
  readonly #unencoded: Charge;

  constructor(context: SessionContext, sink: SessionSink) {
    this.#context = context;
    this.#sink = sink;
    this.#source = sink.source ?? new ClientSource({ address: "", connection: this });
    this.#fairCalls = context.calls ?? new FairCalls(context);
    this.#connection = context.coordinator.connect(event => this.#onEvent(event));
    const { account } = this.#source;
    this.#unencoded = new Charge(account, "responseBytes");
    this.#backlog = new Backlog(context.clock, context.limits, {
      account,
      bufferedBytes: () => sink.bufferedBytes(),
      hold: () => {
        this.#connection.holdStreams();
        this.#source.pause("responses", true);
      },
      resume: () => this.#resumed(),
      cut: () => this.#cut(),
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

  #rejectFrame(message: string): void {
    this.fail({ code: "INVALID_FRAME", message }, CLOSE.policy);
  }

  /** Sends the reason to the client, and closes the connection. */
  fail(failure: Failure, closeCode: number): void {
    if (!this.#open) return;
    this.#out.push(this.#error(0, failure));
    // The final error message is sent even if the client has a backlog.
    this.#send(this.#out);
    if (!this.#open) return;
    this.#end();
    this.#sink.close(closeCode, failure.code);
  }

  /** Closes the session for a shutdown, so that the client connects to another node. */
  stop(): void {
    this.fail(plainFailure("SHUTTING_DOWN"), CLOSE.goingAway);
  }

  /** The endpoint calls this after each frame has been sent. */
  drained(): void {
    this.#backlog.drained();
  }

  /** Called when the connection has closed. Lock requests stay queued until their leases expire. */
  closed(): void {
    if (this.#open) this.#end();
  }

  #end(): void {
    this.#open = false;
    this.#cancelHelloTimer();
    this.#backlog.end();
    this.#out = [];
    this.#waiting.clear();
    this.#calls.clear();
    this.#connection.close(false);
    this.#fairCalls.connectionClosed(this.#source);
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
      this.#request(readRequest(message), nowMs);
      return;
    }
    if (cancel !== undefined) {
      this.#calls.get(readCancel(message))?.call.cancel();
      return;
    }
    if (message instanceof OversizedRequest) {
      if (this.#calls.has(message.id))
        throw new MessageError(`request ${message.id} is already in flight`);
      this.#refuse(message.id, TOO_MANY_PARAMETERS);
      return;
    }
    if (hello !== undefined)
      throw new MessageError("unexpected hello: only the first message may be one");
    throw new MessageError("unknown message: expected a request (id, op, params) or a cancel");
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
    const { certificate, address } = this.#source;
    const early: unknown[] = [];
    this.#early = early;
    const proof = proofOf(this.#hello?.token, certificate);
    this.#context.coordinator.identify(proof, address, caller => {
      if (!this.#open) return;
      this.#connection.caller = caller;
      noteCaller(this.#context, this.#source, caller);
      for (const message of early) this.#source.account.charge(-decodedBytes(message));
      this.#early = null;
      this.#source.pause("identity", false);
      next();
      if (early.length > 0) this.#take(early);
    });
    if (this.#early !== null) this.#source.pause("identity", true);
  }

  #onHello(hello: Hello, next: unknown): void {
    if (hello.leases.length > 0) this.#connection.attachLeases(hello.leases);
    const send = (welcome: Welcome): void => {
      this.#greetNow = null;
      if (this.#open) this.#queue({ welcome: this.#context.codec.encode(welcome) }, 0);
    };
    const isRenewing = isRecord(next) && next.op === "lease.keepalive";
    if (isRenewing) this.#greetNow = greetWithResponse(this.#context, hello, send);
    else greet(this.#context, this.#connection, hello, send);
  }

  #request(request: Request, nowMs: number): void {
    const { id } = request;
    if (this.#calls.has(id)) throw new MessageError(`request ${id} is already in flight`);
    if (request.low > this.#low) this.#low = request.low;
    const { maxPendingPerConnection: limit } = this.#context.limits;
    const operation = this.#context.operations.get(request.op);
    if (operation === undefined) {
      this.#refuse(id, unknownOperation(request.op));
      return;
    }
    const params = request.params ?? NO_PARAMS;
    const refusal =
      this.#calls.size >= limit
        ? { ...plainFailure("TOO_MANY_REQUESTS"), details: { limit } }
        : this.#unfit(operation, params);
    const { account } = this.#source;
    const bytes = refusal === null ? CALL_BYTES + decodedBytes(params) : 0;
    // A keep-alive is never rejected. A client that piles them up is evicted instead.
    const purpose = purposeOf(operation.name);
    const fits = refusal === null && (purpose === "keepAlive" || account.admits(bytes, purpose));
    if (!fits) {
      this.#context.observe(operation.name, 0, false);
      this.#refuse(id, refusal ?? NO_MEMORY);
      return;
    }
    account.charge(bytes);
    this.#calls.set(id, { call: this.#begin(operation, id, params, nowMs), bytes });
  }

  #forget(id: number): void {
    this.#source.account.charge(-(this.#calls.get(id)?.bytes ?? 0));
    this.#calls.delete(id);
  }

  #discount(id: number, bytes: number): void {
    const open = this.#calls.get(id);
    if (open === undefined) return;
    this.#calls.set(id, { call: open.call, bytes: open.bytes - bytes });
    this.#source.account.charge(-bytes);
  }

  #begin(operation: CheckedOperation, id: number, params: Params, nowMs: number): Call {
    const { name } = operation;
    const settled = (outcome: Outcome): void => this.#onOutcome(operation, id, nowMs, outcome);
    const context = this.#callContext(id);
    // The cast is safe, because the parameters were validated against the schema from which their
    // type is derived.
    return this.#fairCalls.call(
      this.#source,
      this.#connection,
      name,
      params as never,
      context,
      settled,
    );
  }

  #unfit(operation: CheckedOperation, params: Record<string, unknown>): Failure | null {
    try {
      this.#context.codec.decode(params);
    } catch (error) {
      if (!(error instanceof TextError)) throw error;
      return {
        code: "INVALID_PARAMETER",
        message: error.message,
        details: { parameter: error.field },
      };
    }
    if (params.pollMs !== undefined && this.#hello?.client === null) return POLL_WITHOUT_CLIENT;
    return operation.check(params);
  }

  #callContext(id: number): CallContext {
    const client = this.#hello?.client ?? null;
    if (client === null) return { id };
    return { id, request: { client, number: id, low: Math.min(this.#low, id) } };
  }

  #onOutcome(operation: CheckedOperation, id: number, beganMs: number, outcome: Outcome): void {
    if (!this.#open) return;
    const { clock, observe, codec } = this.#context;
    const ok = outcome.ok ? codec.encode(outcome.result) : null;
    const bytes = codec.encodedBytes;
    const failure = outcome.ok ? this.#unreadFailure(operation, bytes) : outcome.failure;
    observe(operation.name, clock.monotonicMs() - beganMs, failure === null);
    if (failure !== null || operation.kind !== "stream") this.#forget(id);
    else if (operation.name === "watch.start") this.#discount(id, CALL_BYTES - WATCH_BYTES);
    if (failure === null) this.#queue({ id, ok: ok as AnswerMessage["ok"] }, bytes);
    else this.#refuse(id, failure);
  }

  get #unsentBytes(): number {
    return this.#waitingBytes + this.#outBytes;
  }

  /**
   * Returns a failure for a read whose response would exceed the backlog limit or the memory
   * budget, and otherwise null. A read can be rejected after it has run, because it changed
   * nothing.
   */
  #unreadFailure(operation: CheckedOperation, bytes: number): Failure | null {
    const { maxConnectionBacklogBytes: limitBytes } = this.#context.limits;
    if (operation.kind !== "read" || !this.#backlog.held) return null;
    if (this.#unsentBytes + bytes > limitBytes) return responsesUnread(limitBytes);
    const isKeepAlive = operation.name === "lease.keepalive";
    return isKeepAlive || this.#source.account.admits(bytes) ? null : NO_MEMORY;
  }

  #onEvent(event: PushedEvent): void {
    if (!this.#open) return;
    if (event.event === "end") this.#forget(event.id);
    const { codec } = this.#context;
    this.#queue(codec.encode(event) as EventMessage, codec.encodedBytes);
  }

  #refuse(id: number, failure: Failure): void {
    const error = this.#error(id, failure);
    // Count the size of the details, because they can contain a list of holders or a whole record.
    this.#queue(error, failure.details === undefined ? 0 : this.#context.codec.encodedBytes);
  }

  #error(id: number, failure: Failure): ErrorMessage {
    return { id, error: wireError(failure, this.#context.nextRequestId(), this.#context.codec) };
  }

  #queue(message: ServerMessage, bytes: number): void {
    this.#greetNow?.();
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

  #flushNow(): void {
    this.#flushScheduled = false;
    if (!this.isOpen || this.#out.length === 0) return;
    if (!this.#backlog.held) {
      const messages = this.#out;
      this.#out = [];
      this.#outBytes = 0;
      this.#send(messages);
    } else if (this.#outBytes > EARLY_FLUSH_BYTES) {
      // Above the backlog limit, reads are rejected. Other messages cannot be dropped, so the
      // backlog can keep growing. To bound it, the connection is closed at twice the limit.
      if (this.#unsentBytes > 2 * this.#context.limits.maxConnectionBacklogBytes) this.#cut();
      else this.#setAside();
    }
    this.#chargeUnencoded();
  }

  #chargeUnencoded(): void {
    this.#unencoded.set(
      this.#unsentBytes + (this.#waitingMessages + this.#out.length) * PIECE_BYTES,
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
        this.#caughtUp();
        return;
      }
      this.#waitingBytes -= frame.bytes;
      this.#waitingMessages -= frame.messages.length;
      this.#chargeUnencoded();
      this.#send(frame.messages);
    }
  }

  #caughtUp(): void {
    this.#connection.resumeStreams();
    this.#source.pause("responses", false);
  }

  /** A message that cannot be encoded closes this connection, but must not stop the node. */
  #send(messages: readonly ServerMessage[]): void {
    try {
      this.#sink.send(messages);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.#end();
      this.#sink.close(CLOSE.internal, "INTERNAL");
      return;
    }
    this.#backlog.sent();
  }

  #cut(): void {
    this.#end();
    this.#sink.close(CLOSE.tryAgain, "SLOW_READER");
  }
}
