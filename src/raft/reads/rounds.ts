/**
 * The leader's read rounds (thesis section 6.4). A request joins the next round that begins. The
 * request is answered when a quorum has replied to the heartbeat of that round or of a later round.
 * Requests that arrive while a round is open wait for the next round, which may overlap it.
 *
 * Each regular heartbeat carries the newest round. A lost message therefore delays requests only
 * until the next heartbeat.
 */
import type { LogIndex, NodeId } from "../../base/ids.js";

/** The limit on a leader's unanswered rounds, and on a follower's unanswered batches. */
export const MAX_OPEN = 32;

export type ReadRequestKind = "read" | "confirmation" | "forwarded";

export interface ReadRequest {
  readonly kind: ReadRequestKind;
  /** The caller's context, or the follower's batch number if the request was forwarded. */
  readonly context: number;
  /** The node that sent the request, which is this node unless the request was forwarded. */
  readonly from: NodeId;
}

export interface Round {
  readonly number: number;
  /**
   * The commit index when the round began. It covers everything that was committed when the
   * requests arrived.
   */
  readonly index: LogIndex;
  readonly requests: readonly ReadRequest[];
}

export class ReadRounds {
  /** The number of the most recent round, or 0 if no round has begun in this term. */
  newest = 0;
  /**
   * The reads that are waiting for a round. Unlike confirmations, reads must also wait until the
   * leader has committed an entry in its own term.
   */
  private reads: ReadRequest[] = [];
  private confirmations: ReadRequest[] = [];
  /** The rounds that have begun and are not answered yet, in ascending order. */
  private open: Round[] = [];

  add(request: ReadRequest): void {
    if (request.kind === "confirmation") this.confirmations.push(request);
    else if (request.kind === "read" || !this.waits(request)) this.reads.push(request);
  }

  /**
   * True if the same request is already waiting. Duplicates occur because a follower resends its
   * batch until the batch is answered.
   */
  private waits({ context, from }: ReadRequest): boolean {
    return this.reads.some(one => one.from === from && one.context === context);
  }

  /** Removes and returns the reads that are waiting for a round. */
  takeReads(): readonly ReadRequest[] {
    const { reads } = this;
    this.reads = [];
    return reads;
  }

  get hasOpen(): boolean {
    return this.open.length > 0;
  }

  /** True if there is room for another round, and a waiting request could join it. */
  mayBegin(readsAllowed: boolean): boolean {
    if (this.open.length >= MAX_OPEN) return false;
    return this.confirmations.length > 0 || (readsAllowed && this.reads.length > 0);
  }

  /**
   * Begins a round with all eligible requests. The round's heartbeats must be sent after this call.
   */
  begin(readsAllowed: boolean, commit: LogIndex): void {
    let requests = this.confirmations;
    this.confirmations = [];
    if (readsAllowed && this.reads.length > 0) {
      requests = requests.concat(this.reads);
      this.reads = [];
    }
    this.newest += 1;
    this.open.push({ number: this.newest, index: commit, requests });
  }

  /** Removes and returns the rounds up to `reached`, which a quorum has answered. */
  settle(reached: number): readonly Round[] {
    let count = 0;
    while (count < this.open.length && (this.open[count]?.number ?? 0) <= reached) count += 1;
    return count === 0 ? NO_ROUNDS : this.open.splice(0, count);
  }

  /**
   * Removes and returns all unanswered requests when this node stops being the leader. Requests of
   * the same kind keep their order.
   */
  abandon(): readonly ReadRequest[] {
    const lost: ReadRequest[] = [];
    for (const round of this.open) lost.push(...round.requests);
    lost.push(...this.confirmations, ...this.reads);
    this.open = [];
    this.confirmations = [];
    this.reads = [];
    this.newest = 0;
    return lost;
  }
}

const NO_ROUNDS: readonly Round[] = [];
