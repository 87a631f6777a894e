/**
 * The error classes of the client, which follow the protocol's error table. `instanceof` checks a
 * marker property on the error instead of its prototype, so that the check also works for errors
 * from another copy of the package.
 */
import {
  ERRORS,
  type ErrorCode,
  type Holder,
  isErrorCode,
  isTransient,
  type WireError,
} from "holdfast-protocol";

const MARK = Symbol.for("holdfast-client.errors");

interface Marked {
  readonly [MARK]?: readonly string[];
}

export interface HoldfastErrorFields {
  readonly code: ErrorCode;
  readonly message: string;
  readonly retryable?: boolean;
  readonly outcome?: "not-applied" | "unknown";
  readonly details?: Readonly<Record<string, unknown>>;
  readonly requestId?: string;
  readonly cause?: unknown;
}

/** An error reported by a Holdfast cluster, or a failure to reach the cluster. */
export class HoldfastError extends Error {
  static readonly kind: string = "HoldfastError";
  override readonly name: string = "HoldfastError";
  /** The error code; see docs/reference/errors.md. */
  readonly code: ErrorCode;
  /** Whether retrying the same call may succeed. */
  readonly retryable: boolean;
  /** `not-applied` if the call certainly had no effect, `unknown` if it may have taken effect. */
  readonly outcome: "not-applied" | "unknown";
  readonly details: Readonly<Record<string, unknown>>;
  /** Identifies the call in the node's log. */
  declare readonly requestId?: string;

  constructor(fields: HoldfastErrorFields) {
    super(fields.message, fields.cause === undefined ? undefined : { cause: fields.cause });
    const declared = ERRORS[fields.code];
    this.code = fields.code;
    this.retryable = fields.retryable ?? declared.retryable;
    this.outcome = fields.outcome ?? declared.outcome;
    this.details = fields.details ?? {};
    if (fields.requestId !== undefined) this.requestId = fields.requestId;
    Object.defineProperty(this, MARK, { value: kindsOf(new.target) });
  }

  /**
   * Checks a marker property instead of the prototype, so that `instanceof` also recognises errors
   * from another copy of the package.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class given to instanceof.
    return isMarked(this, value);
  }
}

/**
 * The lock was not granted within `waitMs`, or a request that does not wait found the lock held
 * (`LOCK_HELD`). The request is no longer queued.
 */
export class WaitTimeoutError extends HoldfastError {
  static override readonly kind: string = "WaitTimeoutError";
  override readonly name: string = "WaitTimeoutError";
  /**
   * The request's last position in the queue, starting at 1, or 0 if the node did not report it.
   */
  readonly position: number;
  readonly holders: readonly Holder[];

  constructor(fields: HoldfastErrorFields) {
    super(fields);
    const { position, holders } = this.details;
    this.position = typeof position === "number" ? position : 0;
    this.holders = Array.isArray(holders) ? (holders as readonly Holder[]) : [];
  }
}

/**
 * Why a lock was lost.
 *
 * - `expired`: The lease expired.
 * - `revoked`: The lease was revoked, the session was closed, or another client released the lock.
 * - `broken`: Another client broke the lock or deleted its key.
 * - `unproven`: The lease was not renewed in time, so it may have expired. See `details.cause`.
 */
export type LossReason = "expired" | "revoked" | "broken" | "unproven";

/** The lock is no longer held, or the client can no longer be sure that it holds the lock. */
export class LockLostError extends HoldfastError {
  static override readonly kind: string = "LockLostError";
  override readonly name: string = "LockLostError";
  readonly reason: LossReason;

  constructor(reason: LossReason, fields: Omit<HoldfastErrorFields, "code">) {
    super({ ...fields, code: "NOT_HELD", details: { reason, ...fields.details } });
    this.reason = reason;
  }
}

/**
 * The abort reason of a `yieldSignal`. Another client has asked the holder to release the lock. The
 * holder still holds the lock.
 */
export class YieldAsked extends Error {
  override readonly name: string = "YieldAsked";
  /** The name and the reason that the requesting client gave when it asked for the lock. */
  declare readonly by?: string | undefined;
  declare readonly why?: string | undefined;
  /**
   * How long the requesting client intends to wait, measured from the arrival of its request at
   * this client.
   */
  readonly graceMs: number;
  /**
   * Present for a break. The holder is told to stop about this long after the request arrived,
   * which is one margin before `graceMs` has elapsed.
   */
  declare readonly stopInMs?: number | undefined;

  constructor(lock: string, request: Readonly<Record<string, unknown>>, stopInMs?: number) {
    const { by, why, graceMs } = request;
    const who = typeof by === "string" ? by : "another client";
    super(`${lock}: ${who} asks for the lock${typeof why === "string" ? ` (${why})` : ""}`);
    if (typeof by === "string") this.by = by;
    if (typeof why === "string") this.why = why;
    this.graceMs = typeof graceMs === "number" ? graceMs : 0;
    if (stopInMs !== undefined) this.stopInMs = stopInMs;
  }
}

/**
 * The abort reason of a run's signal if an operator has stopped the run. The run is still claimed,
 * and is recorded as failed once its function has returned. It is neither retried nor taken over.
 */
export class RunStoppedError extends Error {
  override readonly name: string = "RunStoppedError";
  /** Who stopped the run, and the reason that they gave. */
  declare readonly by?: string | undefined;
  declare readonly why?: string | undefined;
  /** How long after the order's arrival the cluster breaks the claim. */
  readonly graceMs: number;

