/**
 * The session that the job workers of one client share, so that a thousand jobs need only one
 * lease. It is separate from the client's default session, because a worker may have to close it.
 */
import type { ClientContext } from "../context.js";
import type { SessionImpl } from "../session/session.js";

const WARN_EVERY_MS = 60_000;

/** A session that is closed when the last worker or run has stopped using it. */
export class SharedSession {
  readonly session: SessionImpl;
  readonly #retired = new AbortController();
  #users = 0;

  constructor(session: SessionImpl) {
    this.session = session;
  }

  /** Fires when workers must cancel their waiting claims and move to a new session. */
  get retired(): AbortSignal {
    return this.#retired.signal;
  }

  /**
   * Stops new claims on this session. This is necessary after a claim with an unknown outcome,
   * because the session may hold a run that no worker knows about. Closing the session frees that
   * run.
   */
  retire(): void {
    this.#retired.abort();
  }

  enter(): this {
    this.#users += 1;
    return this;
  }

  async leave(): Promise<void> {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.retire();
    await this.session.close();
  }
}

export class WorkerSessions {
  readonly #context: ClientContext;
  readonly #newSession: () => SessionImpl;
  #current: SharedSession | null = null;
  #nextWarningMs = Number.NEGATIVE_INFINITY;

  constructor(context: ClientContext, newSession: () => SessionImpl) {
    this.#context = context;
    this.#newSession = newSession;
  }

  /** Returns the session for new claims. The caller must call `leave` on the result. */
  enter(): SharedSession {
    if (this.#current === null || this.#current.retired.aborted)
      this.#current = new SharedSession(this.#newSession());
    return this.#current.enter();
  }

  /** Reports that a worker is retrying. An outage affects all workers, so warnings are limited. */
  warnOfRetry(job: string, error: Error): void {
    const { platform } = this.#context;
    if (platform.monotonicMs() < this.#nextWarningMs) return;
    this.#nextWarningMs = platform.monotonicMs() + WARN_EVERY_MS;
    platform.warn?.(`the worker of job ${job} cannot claim runs and keeps retrying`, error.message);
  }
}
