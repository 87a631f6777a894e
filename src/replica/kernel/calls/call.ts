/**
 * Represents one call from its start to its result. The result is delivered through the outbox at
 * most once. Calls that can be cancelled (waits, streams) set `onCancel`.
 *
 * A call counts towards the memory budget until its result is delivered, even if its client has
 * left. Code that lets go of a call without a result must therefore call `drop`.
 */
import {
  ERRORS,
  isLongListing,
  OPERATION_KINDS,
  OPERATION_TABLE,
  type OperationName,
  type ParamsOf,
  type ResultOf,
} from "holdfast-protocol";
import { assert } from "../../../base/assert.js";
import type { Command, CommandResult, Refusal } from "../../../state/index.js";
import type { Call, CallContext, Caller, Failure, Outcome } from "../../coordinator/index.js";
import type { ReplicaCore } from "../core.js";
import { denialOfCall, failureFor } from "../permissions/authorize.js";
import { UNKNOWN } from "../permissions/caller.js";
import type { PermissionCheck } from "../permissions/operation-permissions.js";
import type { Proposer, ProposingCall } from "../proposals/proposal.js";
import type { ExpensiveCall } from "../reads/expensive-reads.js";
import type { ReadTask } from "../reads/reads.js";
import { encodingMs } from "../results/encoding-time.js";
import { cancelled, isFailure, loading, stateReplaced } from "../results/failure.js";
import type { CallRequest, ClientConnection } from "./connection.js";
import { identityOf } from "./identity.js";
import type { OutboxItem, Recipient } from "./outbox.js";

/** A response that takes less time than this to encode counts as small. */
const SMALL_MS = 0.05;

export class PendingCall<Name extends OperationName> implements Call, OutboxItem, ProposingCall {
  readonly core: ReplicaCore;
  readonly connection: ClientConnection;
  readonly operation: Name;
  readonly params: ParamsOf<Name>;
  readonly context: CallContext;
  readonly caller: Caller;
  readonly permission: PermissionCheck<Name>;
  /** Null once delivered, because the tables of finished waits would keep the HTTP request alive. */
  #done: ((outcome: Outcome<Name>) => void) | null;
  #outcome: Outcome<Name> | null = null;
  #chargedBytes = 0;
  #isCounted = true;
  #isCancelling = false;
  onCancel: (() => void) | null = null;
  /** True as soon as the caller cancels, whereas `onCancel` waits for the gate. */
  isCancelled = false;
  recipient: Recipient | undefined = undefined;
  laterMs = 0;
  /** Null unless the call is an expensive read. */
  expensive: ExpensiveCall | null = null;
  /** What the audit log shows, if the parameters do not name the subject of the call. */
  audited: object | null = null;

  constructor(
    core: ReplicaCore,
    connection: ClientConnection,
    request: CallRequest<Name>,
    permission: PermissionCheck<Name>,
  ) {
    const { operation, params, context, done } = request;
    this.core = core;
    this.permission = permission;
    this.connection = connection;
    this.operation = operation;
    this.params = params;
    this.context = context;
    this.caller = context.caller ?? connection.caller ?? UNKNOWN;
    this.#done = done;
    context.memory?.keep();
  }

  get answered(): boolean {
    return this.#outcome !== null;
  }

  /**
   * Wraps the callback of a wait that precedes the call's effect. If the node discards its state
   * first, the call fails at once and `next` never runs. A read barrier needs no such wrapper.
   */
  unlessLoading<Args extends unknown[]>(next: (...args: Args) => void): (...args: Args) => void {
    const { onReload } = this.core.gate;
    const fail = (): void => this.fail(loading());
    onReload.add(fail);
    return (...args) => {
      if (onReload.delete(fail)) next(...args);
    };
  }

