/**
 * Events for the audit log: changes to permissions, members and settings, broken locks, and
 * requests that were denied.
 */
import { OPERATION_NAMES, OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import type { RequestEnd } from "../../../state/index.js";
import type { AuditEvent, Caller, Failure } from "../../coordinator/index.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import { RejectedLogins } from "./rejected-logins.js";

export type AuditSink = (event: AuditEvent) => void;

const AUDITED = new Set(OPERATION_NAMES.filter(name => OPERATION_TABLE[name].audit === "audit"));

const SHOWN_TEXTS: ReadonlySet<string> = new Set([
  "name",
  "names",
  "key",
  "dedupeKey",
  "state",
  "group",
  "tenant",
  "prefix",
  "rangeEnd",
  "job",
  "slots",
  "lease",
  "user",
  "role",
  "verbs",
  "mode",
  "label",
  "member",
  "replacing",
  "to",
  "peerUrls",
  "by",
  "why",
  "kind",
  "code",
]);

/**
 * Selects the parameters to log. Numbers and booleans are settings and are always logged. Strings
 * are logged only if they are known to be names. In a command, the names are nested inside the
 * command's grant or range.
 */
function subjectOf(params: object): AuditEvent["subject"] {
  const { grant, span, change } = params as Readonly<Record<string, object | undefined>>;
  const shown = Object.entries({ ...params, ...grant, ...span, ...change }).filter(
    ([name, value]) =>
      typeof value === "number" || typeof value === "boolean" || SHOWN_TEXTS.has(name),
  );
  return Object.fromEntries(shown);
}

interface Quiet {
  readonly untilMs: number;
  untold: number;
}

/**
 * After a denial is logged, further denials of the same kind for the same caller are counted but
 * not logged for this long.
 */
const QUIET_MS = 60_000;
const MAX_REMEMBERED = 1_000;

const DENIED: ReadonlySet<string> = new Set(["PERMISSION_DENIED", "NOT_AUTHENTICATED"]);
/** A client that keeps sending a wrong password is soon throttled. */
const REJECTED: ReadonlySet<string> = new Set(["NOT_AUTHENTICATED", "TOO_MANY_LOGINS"]);

export class Audit {
  readonly #sink: AuditSink;
  readonly #nowMs: () => number;
  /** Keyed by user, address and operation. */
  readonly #quiet = new Map<string, Quiet>();
  /** A counter for /metrics. */
  refused = 0;
  wouldBeDenied = 0;
  readonly rejectedLogins = new RejectedLogins();

  constructor(sink: AuditSink, nowMs: () => number) {
    this.#sink = sink;
    this.#nowMs = nowMs;
  }

  /** Records the outcome of a call. `failure` is null if the call succeeded. */
  ended(operation: OperationName, params: object, caller: Caller, failure: Failure | null): void {
    const isDenied = failure !== null && DENIED.has(failure.code);
    if (isDenied) this.refused++;
    if (failure !== null && REJECTED.has(failure.code)) this.rejectedLogins.record(this.#nowMs());
    if (isDenied) this.#logDenial(operation, params, caller, failure.code, failure);
    else if (AUDITED.has(operation))
      this.#sink({
        operation,
        caller,
        subject: subjectOf(params),
        result: failure?.code ?? "done",
      });
  }

  /**
   * Records that a lock was broken because the holder's user lost the permission to hold the lock.
   */
  denied({ key, blame }: RequestEnd): void {
    const subject = { key, why: blame?.why ?? "" };
    this.#sink({ operation: "lock.break", caller: OF_CLUSTER, subject, result: "done" });
  }

  /** Records a call that is allowed only because access control is in report mode. */
  reported(operation: string, params: object, caller: Caller, failure: Failure): void {
    this.wouldBeDenied++;
    this.#logDenial(operation, params, caller, "WOULD_BE_DENIED", failure);
  }

  /** Denials are rate-limited, because a client may retry a thousand times a second. */
  #logDenial(
    operation: string,
    params: object,
    caller: Caller,
    result: AuditEvent["result"],
    { message }: Failure,
  ): void {
    const id = `${caller.user} ${caller.address} ${operation}`;
    const nowMs = this.#nowMs();
    const before = this.#quiet.get(id);
    if (before !== undefined && before.untilMs > nowMs) {
      before.untold++;
      return;
    }
    this.#quiet.delete(id);
    const [oldest] = this.#quiet.size < MAX_REMEMBERED ? [] : this.#quiet.keys();
    if (oldest !== undefined) this.#quiet.delete(oldest);
    this.#quiet.set(id, { untilMs: nowMs + QUIET_MS, untold: 0 });
    const untold = before === undefined || before.untold === 0 ? {} : { untold: before.untold };
    this.#sink({ operation, caller, subject: subjectOf(params), result, message, ...untold });
  }
}
