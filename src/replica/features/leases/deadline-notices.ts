/**
 * Selects the deadlines that the leader reports with a renewal. A renewal promises the holder
 * another TTL, so it must name every grant and claim that the cluster is going to end sooner.
 */
import {
  type HoldDeadline,
  imposedDeadlines,
  mayHaveDeadlines,
  nearTimeLimits,
  type ReadonlyState,
} from "../../../state/index.js";
import type { DeadlineNotice, LeaseReply } from "./methods.js";

/** The fixed size that a notice adds to a reply, apart from its strings. */
const NOTICE_BYTES = 48;
/**
 * A holder learns of a time limit with its grant, and later notices only correct its estimate. A
 * reply of this size therefore omits further notices about time limits.
 */
const OPTIONAL_BYTES = 128 * 1024;
/** No lease is reported as renewed if its notices would make the reply larger than this. */
const MAX_BYTES = 3 * 1024 * 1024;

/** The notices without which a lease must not be reported as renewed. */
interface RequiredNotices {
  readonly notices: readonly DeadlineNotice[];
  readonly bytes: number;
  /** False once the lease is known to have no time limit that is near. */
  mayHaveOptional: boolean;
}

/** Builds the renewals of one reply. The work is limited by the size of the reply. */
export class DeadlineNotices {
  readonly #state: ReadonlyState;
  readonly #clusterMs: number;
  /** A request may name a lease many times, but each lease is examined only once. */
  #known: Map<string, RequiredNotices> | null = null;
  #bytes = 0;

  /** `clusterMs` must have been read after the keep-alives arrived. */
  constructor(state: ReadonlyState, clusterMs: number) {
    this.#state = state;
    this.#clusterMs = clusterMs;
  }

  /** Returns the reply for a lease that has just been renewed, or null if there is no room. */
  renewal(lease: string, ttlMs: number): LeaseReply | null {
    if (!mayHaveDeadlines(this.#state, lease)) return ttlMs;
    this.#known ??= new Map();
    const required = this.#known.get(lease) ?? this.#requiredOf(lease);
    this.#known.set(lease, required);
    if (this.#bytes + required.bytes > MAX_BYTES) return null;
    this.#bytes += required.bytes;
    const deadlines = [...required.notices];
    if (required.mayHaveOptional && this.#bytes <= OPTIONAL_BYTES) {
      // The holder's estimate is early by the margin, and the next keep-alive may be a TTL away.
      for (const deadline of nearTimeLimits(this.#state, lease, this.#clusterMs + 2 * ttlMs)) {
        const notice = this.#noticeOf(deadline);
        deadlines.push(notice);
        this.#bytes += sizeOf(notice);
        if (this.#bytes > OPTIONAL_BYTES) break;
      }
      required.mayHaveOptional = deadlines.length > required.notices.length;
    }
    return deadlines.length === 0 ? ttlMs : { ttlMs, deadlines };
  }

  /** Stops early if the notices do not fit, because the lease is then not reported as renewed. */
  #requiredOf(lease: string): RequiredNotices {
    const notices: DeadlineNotice[] = [];
    let bytes = 0;
    for (const deadline of imposedDeadlines(this.#state, lease)) {
      const notice = this.#noticeOf(deadline);
      notices.push(notice);
      bytes += sizeOf(notice);
      if (this.#bytes + bytes > MAX_BYTES) break;
    }
    return { notices, bytes, mayHaveOptional: true };
  }

  #noticeOf({ hold, reason, endsMs, by, why }: HoldDeadline): DeadlineNotice {
    return { hold, reason, inMs: Math.max(0, endsMs - this.#clusterMs), by, why };
  }
}

/** Returns the size of a notice in a reply. */
export const sizeOf = ({ hold, by, why }: DeadlineNotice): number =>
  NOTICE_BYTES + (typeof hold === "string" ? hold.length : 0) + by.length + why.length;