  /** Stops counting the call, because the node no longer keeps it. Further calls do nothing. */
  drop(): void {
    if (this.#isCounted) this.context.memory?.drop();
    this.#isCounted = false;
  }

  /** A read is checked against the permissions that were in force when it ran. */
  succeed(result: ResultOf<Name>): void {
    const isRead = OPERATION_KINDS[this.operation] !== "write";
    const refused = isRead ? this.denied() : null;
    if (refused === null) this.finish({ ok: true, result });
    else this.fail(refused);
  }

  /** Returns the denial, or null if the caller is currently allowed to make this call. */
  denied(): Failure | null {
    return this.core.machine.access.mode === "on" ? denialOfCall(this) : null;
  }

  fail(failure: Failure): void {
    this.finish({ ok: false, failure });
  }

  refuse(refusal: Refusal): void {
    this.fail(failureFor(this.core, this.caller, refusal));
  }

  finish(outcome: Outcome<Name>): void {
    const first = this.#outcome;
    if (first !== null) {
      if (outcome.ok && !first.ok && OPERATION_TABLE[this.operation].retry !== "safe")
        assert(
          ERRORS[first.failure.code].outcome === "unknown",
          "a write that was reported as not executed does not succeed",
        );
      return;
    }
    this.#outcome = outcome;
    const { audit } = this.core;
    const subject = this.audited ?? this.params;
    audit.ended(this.operation, subject, this.caller, outcome.ok ? null : outcome.failure);
    // A connection without events is shared by many callers and has no order of responses. Its
    // small responses, such as those to keep-alives, skip the backlog of other callers. Its API may
    // encode in a promise callback, where the outbox cannot measure the time.
    const isShared = !this.connection.takesEvents;
    if (isShared) this.laterMs = encodingMs(outcome);
    if (!isShared || this.laterMs > SMALL_MS) this.recipient = this.connection;
    this.core.outbox.post(this);
  }

  /** Returns true if a read must wait until earlier responses have been delivered. */
  postpones(read: ReadTask): boolean {
    return OPERATION_KINDS[this.operation] === "read" && this.connection.postpones(read);
  }

  /** Charges the result's memory to the caller until the result has been delivered. */
  charge(bytes: number): void {
    this.#chargedBytes += bytes;
    this.context.account?.charge(bytes);
  }

  deliver(): void {
    this.drop();
    if (this.#chargedBytes > 0) this.charge(-this.#chargedBytes);
    if (this.expensive !== null) this.core.reads.expensive.release(this.expensive);
    this.connection.finished(this.operation);
    const done = this.#done;
    this.#done = null;
    if (this.#outcome !== null && !this.connection.hasLeft) done?.(this.#outcome);
  }

  cancel(): void {
    this.isCancelled = true;
    // A cancellation that waits at the gate keeps the call in memory, even a rejected call.
    if (this.#isCancelling || (this.answered && this.onCancel === null)) return;
    this.#isCancelling = true;
    this.core.gate.admit(() => {
      this.#isCancelling = false;
      this.onCancel?.();
    });
  }
}

export type Handler<Name extends OperationName> = (
  call: PendingCall<Name>,
  params: ParamsOf<Name>,
) => void;

/**
 * Converts a command's result to the operation's result. Returns null if the operation cannot have
 * such a result.
 */
type Answer<Name extends OperationName> = (
  result: CommandResult,
  call: PendingCall<Name>,
  params: ParamsOf<Name>,
) => ResultOf<Name> | Failure | null;

class Write<Name extends OperationName> implements Proposer {
  readonly #call: PendingCall<Name>;
  readonly #params: ParamsOf<Name>;
  readonly #answer: Answer<Name>;

  constructor(call: PendingCall<Name>, params: ParamsOf<Name>, answer: Answer<Name>) {
    this.#call = call;
    this.#params = params;
    this.#answer = answer;
  }

  get connection(): ClientConnection {
    return this.#call.connection;
  }

  get call(): ProposingCall {
    return this.#call;
  }

  get isAbandoned(): boolean {
    return this.#call.context.onlyDuring?.isOver === true;
  }

  applied(result: CommandResult): void {
    const { receipt } = this.#call.context;
    if (receipt !== undefined) receipt.applyMs = this.#call.core.commandMs;
    if (result.kind === "refused") {
      this.#call.refuse(result);
      return;
    }
    const answer = this.#answer(result, this.#call, this.#params);
    if (answer === null) this.#call.fail(unexpectedResult(this.#call.operation, result.kind));
    else if (isFailure(answer)) this.#call.fail(answer);
    else this.#call.succeed(answer);
  }

  failed(failure: Failure): void {
    this.#call.fail(failure);
  }
}

export { isFailure };

/** The failure for a request whose id has a stored response from a different kind of operation. */
export const unexpectedResult = (operation: string, kind: string): Failure => ({
  code: "INTERNAL",
  message: `${operation} produced an unexpected result of kind ${kind}; this is a bug in Holdfast, please report it`,
});

/** An operation that consists of one command and its result. */
export function writing<Name extends OperationName>(
  command: (params: ParamsOf<Name>, call: PendingCall<Name>) => Command | Failure,
  answer: Answer<Name>,
): Handler<Name> {
  return (call, params) => {
    const made = command(params, call);
    if (isFailure(made)) {
      call.fail(made);
      return;
    }
    const { operation, context, connection, core } = call;
    const identity = identityOf(context, operation, params, connection.sessionLease);
    const refused = core.propose(made, identity, new Write(call, params, answer));
    if (refused !== null) call.fail(refused);
  };
}

type Fallible = Pick<PendingCall<"kv.get">, "core" | "fail"> &
  Partial<Pick<PendingCall<"kv.get">, "postpones" | "expensive">>;

class Read implements ReadTask {
  readonly isLong: boolean;
  readonly expensive: ExpensiveCall | null;
  readonly #call: Fallible;
  readonly #read: () => void;

  constructor(call: Fallible, read: () => void, isLong: boolean) {
    this.#call = call;
    this.#read = read;
    this.isLong = isLong;
    this.expensive = call.expensive ?? null;
  }

  run(): void {
    if (this.#call.postpones?.(this) !== true) this.#read();
  }

  fail(failure: Failure): void {
    this.#call.fail(failure);
  }
}

/**
 * Runs `read` once this node has applied every entry that was committed before the call. For
 * `isLong`, see {@link ReadTask}.
 */
export function linearizable(call: Fallible, read: () => void, isLong = false): void {
  call.core.reads.read(new Read(call, read, isLong));
}

/** Like {@link linearizable}, but a serializable read runs on this node's current state. */
export function withState(call: Fallible, params: object, read: () => void, isLong = false): void {
  const { consistency } = params as { readonly consistency?: string };
  const task = new Read(call, read, isLong);
  if (consistency !== "serializable") call.core.reads.read(task);
  else call.core.reads.readOwn(task);
}

/**
 * An operation that only reads the state. `isLong` returns true if the read may take more than a
 * millisecond. Listings need no such function, because the table of operations identifies them.
 */
export function reading<Name extends OperationName>(
  answer: (call: PendingCall<Name>, params: ParamsOf<Name>) => ResultOf<Name> | Failure | Refusal,
  isLong?: (params: ParamsOf<Name>) => boolean,
): Handler<Name> {
  return (call, params) => {
    const read = (): void => {
      const result = answer(call, params);
      if (isRefusal(result)) call.refuse(result);
      else if (isFailure(result)) call.fail(result);
      else call.succeed(result);
    };
    const isCostly = isLong?.(params) ?? isLongRead(call.operation, params);
    withState(call, params, read, isCostly || call.expensive !== null);
  };
}

/**
 * Answers a call with a read that is too long for one event-loop iteration. Each step is queued as
 * a long read, so all other work takes priority, and entries are applied between the steps.
 */
export function readInSteps<Name extends OperationName>(
  call: PendingCall<Name>,
  steps: Generator<void, ResultOf<Name> | Refusal | Failure, undefined>,
): void {
  const { reads } = call.core;
  let unstarted: typeof steps | null = steps;
  const step = (): void => {
    if (call.connection.hasLeft) call.onCancel?.();
    if (call.answered) return;
    if (unstarted !== null) reads.started.set(call, unstarted);
    unstarted = null;
    const next = (reads.started.get(call) as typeof steps | undefined)?.next();
    if (next === undefined) call.fail(stateReplaced());
    else if (next.done !== true) reads.readOwn(new Read(call, step, true));
    else if (isRefusal(next.value)) call.refuse(next.value);
    else if (isFailure(next.value)) call.fail(next.value);
    else call.succeed(next.value);
  };
  call.onCancel = () => call.fail(cancelled());
  withState(call, call.params, step, true);
}

const isLongRead = (operation: OperationName, params: object): boolean =>
  OPERATION_TABLE[operation].cost === "listing" && isLongListing(params);

export function isRefusal(value: object): value is Refusal {
  return "kind" in value && value.kind === "refused";
}
