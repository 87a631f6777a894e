/**
 * Selects the deadlines that the leader reports with a renewal. A renewal promises the holder
 * another TTL, so it must name every grant and claim that the cluster is going to end sooner.
 */
import {
  deadlinesOfLease,
  type HoldDeadline,
  mayHaveDeadlines,
  type ReadonlyState,
} from "../../state/index.js";
import type { DeadlineNotice, LeaseReply } from "./methods.js";

/** The fixed size that a notice adds to a reply, apart from its strings. */
const NOTICE_BYTES = 48;
/**
 * A holder learns of a time limit with its grant, and later notices only correct its estimate. A
 * reply of this size therefore omits further notices about time limits.
 */
const OPTIONAL_BYTES = 512 * 1024;
/** No lease is reported as renewed if its notices would make the reply larger than this. */
const MAX_BYTES = 3 * 1024 * 1024;

/** Builds the renewals of one reply. */
export class DeadlineNotices {
  readonly #state: ReadonlyState;
  readonly #clusterMs: number;
  /** A request may name a lease many times, but each lease is examined only once. */
  #known: Map<string, readonly DeadlineNotice[]> | null = null;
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
    const all = this.#known.get(lease) ?? this.#noticesOf(lease, ttlMs);
    this.#known.set(lease, all);
    if (all.length === 0) return ttlMs;
    const deadlines: DeadlineNotice[] = [];
    let bytes = this.#bytes;
    for (const notice of all) {
      if (notice.reason === "overdue" && bytes > OPTIONAL_BYTES) break;
      bytes += sizeOf(notice);
      if (bytes > MAX_BYTES) return null;
      deadlines.push(notice);
    }
    this.#bytes = bytes;
    return deadlines.length === 0 ? ttlMs : { ttlMs, deadlines };
  }

  /** Returns the notices of a lease, with the optional notices last. */
  #noticesOf(lease: string, ttlMs: number): DeadlineNotice[] {
    const required: DeadlineNotice[] = [];
    const optional: DeadlineNotice[] = [];
    for (const deadline of deadlinesOfLease(this.#state, lease)) {
      const { hold, reason, endsMs, by, why } = deadline;
      const inMs = Math.max(0, endsMs - this.#clusterMs);
      if (reason !== "overdue") required.push({ hold, reason, inMs, by, why });
      else if (isNear(deadline, inMs, ttlMs)) optional.push({ hold, reason, inMs, by, why });
    }
    return required.concat(optional);
  }
}

/**
 * Whether the holder's own estimate of a time limit may run out soon. The estimate is early by a
 * few percent of the limit and by the margin, and the next keep-alive may be a TTL away.
 */
const isNear = ({ sinceMs, endsMs }: HoldDeadline, inMs: number, ttlMs: number): boolean =>
  inMs <= 2 * ttlMs + (endsMs - sinceMs) / 10;

const sizeOf = ({ hold, by, why }: DeadlineNotice): number =>
  NOTICE_BYTES + (typeof hold === "string" ? hold.length : 0) + by.length + why.length;
