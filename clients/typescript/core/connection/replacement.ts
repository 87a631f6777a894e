/**
 * Searches for a replacement for a slow or unresponsive connection. The old connection stays in use
 * during the search. A welcome message does not prove that a candidate connection is better,
 * because its node may be just as slow or have no quorum. Each candidate therefore sends only a
 * keep-alive, and the first candidate to get a response replaces the old connection.
 */
import type { Cancel, Platform, Wire } from "../platform.js";
import { decodeFrame, encodeFrame, FrameError } from "../protocol/codec.js";
import { MessageError } from "../protocol/parse.js";
import type { AttemptOwner, ConnectionAttempt, Welcome } from "./connection-attempt.js";
import type { Renewal } from "./renewal.js";

export interface ReplacementOwner {
  /**
   * Creates a connection attempt for the endpoint with this index, but does not start the attempt.
   */
  attempt(at: number, owner: AttemptOwner): ConnectionAttempt;
  /** Creates a keep-alive for testing a candidate, or returns null if no lease is valid any more. */
  renewal(): Renewal | null;
  onFailed(attempt: ConnectionAttempt, reason: string): void;
  /**
   * Called when the search succeeds. The owner takes over the connection of `attempt`, which has no
   * request in flight.
   */
  onFound(attempt: ConnectionAttempt, welcome: Welcome): void;
}

export interface ReplacementPlan {
  /** The indexes of the endpoints, in the order in which they are dialled. */
  readonly endpoints: readonly number[];
  /** The next endpoint is dialled after this time, or as soon as a candidate fails. */
  nextAfterMs(): number;
}

/** The pause before a keep-alive that failed temporarily is retried. */
const RETRY_MS = 100;
/**
 * If a candidate gets no response to its keep-alive within this time, its endpoint is dialled
 * again.
 */
const MAX_SILENCE_MS = 4000;
const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 2000;

export class Replacement {
  readonly #platform: Platform;
  readonly #plan: ReplacementPlan;
  readonly #owner: ReplacementOwner;
  readonly #candidates: Candidate[] = [];
  #timer: Cancel | null = null;

  constructor(platform: Platform, plan: ReplacementPlan, owner: ReplacementOwner) {
    this.#platform = platform;
    this.#plan = plan;
    this.#owner = owner;
  }

  start(): void {
    this.#dialNext();
  }

  /** Closes all candidate connections. No further events are delivered. */
  stop(): void {
    this.#timer?.();
    for (const candidate of this.#candidates) candidate.stop();
  }

  #dialNext(): void {
    const { endpoints, nextAfterMs } = this.#plan;
    const at = endpoints[this.#candidates.length];
    if (at === undefined) return;
    this.#timer?.();
    this.#timer = this.#platform.after(nextAfterMs(), () => this.#dialNext());
    const candidate = new Candidate(this.#platform, at, {
      ...this.#owner,
      onFailed: (attempt, reason) => {
        this.#owner.onFailed(attempt, reason);
        this.#dialNext();
      },
    });
    this.#candidates.push(candidate);
    candidate.dial();
  }
}

/** Keeps trying one endpoint until the node responds to a keep-alive or the search is stopped. */
class Candidate {
  readonly #platform: Platform;
  readonly #at: number;
  readonly #owner: ReplacementOwner;
  #attempt: ConnectionAttempt | null = null;
  #wire: Wire | null = null;
  /** The keep-alive in flight. */
  #renewal: Renewal | null = null;
  #timer: Cancel | null = null;
  #pauseMs = FIRST_PAUSE_MS;
  #isStopped = false;

  constructor(platform: Platform, at: number, owner: ReplacementOwner) {
    this.#platform = platform;
    this.#at = at;
    this.#owner = owner;
  }

  dial(): void {
    this.#attempt = this.#owner.attempt(this.#at, {
      onOpen: () => {},
      onWelcome: (attempt, welcome) => this.#welcomed(attempt, welcome),
      onFailed: (attempt, reason) => this.#failed(attempt, reason),
    });
    this.#attempt.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.();
    this.#attempt?.drop();
  }

  #after(delayMs: number, callback: () => void): void {
    this.#timer?.();
    this.#timer = this.#platform.after(delayMs, callback);
  }

  #welcomed(attempt: ConnectionAttempt, welcome: Welcome): void {
    this.#wire = attempt.listen({
      onFrame: frame => {
        try {
          // Events are ignored, because the client renews its leases and rechecks its grants after
          // it has switched to a candidate.
          const messages = decodeFrame(frame);
          this.#renewal?.receive(messages);
          if (this.#renewal !== null && this.#renewal.state !== "pending")
            this.#proceed(attempt, welcome, this.#renewal);
        } catch (error) {
          if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
          this.#failed(attempt, `invalid frame: ${error.message}`);
        }
      },
      onClose: reason => this.#failed(attempt, reason),
    });
    this.#proceed(attempt, welcome, attempt.renewal);
  }

  /** Takes the next step, depending on the state of the candidate's latest keep-alive. */
  #proceed(attempt: ConnectionAttempt, welcome: Welcome, renewal: Renewal | null): void {
    // If the response reported that a lease has ended, a callback of that lease may have stopped
    // the search.
    if (this.#isStopped) return;
    this.#renewal = renewal?.state === "pending" ? renewal : null;
    if (renewal?.state === "pending")
      this.#after(MAX_SILENCE_MS, () => this.#failed(attempt, "a keep-alive got no response"));
    else if (renewal?.state === "retry") this.#after(RETRY_MS, () => this.#retry(attempt, welcome));
    // A permanent error, such as an expired token, is handled once the connection is in use.
    else this.#found(attempt, welcome);
  }

  #retry(attempt: ConnectionAttempt, welcome: Welcome): void {
    const renewal = this.#owner.renewal();
    if (renewal !== null) this.#wire?.send(encodeFrame([renewal.request]));
    this.#proceed(attempt, welcome, renewal);
  }

  #found(attempt: ConnectionAttempt, welcome: Welcome): void {
    this.#timer?.();
    if (!attempt.coversAllLeases) {
      // A lease was granted on the old connection in the meantime, and the candidate's hello did
      // not list that lease. A node sends events only for listed leases, so the client would not
      // learn on this connection that a lock on the new lease was lost.
      attempt.drop();
      this.dial();
      return;
    }
    this.#attempt = null;
    this.#owner.onFound(attempt, welcome);
  }

  #failed(attempt: ConnectionAttempt, reason: string): void {
    if (this.#isStopped) return;
    attempt.drop();
    const pauseMs = this.#pauseMs;
    this.#pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS);
    this.#after(pauseMs / 2 + this.#platform.below(pauseMs / 2), () => this.dial());
    this.#owner.onFailed(attempt, reason);
  }
}
