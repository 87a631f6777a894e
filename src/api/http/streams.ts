/**
 * Server-Sent Events for the operations that are streams. All events of one revision are sent
 * as one message whose id is the revision, so a client can resume with `Last-Event-ID`. The stream
 * pauses if the client is slow. A client that stops reading entirely is disconnected, and can
 * resume from its last id.
 */

import type { FastifyReply, FastifyRequest } from "fastify";
import {
  OPERATION_KINDS,
  type OperationName,
  type PushedEvent,
  type WatchEvent,
  type WatchedChange,
} from "holdfast-protocol";
import { AssertionError } from "../../base/assert.js";
import type { Cancel } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";
import type { Connection, Failure, Outcome } from "../../replica/coordinator/index.js";
import { plainFailure, RequestError, wireError } from "../calls/failure.js";
import { StaleStreams } from "../calls/stale-streams.js";
import type { Params } from "../calls/validation.js";
import type { ApiContext } from "../context.js";
import type { Namespace } from "../namespace/namespace.js";
import { Backlog } from "../overload/backlog.js";
import { callContextOf } from "./identity.js";
import type { InFlightRequests } from "./in-flight.js";
import { jsonBody } from "./json-body.js";
import { namespaceOf } from "./namespace.js";
import { sourceOf } from "./socket.js";
import { answering, sendFailure, type UnaryCalls } from "./unary-calls.js";

type StreamName = {
  [Name in OperationName]: (typeof OPERATION_KINDS)[Name] extends "stream" ? Name : never;
}[OperationName];

export const isStream = (name: OperationName): name is StreamName =>
  OPERATION_KINDS[name] === "stream";

const KEEP_ALIVE_EVERY_MS = 15_000;

export class EventStreams {
  readonly #context: ApiContext;
  readonly #unaryCalls: UnaryCalls;
  readonly #inFlight: InFlightRequests;
  readonly #open = new Set<EventStream>();

  constructor(context: ApiContext, unaryCalls: UnaryCalls, inFlight: InFlightRequests) {
    this.#context = context;
    this.#unaryCalls = unaryCalls;
    this.#inFlight = inFlight;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Checks the request and starts the stream; throws {@link RequestError}. */
  open(name: StreamName, params: Params, request: FastifyRequest, reply: FastifyReply): void {
    const whole = resumed(params, request);
    this.#unaryCalls.check(name, whole);
    // Reject a stream that is pipelined behind an unanswered request, because the stream's events
    // would have to be buffered until that request is answered.
    if (this.#inFlight.isPipelined(reply.raw)) throw notFirst();
    const stream = new EventStream(this.#context, name, whole, reply);
    this.#open.add(stream);
    this.#inFlight.whenWritable(reply.raw, () => stream.start());
    this.#inFlight.whenOver(reply.raw, () => {
      this.#open.delete(stream);
      stream.close();
    });
  }

  /** Closes all streams, so that their clients reconnect to another node. */
  stop(): void {
    for (const stream of this.#open) stream.end();
  }
}

const notFirst = (): RequestError =>
  new RequestError({
    code: "INVALID_REQUEST",
    message:
      "a stream cannot be pipelined behind unanswered requests: wait for them, or use another connection",
  });

/** Applies `Last-Event-ID`, so that a reconnecting client gets the events after that id. */
function resumed(params: Params, request: FastifyRequest): Params {
  const last = request.headers["last-event-id"];
  if (last === undefined || last === "") return params;
  const from = typeof last === "string" && /^\d+$/.test(last) ? Number(last) + 1 : Number.NaN;
  if (!Number.isSafeInteger(from))
    throw new RequestError({
      code: "INVALID_PARAMETER",
      message: "Last-Event-ID must be a revision",
      details: { parameter: "Last-Event-ID" },
    });
  return { ...params, from };
}

/**
 * JSON needs up to six bytes for each byte of a value, so one event can take a third of an
 * iteration. All streams therefore encode the events above this size within one time budget.
 */
const LARGE_VALUES_BYTES = 256 * 1024;

function isLarge(event: PushedEvent): boolean {
  let bytes = event.event === "observe" ? (event.leader?.value?.length ?? 0) : 0;
  if (event.event === "watch") for (const change of event.changes) bytes += valueBytesOf(change);
  return bytes > LARGE_VALUES_BYTES;
}

const valueBytesOf = (change: WatchedChange): number =>
  ("value" in change ? (change.value?.length ?? 0) : 0) + (change.prev?.value?.length ?? 0);

/**
 * The encoded messages of a watch's batch. The node passes the same list to watches that receive
 * the same changes, and an entry lasts only as long as the node refers to that list. Each namespace
 * has its own messages.
 */
const MESSAGES = new WeakMap<readonly WatchedChange[], Map<string, string | Buffer>>();

class EventStream {
  readonly #context: ApiContext;
  readonly #name: StreamName;
  readonly #reply: FastifyReply;
  readonly #namespace: Namespace | null;
  readonly #connection: Connection;
  readonly #backlog: Backlog;
  readonly #stale: StaleStreams;
  #params: Params;
  #callId = 0;
  readonly #beganMs: number;
  #begun = false;
  #closed = false;
  /** Events that wait for the client or for a time slice. They are not encoded yet. */
  readonly #waiting = new Ring<PushedEvent>();
  #awaitsSlice = false;
  #cancelKeepAlive: Cancel = () => {};

  constructor(context: ApiContext, name: StreamName, params: Params, reply: FastifyReply) {
    this.#context = context;
    this.#name = name;
    this.#namespace = namespaceOf(reply.request.originalUrl);
    this.#params = this.#namespace?.params(name, params) ?? params;
    this.#reply = reply;
    this.#beganMs = context.clock.monotonicMs();
    this.#connection = context.coordinator.connect(event => this.#onEvent(event));
    this.#stale = new StaleStreams(context, () => this.end());
    this.#backlog = new Backlog(context, {
      account: sourceOf(reply.request.raw).account,
      bufferedBytes: () => reply.raw.writableLength,
      hold: () => this.#connection.holdStreams(),
      resume: () => this.#resumed(),
      cut: () => void reply.raw.destroy(),
    });
  }

