/**
 * Searches for a replacement for a slow or unresponsive connection. The old connection stays in use
 * during the search. A welcome message does not prove that a candidate connection is better,
 * because its node may be just as slow or have no quorum. Each candidate therefore sends only a
 * keep-alive, and the first candidate to get a response replaces the old connection.
 */
import { isTransient } from "holdfast-protocol";
import { errorFrom } from "../errors.js";
import type { Cancel, Platform, Wire } from "../platform.js";
import { decodeFrame, encodeFrame, FrameError } from "../protocol/codec.js";
import { fieldsOf, MessageError } from "../protocol/parse.js";
import type { Fields } from "../request/call.js";
import type { AttemptOwner, ConnectionAttempt, Welcome } from "./connection-attempt.js";

/** A keep-alive request that tests a candidate connection. */
export interface Probe {
  readonly params: Fields;
  /** Handles the response to the keep-alive, which extends the leases. */
  onAnswer(ok: Fields): void;
}

export interface ReplacementOwner {
  /**
   * Creates a connection attempt for the endpoint with this index, but does not start the attempt.
   */
  attempt(at: number, owner: AttemptOwner): ConnectionAttempt;
  /**
   * Returns a keep-alive request for testing a candidate, or null if no lease is valid any more.
   */
  probe(): Probe | null;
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
  readonly nextAfterMs: number;
  /** A request id that the client uses for nothing else. */
  readonly requestId: number;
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
    const { endpoints, nextAfterMs, requestId } = this.#plan;
    const at = endpoints[this.#candidates.length];
    if (at === undefined) return;
    this.#timer?.();
    this.#timer = this.#platform.after(nextAfterMs, () => this.#dialNext());
    const candidate = new Candidate(this.#platform, at, requestId, {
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
  readonly #requestId: number;
  readonly #owner: ReplacementOwner;
  #attempt: ConnectionAttempt | null = null;
  #wire: Wire | null = null;
  /** The keep-alive in flight. */
  #probe: Probe | null = null;
  #timer: Cancel | null = null;
  #pauseMs = FIRST_PAUSE_MS;
  #isStopped = false;

  constructor(platform: Platform, at: number, requestId: number, owner: ReplacementOwner) {
    this.#platform = platform;
    this.#at = at;
    this.#requestId = requestId;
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
          this.#receive(attempt, welcome, decodeFrame(frame));
        } catch (error) {
          if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
          this.#failed(attempt, `invalid frame: ${error.message}`);
        }
      },
      onClose: reason => this.#failed(attempt, reason),
    });
    this.#sendProbe(attempt, welcome);
  }

  #sendProbe(attempt: ConnectionAttempt, welcome: Welcome): void {
    this.#probe = this.#owner.probe();
    if (this.#probe === null) {
      this.#found(attempt, welcome);
      return;
    }
    this.#after(MAX_SILENCE_MS, () => this.#failed(attempt, "a keep-alive got no response"));
    const { params } = this.#probe;
    this.#wire?.send(encodeFrame([{ id: this.#requestId, op: "lease.keepalive", params }]));
  }

  /**
   * Handles the messages on a candidate connection. Events are ignored, because the client rechecks
   * its grants after every reconnect.
   */
  #receive(attempt: ConnectionAttempt, welcome: Welcome, messages: readonly unknown[]): void {
    const response = messages
      .map(message => fieldsOf(message, "a message"))
      .find(({ id }) => id === this.#requestId);
    const probe = this.#probe;
    if (response === undefined || probe === null) return;
    this.#probe = null;
    if (response.ok !== undefined) {
      probe.onAnswer(fieldsOf(response.ok, "an answer"));
    } else if (isTransient(errorFrom(fieldsOf(response.error, "an error")).code)) {
      this.#after(RETRY_MS, () => this.#sendProbe(attempt, welcome));
      return;
    }
    // A permanent error, such as an expired token, is handled once the connection is in use.
    this.#found(attempt, welcome);
  }

  #found(attempt: ConnectionAttempt, welcome: Welcome): void {
    // If the response reported that a lease has ended, a callback of that lease may have stopped
    // the search.
    if (this.#isStopped) return;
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
