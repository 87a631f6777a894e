/**
 * One request of the client, from the call to its final outcome. Data with its links in the lists
 * of `Requests`; it sends nothing itself.
 */
import { isDoneAnew, isOfNode, OPERATION_KINDS, type OperationName } from "holdfast-protocol";
import { onAbort } from "../base/callbacks.js";
import type { HoldfastError } from "../errors.js";
import { rejectionOf } from "./for-caller.js";

/** Named policies for sending requests. `Requests` applies them. */
export interface CallPolicy {
  /** Not subject to the limit of requests in flight. */
  readonly bypassLimit?: true;
  /** Ends with its connection instead of being sent again, since each connection makes its own. */
  readonly perConnection?: true;
  /** Continues after the caller's timeout or signal, until it is answered. */
  readonly untilAnswered?: true;
  /** Sent again, after a while, if the client is not accepted: with `NOT_AUTHENTICATED`. */
  readonly outlivesDenial?: true;
  /** Sent before others that wait because large requests are unanswered. */
  readonly overtakes?: true;
  /** Queued at the cluster: its response may take any time, and it has a limit of its own. */
  readonly isQueued?: true;
}

export const ORDINARY: CallPolicy = {};
/** Waits for a lock, an election, or the end of a grant. */
export const QUEUED: CallPolicy = { isQueued: true };
/** Releases something. Others may wait for it, so it is sent even if its caller has gone. */
export const RELEASE: CallPolicy = {
  bypassLimit: true,
  untilAnswered: true,
  outlivesDenial: true,
};
/**
 * Acknowledges an item, or gives it back. If it is refused, the caller decides what follows. It
 * counts among the requests in flight: it cannot be sent twice, so its response must be among those
 * that a node still has after a lost connection.
 */
export const SETTLE: CallPolicy = { untilAnswered: true };
/** Requests a session's lease, for which all other requests of the session wait. */
export const LEASE_GRANT: CallPolicy = { bypassLimit: true };
export const KEEPALIVE: CallPolicy = { bypassLimit: true, overtakes: true, perConnection: true };
export const HEALTH_CHECK: CallPolicy = { bypassLimit: true, overtakes: true, perConnection: true };
export const STREAM: CallPolicy = { bypassLimit: true, perConnection: true };
/** Checks whether a lock is still held, after a reconnect. */
export const GRANT_CHECK: CallPolicy = { perConnection: true };

/** An operation's result as received. */
export type Fields = Readonly<Record<string, unknown>>;
export type Decode = (ok: Fields, call: Call) => unknown;

/**
 * idle: not started. heldBack: waits until fewer are in flight. queued: sent with the next frame.
 * inFlight: sent on the present connection. parked: retried after a while. done: complete.
 */
export type CallState = "idle" | "heldBack" | "queued" | "inFlight" | "parked" | "done";

export class Call {
  readonly op: OperationName;
  params: Readonly<Record<string, unknown>>;
  /** Converts the response for the caller. May return a promise. */
  readonly decode: Decode;
  readonly policy: CallPolicy;
  /** Its number; 0 until it is first sent. Kept when it is sent again. */
  id = 0;
  state: CallState = "idle";
  /** It is counted among the requests in flight. */
  isCounted = false;
  /**
   * Sent on a connection that was lost since, or answered with an unknown outcome: it may have
   * taken effect.
   */
  isOutcomeUnknown = false;
  /**
   * Sent as a new request although an earlier one may have taken effect. So a refusal does not show
   * that nothing was applied.
   */
  isPossibleDuplicate = false;
  /** It was refused for want of a valid token, and is sent again with a new one. */
  isIdentifiedAgain = false;
  /** The response to its latest copy is late. */
  isOverdue = false;
  attempts = 0;
  sentAtMs = 0;
  /** Grows with each frame; a node that responds has received all frames up to this one. */
  sentOrder = 0;
  retryAtMs = 0;
  /** From then on a temporary error fails it, and it is not retried. */
  retryUntilMs = Number.POSITIVE_INFINITY;
  /** When the caller's timeout ends; Infinity: never. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** The timeout as given by the caller. */
  limitMs = Number.POSITIVE_INFINITY;
  /** When its `waitMs` is over; Infinity if it has no limit or does not queue. */
  waitEndMs = Number.POSITIVE_INFINITY;
  /**
   * If a response takes longer, the connection is in doubt. Infinity: it may take any time.
   */
  answerWithinMs = 4000;
  /** Additional time, since large requests are being sent before it. */
  transferMs = 0;
  /** The maximum for the above, however slow the connection is. */
  longestAnswerMs = Number.POSITIVE_INFINITY;
  /** Its size, while it counts towards the bytes in flight. */
  bytesInFlight = 0;
  /** The caller has its result; only cleaning up is left. */
  settled = false;
  /** The lease it belongs to. When that ends, a release on it is unnecessary. */
  lease = "";
  /**
   * A claim of items: what it brings too late is given back, also when its lease is being ended.
   */
  bringsItems = false;
  /** A caller that asks again after its time limit gets the outcome of this request. */
  keepsOutcome = false;
  /** The outcome for such a caller, once the first one has gone. */
  late: Promise<unknown> | null = null;
  /** From then on it is useless, even if its policy is `untilAnswered`. */
  pointlessAtMs = Number.POSITIVE_INFINITY;
  /** Undoes a result that came too late for its caller: releases the grant. */
  undo: ((ok: Fields) => void) | null = null;
  /** Handles a failure: true if it will complete the caller's promise. */
  recover: ((error: HoldfastError, call: Call) => boolean) | null = null;
  /** Called when it was removed from all lists, before its promise is settled. */
  onDone: ((call: Call) => void) | null = null;
  onPosition: ((event: Fields) => void) | null = null;
  /** Called when no node can serve it for now: a caller that need not wait for it may go on. */
  onStalled: (() => void) | null = null;
  /** Others wait for it, each with a timeout: those with one of at most `limitMs` get `error`. */
  onUnreachable: ((error: HoldfastError, limitMs: number) => void) | null = null;
  /** The last temporary failure, for the message on timeout. */
  lastFailure: HoldfastError | null = null;

