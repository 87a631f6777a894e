/**
 * Runs the requests of one session. A request is validated, charged to the connection's account and
 * passed to the coordinator in order of arrival. Its outcome and its events become messages.
 */

import {
  type AnswerMessage,
  type CallClass,
  callClassOf,
  type EventMessage,
  type PushedEvent,
  type ServerMessage,
} from "holdfast-protocol";
import { NumberMap } from "../../base/number-map.js";
import type {
  Call,
  CallContext,
  Connection,
  Failure,
  Outcome,
} from "../../replica/coordinator/index.js";
import type { ClientSource } from "../../transport/fairness/source.js";
import { CallCharge } from "../../transport/memory/account.js";
import { TextError } from "../calls/byte-strings.js";
import { plainFailure, RequestError, responsesUnread, wireError } from "../calls/failure.js";
import { parameterBytes, TOO_MANY_PARAMETERS } from "../calls/measure.js";
import { type CheckedOperation, type Params, unknownOperation } from "../calls/validation.js";
import type { Namespace } from "../namespace/namespace.js";
import { CALL_BYTES, NO_MEMORY, purposeOf, WATCH_BYTES } from "../overload/memory.js";
import { type Hello, MessageError, type Request } from "./messages.js";
import type { Outgoing } from "./outgoing.js";
import type { SessionContext } from "./session-context.js";

type Client = Hello["client"];

const NO_PARAMS = {};

interface OpenCall {
  readonly call: Call;
  readonly callClass: CallClass;
  /** The amount that the call is charged with. */
  readonly bytes: number;
}

const POLL_WITHOUT_CLIENT: Failure = {
  code: "INVALID_PARAMETER",
  message:
    "pollMs needs a client in the hello, so that the request keeps its queue position when it is sent again",
  details: { parameter: "pollMs" },
};

export interface CallsOwner {
  readonly source: ClientSource;
  readonly connection: Connection;
  readonly namespace: Namespace | null;
  readonly outgoing: Pick<Outgoing, "isHeld" | "unsentBytes">;
  /** Called when a stream has started. */
  readonly onStream: () => void;
  /** Queues a message of about `bytes` bytes for the client. */
  readonly queue: (message: ServerMessage, bytes: number) => void;
}

export class OpenCalls {
  readonly #context: SessionContext;
  readonly #source: ClientSource;
  readonly #connection: Connection;
  readonly #namespace: Namespace | null;
  readonly #outgoing: CallsOwner["outgoing"];
  readonly #queue: CallsOwner["queue"];
  readonly #onStream: () => void;
  /** The unanswered calls and the open streams. */
  readonly #calls = new NumberMap<OpenCall>();
  readonly #counts: Record<CallClass, number> = { stream: 0, wait: 0, prompt: 0 };
  #low = 1;
  #open = true;

  constructor(
    context: SessionContext,
    { source, connection, namespace, outgoing, queue, onStream }: CallsOwner,
  ) {
    this.#context = context;
    this.#source = source;
    this.#connection = connection;
    this.#namespace = namespace;
    this.#outgoing = outgoing;
    this.#queue = queue;
    this.#onStream = onStream;
  }

