/**
 * A redlock lock backed by a Holdfast grant. The TTL of the grant's lease is the lock's duration.
 * The session keeps the lease alive, so the lease never expires while the process is running. A
 * local timer therefore expires a lock that is not extended.
 */
import { performance } from "node:perf_hooks";
import { type Held, HoldfastError, LockLostError, WaitTimeoutError } from "../core/index.js";
import { asError, ExecutionError, ResourceLockedError } from "./errors.js";
import { attemptAt, type Hold, type Taken, type Taker, type Wanted } from "./hold.js";
import { Loss } from "./loss.js";
import { type Loan, Sessions } from "./sessions.js";
import { namesOf, waitMsOf } from "./settings.js";
import type { Attempts, HoldfastClient, RedlockAbortSignal } from "./types.js";

export type Tell = (error: Error) => void;

/**
 * Acquires locks from the cluster of `client`. `tell` is called with the error of each failed
 * attempt.
 */
export class GrantTaker implements Taker {
  readonly #client: HoldfastClient;
  readonly #sessions: Sessions;
  readonly #tell: Tell;

  constructor(client: HoldfastClient, tell: Tell) {
    this.#client = client;
    this.#sessions = new Sessions(client);
    this.#tell = tell;
  }

  async take({ resources, durationMs, settings, marginMs }: Wanted): Promise<Taken> {
    const names = namesOf(resources);
    const votes = new Votes(this.#client, names, this.#tell);
    try {
      const { held, loan } = await this.#acquire(names, waitMsOf(settings), durationMs, marginMs);
      return { hold: new Grant(held, loan, votes), attempts: votes.for() };
    } catch (error) {
      if (isWrongArgument(error)) throw error;
      throw votes.against(`${names.join(", ")}: not acquired`, againstFrom(error, names));
    }
  }

  /**
   * Acquires the lock, waiting indefinitely if `waitMs` is null. The session is lost if no node is
   * reachable for the lock's duration, which may be short. The wait then continues on a new
   * session.
   */
  async #acquire(
    names: readonly string[],
    waitMs: number | null,
    durationMs: number,
    marginMs: number,
  ): Promise<{ readonly held: Held; readonly loan: Loan }> {
    const endMs = performance.now() + (waitMs ?? 0);
    let leftMs = waitMs;
    for (;;) {
      const loan = this.#sessions.lend(durationMs, marginMs);
      try {
        const lock = loan.session.lock(names);
        return { held: await lock.acquire(leftMs === null ? {} : { waitMs: leftMs }), loan };
      } catch (error) {
        loan.end();
        if (!endedWithSession(error)) throw error;
        if (leftMs !== null) leftMs = Math.max(Math.ceil(endMs - performance.now()), 0);
      }
    }
  }

  async close(): Promise<void> {
    await this.#sessions.close();
    await this.#client.close();
  }
}

class Grant implements Hold {
  readonly #held: Held;
  readonly #loan: Loan;
  readonly #votes: Votes;
  readonly #loss = new Loss();
  /** The expiry as a `performance.now()` value, or Infinity if the lock is kept until released. */
  #lapsesAtMs = Number.POSITIVE_INFINITY;
  #lapse: NodeJS.Timeout | undefined;
  #givenBack = false;