  /** Its links in the list of calls in progress, or of those held back. */
  before: Call | null = null;
  after: Call | null = null;
  nextInBucket: Call | null = null;

  resolve: (value: unknown) => void = nothing;
  signal: AbortSignal | null = null;
  #stopListening: (() => void) | null = null;

  constructor(
    op: OperationName,
    params: Readonly<Record<string, unknown>>,
    decode: Decode,
    policy: CallPolicy = ORDINARY,
  ) {
    this.op = op;
    this.params = params;
    this.decode = decode;
    this.policy = policy;
  }

  get isWrite(): boolean {
    return OPERATION_KINDS[this.op] === "write";
  }

  /** No node stores its response: once sent, it is never repeated. */
  get goesOnce(): boolean {
    return isDoneAnew(this.op);
  }

  /** Whether a response shows that the cluster has a quorum. */
  get needsQuorum(): boolean {
    return !isOfNode(this.op) && this.params.consistency !== "serializable";
  }

  /** Whether it may have reached a node. */
  get mayHaveTakenEffect(): boolean {
    return this.isWrite && (this.isOutcomeUnknown || this.state === "inFlight");
  }

  /**
   * If the connection has received no response by then, and is receiving none, it is in doubt.
   * Infinity: a response may take any time.
   */
  get answerByMs(): number {
    const isAwaited = this.state === "inFlight" && this.policy.isQueued !== true;
    if (!isAwaited) return Number.POSITIVE_INFINITY;
    return this.sentAtMs + Math.min(this.answerWithinMs + this.transferMs, this.longestAnswerMs);
  }

  /** If it is sent later than it was made, a limited wait gets only the remaining time, above 0. */
  shortenWait(nowMs: number): void {
    if (this.waitEndMs === Number.POSITIVE_INFINITY) return;
    this.params = { ...this.params, waitMs: Math.max(Math.ceil(this.waitEndMs - nowMs), 1) };
  }

  /** The caller's promise: made once, before the call starts. */
  promise(): Promise<unknown> {
    return new Promise(resolve => {
      this.resolve = resolve;
    });
  }

  /** Rejects the caller's promise, which must be pending. */
  reject(error: unknown): void {
    if (this.resolve !== nothing) this.resolve(rejectionOf(error));
  }

  /** Leaves the caller's promise to the function that is returned. */
  detachCaller(): (error: unknown) => void {
    const { resolve } = this;
    this.resolve = nothing;
    return error => resolve(rejectionOf(error));
  }

  /** Resolves the caller's promise with `value`, unless it is settled. */
  settle(value: unknown): void {
    if (this.settled) return;
    this.settled = true;
    this.detachSignal();
    this.resolve(value);
  }

  /** Rejects the caller's promise with `error`, unless it is settled. */
  settleFailed(error: unknown): void {
    if (this.settled) return;
    this.settled = true;
    this.detachSignal();
    this.reject(error);
  }

  /** Its caller has gone, and it continues. */
  keepOutcome(): void {
    this.settled = false;
    this.late = this.promise();
    this.late.catch(nothing);
  }

  attachSignal(signal: AbortSignal, callback: () => void): void {
    this.signal = signal;
    this.#stopListening = onAbort(signal, callback);
  }

  detachSignal(): void {
    this.#stopListening?.();
    this.#stopListening = null;
    this.signal = null;
  }
}

function nothing(): void {
  // no caller waits
}
