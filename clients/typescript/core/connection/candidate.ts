/**
 * A connection that may replace a suspect connection. A welcome message does not prove that the
 * candidate is better, because its node may be just as slow or have no quorum. A candidate
 * therefore sends only keep-alives, until one of them gets a response.
 */
import type { Cancel, Platform, Wire } from "../platform.js";
import { decodeFrame, encodeFrame, FrameError } from "../protocol/codec.js";
import { MessageError } from "../protocol/parse.js";
import type { ConnectionAttempt } from "./connection-attempt.js";
import type { Renewal } from "./renewal.js";

/**
 * The time after which a candidate without proof is overdue. Its endpoint may be a load balancer,
 * which the search dials again only beside overdue attempts.
 */
const PROOF_WITHIN_MS = 4000;

export interface CandidateOwner {
  /** Creates a keep-alive, or returns null if no lease is valid any more. */
  renewal(): Renewal | null;
  /** Returns the pause before a keep-alive that failed temporarily is retried. */
  retryMs(): number;
  /** Called when the candidate is ready to replace the suspect connection. */
  onProven(): void;
}

export class Candidate {
  readonly #platform: Platform;
  readonly #attempt: ConnectionAttempt;
  readonly #owner: CandidateOwner;
  #wire: Wire | null = null;
  /** The keep-alive in flight. */
  #renewal: Renewal | null = null;
  #timer: Cancel | null = null;
  #proofTimer: Cancel | null = null;
  #isStopped = false;

  /** `attempt` has received its welcome message. */
  constructor(platform: Platform, attempt: ConnectionAttempt, owner: CandidateOwner) {
    this.#platform = platform;
    this.#attempt = attempt;
    this.#owner = owner;
  }

  start(): void {
    this.#wire = this.#attempt.listen({
      onFrame: frame => this.#receive(frame),
      onClose: reason => this.#attempt.fail(reason),
    });
    this.#proofTimer = this.#platform.after(PROOF_WITHIN_MS, () =>
      this.#attempt.markOverdue(PROOF_WITHIN_MS),
    );
    this.#proceed(this.#attempt.renewal);
  }

  /** Stops sending keep-alives, but does not close the connection. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.();
    this.#proofTimer?.();
  }

  /** Ignores events, because the client rechecks its leases and grants after it has switched. */
  #receive(frame: Uint8Array): void {
    try {
      const messages = decodeFrame(frame);
      this.#renewal?.receive(messages);
      if (this.#renewal !== null) this.#proceed(this.#renewal);
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof MessageError)) throw error;
      this.#attempt.fail(`invalid frame: ${error.message}`);
    }
  }

  /** Takes the next step, depending on the state of the latest keep-alive. */
  #proceed(renewal: Renewal | null): void {
    // If the response reported that a lease has ended, a callback of that lease may have stopped
    // the search.
    if (this.#isStopped) return;
    this.#renewal = renewal?.state === "pending" ? renewal : null;
    if (renewal?.state === "retry")
      this.#timer = this.#platform.after(this.#owner.retryMs(), () => this.#retry());
    // A permanent error, such as an expired token, is handled once the connection is in use.
    else if (this.#renewal === null) this.#owner.onProven();
  }

  #retry(): void {
    const renewal = this.#owner.renewal();
    if (renewal !== null) this.#wire?.send(encodeFrame([renewal.request]));
    this.#proceed(renewal);
  }
}