  constructor(held: Held, loan: Loan, votes: Votes) {
    this.#held = held;
    this.#loan = loan;
    this.#votes = votes;
    const { signal } = held;
    if (signal.aborted) this.#lost(signal.reason);
    else signal.addEventListener("abort", () => this.#lost(signal.reason), { once: true });
  }

  get value(): string {
    return this.#held.key;
  }

  get token(): number {
    return this.#held.token;
  }

  get expiration(): number {
    if (this.#givenBack || this.#over() !== null) return 0;
    const leftMs = this.#lapsesAtMs - performance.now();
    return Date.now() + Math.min(leftMs, this.#held.remainingMs);
  }

  get signal(): RedlockAbortSignal {
    this.#over();
    return this.#loss.signal;
  }

  abort(reason: Error): void {
    this.#loss.abort(reason);
  }

  lapseAfter(durationMs: number): void {
    this.#lapseAt(performance.now() + durationMs);
  }

  async prolong(durationMs: number): Promise<Attempts> {
    const sinceMs = performance.now();
    const over = this.#givenBack ? gone(this.#votes.what) : this.#over();
    if (over !== null)
      throw new ExecutionError(
        `${this.#votes.what}: cannot extend a lock that is no longer held`,
        [],
        over,
      );
    try {
      await this.#held.confirm({ signal: this.#loss.signal });
    } catch (error) {
      throw this.#votes.against(`${this.#votes.what}: not extended`, asError(error));
    }
    // A lock that expired or was released during the check must not be revived.
    const since = this.#givenBack ? gone(this.#votes.what) : this.#over();
    if (since !== null) throw this.#votes.against(`${this.#votes.what}: not extended`, since);
    if (this.#lapsesAtMs !== Number.POSITIVE_INFINITY) this.#lapseAt(sinceMs + durationMs);
    return this.#votes.for();
  }

  async giveBack(): Promise<Attempts> {
    const over = this.#givenBack ? gone(this.#votes.what) : this.#over();
    this.#givenBack = true;
    clearTimeout(this.#lapse);
    const failure = (await this.#release()) ?? over;
    if (failure === null) return this.#votes.for();
    throw this.#votes.against(
      `${this.#votes.what}: the lock was lost or could not be released`,
      failure,
    );
  }

  /**
   * Releases the lock. Returns null on success. Returns an error if the release failed or the lock
   * was lost earlier.
   */
  async #release(): Promise<Error | null> {
    try {
      const { heldToTheEnd } = await this.#held.release();
      return heldToTheEnd ? null : (this.#loss.error ?? gone(this.#votes.what));
    } catch (error) {
      return asError(error);
    } finally {
      this.#loan.end();
    }
  }

  /** Checks the clocks, and returns why the lock is no longer held, or null if it is held. */
  #over(): ExecutionError | null {
    if (this.#loss.error === null && !this.#givenBack) {
      // Reading `remainingMs` fires the grant's signal if the lease is no longer guaranteed to be
      // valid.
      void this.#held.remainingMs;
      if (performance.now() >= this.#lapsesAtMs) this.#lapsed();
    }
    return this.#loss.error;
  }

  #lapseAt(atMs: number): void {
    clearTimeout(this.#lapse);
    if (this.#givenBack) return;
    this.#lapsesAtMs = atMs;
    this.#lapse = setTimeout(
      () => {
        // A timer may fire too early.
        if (performance.now() < atMs) this.#lapseAt(atMs);
        else this.#lapsed();
      },
      Math.ceil(atMs - performance.now()),
    );
    // The timer must not keep the process alive. If the process exits, the lease expires.
    this.#lapse.unref();
  }

  /** Expires the lock. This also frees the lease of a lock that was lost and never released. */
  #lapsed(): void {
    const message = `${this.#votes.what}: the lock expired because it was not extended`;
    this.#loss.declare(message, new LockLostError("expired", { message }));
    void this.#release();
  }

  #lost(reason: unknown): void {
    if (!this.#givenBack) this.#loss.declare(`${this.#votes.what}: lost`, reason);
  }
}

/**
 * Reports the results of attempts as redlock-style votes. The cluster casts one vote per attempt.
 */
class Votes {
  readonly what: string;
  readonly #cluster: unknown;
  readonly #tell: Tell;

  constructor(cluster: unknown, names: readonly string[], tell: Tell) {
    this.what = names.join(", ");
    this.#cluster = cluster;
    this.#tell = tell;
  }

  for(): Attempts {
    return [attemptAt(this.#cluster, null)];
  }

  against(message: string, why: Error): ExecutionError {
    this.#tell(why);
    const attempts = [attemptAt(this.#cluster, why)];
    return new ExecutionError(`${message}: ${why.message}`, attempts, why);
  }
}

function againstFrom(error: unknown, names: readonly string[]): Error {
  if (!(error instanceof WaitTimeoutError)) return asError(error);
  const message = `${names.join(", ")}: held by another client; ${error.message}`;
  return new ResourceLockedError(message, { cause: error });
}

function endedWithSession(error: unknown): boolean {
  if (error instanceof LockLostError) return true;
  return (
    error instanceof HoldfastError &&
    (error.code === "LEASE_ENDED" || error.code === "NO_SUCH_LEASE")
  );
}

/**
 * Returns whether `error` reports an invalid argument, which does not depend on the state of the
 * lock.
 */
function isWrongArgument(error: unknown): boolean {
  return error instanceof HoldfastError && error.code === "INVALID_PARAMETER";
}

function gone(what: string): ResourceLockedError {
  return new ResourceLockedError(`${what}: 0 of these resources were held by this lock`);
}