  start(): void {
    this.#callId += 1;
    const own = { ...callContextOf(this.#reply.request), id: this.#callId, takesBatches: true };
    const context = this.#namespace?.context(own) ?? own;
    this.#connection.call(this.#name, this.#params as never, context, full => {
      if (this.#isOver) return;
      const outcome = this.#namespace?.outcome(this.#name, this.#params, full) ?? full;
      answering(this.#context, this.#reply, () => this.#answered(outcome as Outcome<StreamName>));
    });
  }

  end(): void {
    if (this.#isOver) return;
    if (this.#begun) this.#finish();
    else sendFailure(this.#context, this.#reply, plainFailure("SHUTTING_DOWN"));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#cancelKeepAlive();
    this.#stale.stop();
    this.#backlog.end();
    this.#waiting.clear();
    this.#connection.close(true);
  }

  #answered(outcome: Outcome<StreamName>): void {
    const { clock, observe } = this.#context;
    // When the stream restarts after a gap in the history, the metrics do not count another call.
    if (this.#callId === 1) observe(this.#name, clock.monotonicMs() - this.#beganMs, outcome.ok);
    if (!outcome.ok) {
      this.#failed(outcome.failure);
      return;
    }
    const { revision } = outcome.result;
    const { from } = this.#params;
    if (!this.#begun) this.#begin();
    if (this.#callId > 1) this.#message("reset", revision, { revision });
    // Only a watch gets an initial event id. An observer has not received the current leader yet,
    // and would miss that leader if it reconnected and resumed after the id.
    else if (this.#name === "watch.start" && (from === undefined || from === 0))
      this.#write(`id: ${revision}\n\n`);
  }

  #failed(failure: Failure): void {
    if (failure.code === "HISTORY_GONE") {
      this.#restart();
      return;
    }
    if (!this.#begun) {
      sendFailure(this.#context, this.#reply, failure);
      return;
    }
    const error = wireError(failure, this.#reply.request.id, this.#context.jsonCodec);
    this.#message("failure", null, { error });
    this.#finish();
  }

  /**
   * Ends the stream and releases its resources immediately. Waiting for the `close` event is not
   * enough, because that event fires only if the client reads the remaining data.
   */
  #finish(): void {
    this.#cancelKeepAlive();
    this.#stale.stop();
    this.#waiting.clear();
    this.#connection.close(true);
    this.#reply.raw.end();
  }

  /** Whether the stream no longer accepts writes. */
  get #isOver(): boolean {
    return this.#closed || this.#reply.raw.writableEnded;
  }

  /**
   * Restarts the stream at the current revision, because the requested history is no longer
   * available. The client gets a `reset` event and must read the state again.
   */
  #restart(): void {
    const { from: _from, ...params } = this.#params;
    this.#params = params;
    this.start();
  }

  #begin(): void {
    this.#begun = true;
    this.#stale.streamStarted();
    this.#reply.hijack();
    const { raw } = this.#reply;
    raw.writeHead(200, {
      ...(this.#reply.getHeaders() as Record<string, string>),
      "content-type": "text/event-stream; charset=utf-8",
      "cache-control": "no-store",
      "x-accel-buffering": "no",
    });
    this.#write(": here from now on\n\n");
    this.#keepAlive();
  }

  #keepAlive(): void {
    this.#cancelKeepAlive = this.#context.clock.after(KEEP_ALIVE_EVERY_MS, () => {
      // Skip the keep-alive if the client still has unread data.
      if (!this.#backlog.held) this.#write(": keep-alive\n\n");
      if (!this.#isOver) this.#keepAlive();
    });
  }

  #onEvent(event: PushedEvent): void {
    if (this.#backlog.held || this.#waiting.length > 0) this.#waiting.push(event);
    else if (isLarge(event)) {
      this.#waiting.push(event);
      this.#continueInSlice();
    } else this.#emit(event);
  }

  #continueInSlice(): void {
    if (this.#awaitsSlice) return;
    this.#awaitsSlice = true;
    this.#context.slices.run(() => {
      this.#awaitsSlice = false;
      this.#resumed();
    });
    if (this.#awaitsSlice) this.#connection.holdStreams();
  }

  #resumed(): void {
    if (this.#isOver) return;
    while (!this.#backlog.held) {
      const event = this.#waiting.shift();
      if (event === undefined) {
        this.#connection.resumeStreams();
        return;
      }
      this.#emit(event);
      if (this.#waiting.length === 0 || !this.#context.slices.isSpent) continue;
      this.#continueInSlice();
      return;
    }
  }

  #emit(full: PushedEvent): void {
    if (this.#isOver || !("id" in full) || full.id !== this.#callId) return;
    if (full.event === "watch") {
      if (full.changes.length === 0) this.#write(`id: ${full.revision}\n\n`);
      else this.#send(() => this.#messagesOf(full));
      return;
    }
    const event = this.#namespace === null ? full : this.#namespace.event(full);
    switch (event?.event) {
      case "observe":
        this.#message(null, event.revision, {
          revision: event.revision,
          ...(event.leader === undefined ? {} : { leader: event.leader }),
        });
        return;
      case "share": {
        // The message has no id, because a reconnecting client must start with the current share.
        const { revision, joined, partitions } = event;
        this.#message(null, null, { revision, joined, partitions });
        return;
      }
      case "end":
        if (event.error === undefined) this.end();
        else this.#failed(event.error);
        return;
      case "position":
        return;
    }
  }

  #message(event: string | null, id: number | null, data: object): void {
    this.#send(() => this.#encoded(event, id, data));
  }

  #encoded(event: string | null, id: number | null, data: object): string | Buffer {
    const { jsonCodec } = this.#context;
    const head = `${id === null ? "" : `id: ${id}\n`}${event === null ? "" : `event: ${event}\n`}`;
    return jsonBody(jsonCodec.encode(data), jsonCodec.encodedBytes, `${head}data: `, "\n\n");
  }

  /** Returns one message for each revision of a batch. */
  #messagesOf(full: WatchEvent): string | Buffer {
    const prefix = this.#namespace?.prefix ?? "";
    const byPrefix = MESSAGES.get(full.changes) ?? new Map<string, string | Buffer>();
    const known = byPrefix.get(prefix);
    if (known !== undefined) return known;
    const { changes: batch } = (this.#namespace?.event(full) ?? full) as WatchEvent;
    const messages: (string | Buffer)[] = [];
    let first = 0;
    for (const [at, { modRevision: revision }] of batch.entries()) {
      if (batch[at + 1]?.modRevision === revision) continue;
      const changes = batch.slice(first, at + 1);
      messages.push(this.#encoded(null, revision, { revision, changes }));
      first = at + 1;
    }
    const joined = messages.length === 1 ? (messages[0] ?? "") : Buffer.from(messages.join(""));
    MESSAGES.set(full.changes, byPrefix.set(prefix, joined));
    return joined;
  }

  /** A failure of `encode` closes this stream, but must not crash the node. */
  #send(encode: () => string | Buffer): void {
    if (this.#isOver) return;
    let body: string | Buffer;
    try {
      body = encode();
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      this.#context.logger.error({ err: error }, "an event could not be encoded");
      this.#failed(plainFailure("INTERNAL"));
      return;
    }
    this.#write(body);
  }

  #write(text: string | Buffer): void {
    if (this.#isOver) return;
    this.#reply.raw.write(text, () => this.#backlog.drained());
    this.#backlog.sent();
  }
}