  constructor({ by, why, graceMs }: Readonly<Record<string, unknown>>) {
    const who = typeof by === "string" ? ` by ${by}` : "";
    super(`the run was stopped${who}${typeof why === "string" ? ` (${why})` : ""}`);
    if (typeof by === "string") this.by = by;
    if (typeof why === "string") this.why = why;
    this.graceMs = typeof graceMs === "number" ? graceMs : 0;
  }
}

/**
 * The abort reason of a partition's signal if the partition is about to pass to another worker. The
 * lock stays held until the function has returned, but for at most `graceMs`.
 */
export class HandOverAsked extends Error {
  override readonly name: string = "HandOverAsked";
  /** `moved` if the cluster has reassigned the partition, or `leaving` if the worker is leaving. */
  readonly reason: "moved" | "leaving";
  readonly graceMs: number;

  constructor(lock: string, reason: "moved" | "leaving", graceMs: number) {
    super(`${lock} is being handed over; stop the work`);
    this.reason = reason;
    this.graceMs = graceMs;
  }
}

/**
 * The abort reason of a signal whose function has thrown `cause`. The tasks that the function has
 * started must stop, but the lock or item is not lost.
 */
export class FunctionFailed extends Error {
  override readonly name: string = "FunctionFailed";
  readonly details: { readonly cause: string; readonly failed: true };

  constructor(work: string, error: unknown) {
    const cause = "its function has failed";
    super(`the work on ${work} must stop: ${cause}`, { cause: error });
    this.details = { cause, failed: true };
  }
}

/**
 * A function is still running although it was told to stop. A worker passes this error to
 * `onError`, and `work` rejects with it if all handlers of a queue, or any function of a partition,
 * stay stuck. Only a restart of the process can stop such a function.
 */
export class StuckError extends Error {
  override readonly name: string = "StuckError";
}

/** The call may or may not have taken effect. Check the current state before retrying the call. */
export class OutcomeUnknownError extends HoldfastError {
  static override readonly kind: string = "OutcomeUnknownError";
  override readonly name: string = "OutcomeUnknownError";
}

/** No node could serve the call in time. The call had no effect. */
export class UnavailableError extends HoldfastError {
  static override readonly kind: string = "UnavailableError";
  override readonly name: string = "UnavailableError";
}

type ErrorClass = typeof HoldfastError;

function isMarked(wanted: ErrorClass, value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  // A user's subclass has no `kind` of its own, so fall back to the prototype check.
  if (!Object.hasOwn(wanted, "kind"))
    return Object.prototype.isPrototypeOf.call(wanted.prototype, value);
  return (value as Marked)[MARK]?.includes(wanted.kind) === true;
}

function kindsOf(start: ErrorClass): readonly string[] {
  const kinds: string[] = [];
  for (let at = start; ; at = Object.getPrototypeOf(at) as ErrorClass) {
    if (Object.hasOwn(at, "kind")) kinds.push(at.kind);
    if (at === HoldfastError) return kinds;
  }
}

/** A received {@link WireError} whose fields have not been validated. */
export type TakenError = Partial<Readonly<Record<keyof WireError, unknown>>>;

/**
 * Converts a received error to the class that callers catch. An invalid code, or an unknown code
 * from a newer node, becomes `INTERNAL`.
 */
export function errorFrom(wire: TakenError): HoldfastError {
  const received = typeof wire.code === "string" ? wire.code : "";
  const code: ErrorCode = isErrorCode(received) ? received : "INTERNAL";
  const details = {
    ...(typeof wire.details === "object" ? wire.details : {}),
    ...(isErrorCode(received) ? {} : { code: wire.code }),
  };
  const fields: HoldfastErrorFields = {
    code,
    message: typeof wire.message === "string" ? `${code}: ${wire.message}` : code,
    retryable: wire.retryable === true,
    outcome: wire.outcome === "unknown" ? "unknown" : "not-applied",
    details,
    ...(typeof wire.requestId === "string" ? { requestId: wire.requestId } : {}),
  };
  if (code === "WAIT_TIMEOUT" || code === "LOCK_HELD") return new WaitTimeoutError(fields);
  if (fields.outcome === "unknown") return new OutcomeUnknownError(fields);
  if (isTransient(code)) return new UnavailableError(fields);
  return new HoldfastError(fields);
}

/** Maps the reason why a grant or lease ended to a {@link LossReason}. */
export function lossReason(endReason: unknown): LossReason {
  if (endReason === "broken" || endReason === "deleted") return "broken";
  if (endReason === "revoked" || endReason === "released") return "revoked";
  return "expired";
}
