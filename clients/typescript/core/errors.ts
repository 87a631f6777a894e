/**
 * The error classes of the client. They follow the protocol's error table. `instanceof` checks a
 * mark on the object, so that it works across two copies of the package.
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

/** An error of a Holdfast cluster, or of the connection to it. */
export class HoldfastError extends Error {
  static readonly kind: string = "HoldfastError";
  override readonly name: string = "HoldfastError";
  /** From the error table (docs/reference/errors.md). */
  readonly code: ErrorCode;
  /** Whether the same call may succeed if repeated unchanged. */
  readonly retryable: boolean;
  /** Whether the call took effect: certainly not, or unknown. */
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
   * By the mark, not by the prototype: also true for an error that another copy of the package
   * created.
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class given to instanceof.
    return isMarked(this, value);
  }
}

/** The lock was not granted in time, or at once (`LOCK_HELD`). The request is no longer queued. */
export class WaitTimeoutError extends HoldfastError {
  static override readonly kind: string = "WaitTimeoutError";
  override readonly name: string = "WaitTimeoutError";
  /** The last position in the queue; 1 was next. 0: the node did not report it. */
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
 * expired: the lease expired. revoked: the lease was revoked, the session closed, or another client
 * released the grant. broken: another client broke the grant or deleted its key. unproven: the
 * cluster was unreachable for so long that the lease may have expired (`details.cause` says what
 * happened).
 */
export type LossReason = "expired" | "revoked" | "broken" | "unproven";

/** The lock is not held any more, or that cannot be proven. */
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
 * The reason of a `yieldSignal`: another client asked the holder to release the lock. It is still
 * held.
 */
export class YieldAsked extends Error {
  override readonly name: string = "YieldAsked";
  /** Who asked, and why, as stated by that client. */
  declare readonly by?: string | undefined;
  declare readonly why?: string | undefined;
  /** How long that client intends to wait, from when this event arrived. */
  readonly graceMs: number;

  constructor(lock: string, request: Readonly<Record<string, unknown>>) {
    const { by, why, graceMs } = request;
    const who = typeof by === "string" ? by : "another client";
    super(`${lock}: ${who} asks for the lock${typeof why === "string" ? ` (${why})` : ""}`);
    if (typeof by === "string") this.by = by;
    if (typeof why === "string") this.why = why;
    this.graceMs = typeof graceMs === "number" ? graceMs : 0;
  }
}

/** It may or may not have taken effect: check before repeating it. */
export class OutcomeUnknownError extends HoldfastError {
  static override readonly kind: string = "OutcomeUnknownError";
  override readonly name: string = "OutcomeUnknownError";
}

/** No node could serve it in time. It had no effect. */
export class UnavailableError extends HoldfastError {
  static override readonly kind: string = "UnavailableError";
  override readonly name: string = "UnavailableError";
}

type ErrorClass = typeof HoldfastError;

function isMarked(wanted: ErrorClass, value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  // A class derived by a user has no kind of its own: then the prototype decides, as usual.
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

/** A {@link WireError} as far as its fields have been checked. */
export type TakenError = Partial<Readonly<Record<keyof WireError, unknown>>>;

/**
 * Converts a received error to the class that callers catch. Unknown codes (of a newer node) and
 * invalid ones become `INTERNAL`.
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

/** Why a lock request or lease ended, reduced to the four reasons for holders. */
export function lossReason(endReason: unknown): LossReason {
  if (endReason === "broken" || endReason === "deleted") return "broken";
  if (endReason === "revoked" || endReason === "released") return "revoked";
  return "expired";
}