  /** `client` is the ID from the hello, under which the request is deduplicated. */
  start(request: Request, client: Client, nowMs: number): void {
    const { id } = request;
    this.#checkUnused(id);
    if (request.low > this.#low) this.#low = request.low;
    const { maxPendingPerConnection: limit } = this.#context.limits;
    const operation = this.#context.operations.get(request.op);
    if (operation === undefined) {
      this.#refuse(id, unknownOperation(request.op));
      return;
    }
    let params = request.params ?? NO_PARAMS;
    const callClass = callClassOf(operation.name);
    let refusal =
      this.#counts[callClass] >= limit
        ? { ...plainFailure("TOO_MANY_REQUESTS"), details: { limit } }
        : this.#validate(operation, params, client);
    try {
      if (refusal === null) params = this.#namespace?.params(operation.name, params) ?? params;
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      refusal = error;
    }
    const { account } = this.#source;
    const bytes = refusal === null ? CALL_BYTES + parameterBytes(params) : 0;
    // A keep-alive is never rejected. A client that piles them up is evicted instead.
    const purpose = purposeOf(operation.name);
    const fits = refusal === null && (purpose === "keepAlive" || account.admits(bytes, purpose));
    if (!fits) {
      this.#context.observe(operation.name, 0, false);
      this.#refuse(id, refusal ?? NO_MEMORY);
      return;
    }
    account.charge(bytes);
    const context = this.#callContext(id, client, new CallCharge(account, bytes));
    const call = this.#begin(operation, id, context, params, nowMs);
    this.#calls.set(id, { call, callClass, bytes });
    this.#counts[callClass]++;
  }

  cancel(id: number): void {
    this.#calls.get(id)?.call.cancel();
  }

  /** Rejects a request whose parameters were too large to decode. */
  rejectOversized(id: number): void {
    this.#checkUnused(id);
    this.#refuse(id, TOO_MANY_PARAMETERS);
  }

  /** Passes on an event of a stream or a lease. */
  pushed(full: PushedEvent): void {
    const event = this.#namespace === null ? full : this.#namespace.event(full);
    if (!this.#open || event === null) return;
    if (event.event === "end") this.#forget(event.id);
    const { codec } = this.#context;
    this.#queue(codec.encode(event) as EventMessage, codec.encodedBytes);
  }

  /** Closes the coordinator connection. Later outcomes and events are dropped. */
  end(): void {
    this.#open = false;
    this.#calls.clear();
    this.#connection.close(false);
    this.#context.calls.connectionClosed(this.#source);
  }

  #checkUnused(id: number): void {
    if (this.#calls.has(id)) throw new MessageError(`request ${id} is already in flight`);
  }

  #forget(id: number): void {
    const open = this.#calls.get(id);
    if (open === undefined) return;
    this.#source.account.charge(-open.bytes);
    this.#counts[open.callClass]--;
    this.#calls.delete(id);
  }

  #discount(id: number, bytes: number): void {
    const open = this.#calls.get(id);
    if (open === undefined) return;
    this.#calls.set(id, { ...open, bytes: open.bytes - bytes });
    this.#source.account.charge(-bytes);
  }

  #begin(
    operation: CheckedOperation,
    id: number,
    context: CallContext,
    params: Params,
    nowMs: number,
  ): Call {
    const { name } = operation;
    const namespace = this.#namespace;
    const settled = (outcome: Outcome): void =>
      this.#onOutcome(operation, id, nowMs, namespace?.outcome(name, params, outcome) ?? outcome);
    // The cast is safe, because the parameters were validated against the schema from which their
    // type is derived.
    return this.#context.calls.call(
      this.#source,
      this.#connection,
      name,
      params as never,
      namespace?.context(context) ?? context,
      settled,
    );
  }

  #validate(
    operation: CheckedOperation,
    params: Record<string, unknown>,
    client: Client,
  ): Failure | null {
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
    if (params.pollMs !== undefined && client === null) return POLL_WITHOUT_CLIENT;
    return operation.check(params);
  }

  #callContext(id: number, client: Client, memory: CallCharge): CallContext {
    if (client === null) return { id, memory };
    return { id, memory, request: { client, number: id, low: Math.min(this.#low, id) } };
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
    if (failure === null && operation.kind === "stream") this.#onStream();
    if (failure === null) this.#queue({ id, ok: ok as AnswerMessage["ok"] }, bytes);
    else this.#refuse(id, operation.kind === "write" ? asOutage(failure) : failure);
  }

  /**
   * Returns a failure for a read whose response would exceed the backlog limit or the memory
   * budget, and otherwise null. A read can be rejected after it has run, because it changed
   * nothing.
   */
  #unreadFailure(operation: CheckedOperation, bytes: number): Failure | null {
    const { maxConnectionBacklogBytes: limitBytes } = this.#context.limits;
    if (operation.kind !== "read" || !this.#outgoing.isHeld) return null;
    if (this.#outgoing.unsentBytes + bytes > limitBytes) return responsesUnread(limitBytes);
    const isKeepAlive = operation.name === "lease.keepalive";
    return isKeepAlive || this.#source.account.admits(bytes) ? null : NO_MEMORY;
  }

  #refuse(id: number, failure: Failure): void {
    const { codec } = this.#context;
    const error = wireError(failure, this.#context.nextRequestId(), codec);
    // Count the size of the details, because they can contain a list of holders or a whole record.
    this.#queue({ id, error }, failure.details === undefined ? 0 : codec.encodedBytes);
  }
}

/**
 * A node can drop its state just after it has reported that it is ready. Clients would then take
 * `UNAVAILABLE` for the rejection of one operation, and retry those writes in any order. After
 * `NO_QUORUM`, they hold back all writes in order.
 */
const asOutage = (failure: Failure): Failure =>
  failure.details?.isLoading === true ? { ...failure, code: "NO_QUORUM" } : failure;
