/**
 * Observes one client's frames to decide whether the clock should advance automatically. The clock
 * should advance if the client is waiting for a response that a healthy cluster would send
 * immediately. Lock waits and keep-alives do not count, because a test must advance the clock
 * explicitly for those.
 */
import { isOperationName, isTransient, OPERATION_KINDS } from "holdfast-protocol";

/** The client's longest backoff between two rounds of connection attempts, plus a margin. */
const LONGEST_BACKOFF_MS = 2_100;

/** The fields of a message that are used here. */
export interface Message {
  readonly id?: number;
  readonly op?: string;
  readonly params?: { readonly waitMs?: number };
  readonly low?: number;
  readonly ok?: unknown;
  readonly error?: { readonly code?: unknown };
  readonly welcome?: unknown;
}

interface Pending {
  readonly sinceMs: number;
  isResponseDue: boolean;
}

export class Traffic {
  /**
   * How long a call counts as pending, measured from the call's first request. After this time, the
   * client has given up on the call.
   */
  readonly #timeoutMs: number;
  readonly #pending = new Map<number, Pending>();
  /** The connections that a node has welcomed. A client in doubt has more than one. */
  readonly #open = new Set<object>();
  /** When the client began its current search for a node to connect to. */
  #seeksSinceMs: number | null = null;
  #dialsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  isResponseDue(nowMs: number): boolean {
    if (this.#open.size === 0) return nowMs < Math.min(this.#dialsUntilMs, this.#seekingEndsMs());
    for (const { isResponseDue, sinceMs } of this.#pending.values())
      if (isResponseDue && nowMs < sinceMs + this.#timeoutMs) return true;
    return false;
  }

  /** Whether the client has unanswered requests of any kind. */
  get waits(): boolean {
    return this.#pending.size > 0;
  }

  #seekingEndsMs(): number {
    return (this.#seeksSinceMs ?? Number.NEGATIVE_INFINITY) + this.#timeoutMs;
  }

  /** Records a connection attempt, which will eventually succeed or fail. */
  dialled(nowMs: number): void {
    if (this.#open.size > 0) return;
    this.#seeksSinceMs ??= nowMs;
    this.#dialsUntilMs = Number.POSITIVE_INFINITY;
  }

  /** Records a lost connection. The client may or may not try to reconnect after a delay. */
  lost(connection: object, nowMs: number): void {
    this.#open.delete(connection);
    if (this.#open.size > 0) return;
    this.#seeksSinceMs ??= nowMs;
    this.#dialsUntilMs = nowMs + LONGEST_BACKOFF_MS;
  }

  sent(messages: readonly Message[], nowMs: number): void {
    for (const { id, op, params, low } of messages) {
      if (low !== undefined) this.#forgetBelow(low);
      if (id === undefined || op === undefined) continue;
      const sinceMs = this.#pending.get(id)?.sinceMs ?? nowMs;
      this.#pending.set(id, { sinceMs, isResponseDue: answersAtOnce(op, params?.waitMs) });
    }
  }

  came(connection: object, messages: readonly Message[]): void {
    for (const { id, ok, error, welcome } of messages) {
      if (welcome !== undefined) this.#opened(connection);
      if (id === undefined) continue;
      const pending = this.#pending.get(id);
      if (ok !== undefined || (error !== undefined && !isTransient(String(error.code))))
        this.#pending.delete(id);
      else if (error !== undefined && pending !== undefined) pending.isResponseDue = true;
    }
  }

  #opened(connection: object): void {
    this.#open.add(connection);
    this.#seeksSinceMs = null;
  }

  /**
   * Forgets the requests with IDs below `low`. The client has completed or abandoned those
   * requests.
   */
  #forgetBelow(low: number): void {
    for (const id of this.#pending.keys()) if (id < low) this.#pending.delete(id);
  }
}

function answersAtOnce(op: string, waitMs: number | undefined): boolean {
  if (op === "lease.keepalive" || !isOperationName(op)) return false;
  return OPERATION_KINDS[op] !== "stream" && (waitMs ?? 0) === 0;
}
