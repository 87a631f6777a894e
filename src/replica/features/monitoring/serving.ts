/**
 * Tells clients whether this node is serving, and how patient they must be. A client cannot tell a
 * dead node from a busy one, so it leaves that judgement to the node.
 *
 * Heartbeats do not show progress, because they have their own connection. While clients probe, the
 * node therefore sends read barriers, which complete only if it applies what the cluster commits.
 * Nothing here reads the state, so probes are answered during a large command too.
 */
import type { ReplicatedLog } from "../../../log/port/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { ReplicaLimits } from "../../kernel/limits.js";

const MAX_PACE_MS = 10_000;
/** A barrier may take this many units (see `#unitMs`) before the node counts as stalled. */
const STALLED_UNITS = 6;
const BARRIER_EVERY_UNITS = 2;

export interface ServingParts {
  readonly log: Pick<ReplicatedLog, "barrier" | "leadership">;
  readonly time: Pick<NodeTime, "nowMs">;
  readonly limits: Pick<ReplicaLimits, "minPaceMs" | "pacePerConnectionMs" | "electionTimeoutMs">;
  readonly gate: { readonly isClosed: boolean; readonly isReloading?: boolean };
  readonly proposals: { readonly blockedMs: number };
  readonly life: { readonly phase: string };
}

/** `sinceMs` is when the first barrier after the last confirmed barrier was sent. */
type Barrier =
  /** No barrier is pending, and nothing counts against the node. */
  | { readonly is: "settled"; readonly finishedAtMs: number }
  | { readonly is: "pending"; readonly sinceMs: number }
  /** A barrier is pending, but its time counts only from the next probe. */
  | { readonly is: "excused" }
  | { readonly is: "failed"; readonly sinceMs: number; readonly finishedAtMs: number };

export class Serving {
  /** The number of open client connections. */
  connections = 0;
  readonly #parts: ServingParts;
  #leaderlessSinceMs: number | null = null;
  #barrier: Barrier = { is: "settled", finishedAtMs: Number.NEGATIVE_INFINITY };

  constructor(parts: ServingParts) {
    this.#parts = parts;
  }

  /**
   * The pace grows with this node's connections. That bounds the rate of probes, and these are the
   * clients that would all dial the other nodes if this node failed.
   */
  get paceMs(): number {
    const { minPaceMs, pacePerConnectionMs } = this.#parts.limits;
    return Math.max(minPaceMs, Math.min(this.connections * pacePerConnectionMs, MAX_PACE_MS));
  }

  /** A false alarm costs each client a handshake, so a large fleet gets fewer of them. */
  get #unitMs(): number {
    return Math.max(this.paceMs, this.#parts.limits.electionTimeoutMs);
  }

  get isServing(): boolean {
    const { time, log, gate, proposals, life } = this.#parts;
    if (life.phase !== "running" || gate.isReloading === true) return false;
    const nowMs = time.nowMs();
    if (log.leadership().leader === null) {
      this.#leaderlessSinceMs ??= nowMs;
      // The election timeout has passed already, and the election takes only a few round trips.
      return nowMs - this.#leaderlessSinceMs < this.#unitMs / 2;
    }
    const stalledMs = STALLED_UNITS * this.#unitMs;
    const isOld = this.#barrier.is === "failed" && nowMs - this.#barrier.finishedAtMs > stalledMs;
    // A large command holds up all nodes alike, and an old failure says nothing about the present.
    if (gate.isClosed || isOld) this.#excuse();
    const isStalled = "sinceMs" in this.#barrier && nowMs - this.#barrier.sinceMs >= stalledMs;
    return proposals.blockedMs === 0 && !isStalled;
  }

  /** Like `isServing`, but also tests the node's progress for later calls. */
  probe(): boolean {
    const { isServing } = this;
    const { time, log, life } = this.#parts;
    const nowMs = time.nowMs();
    const last = this.#barrier;
    if (last.is === "excused") this.#barrier = { is: "pending", sinceMs: nowMs };
    if (last.is === "excused" || last.is === "pending") return isServing;
    const isDue = nowMs - last.finishedAtMs >= BARRIER_EVERY_UNITS * this.#unitMs;
    if (!isDue || life.phase !== "running") return isServing;
    this.#barrier = { is: "pending", sinceMs: last.is === "failed" ? last.sinceMs : nowMs };
    log.barrier(confirmed => this.#finished(confirmed));
    return isServing;
  }

  #finished(isConfirmed: boolean): void {
    const finishedAtMs = this.#parts.time.nowMs();
    this.#barrier =
      isConfirmed || this.#barrier.is !== "pending"
        ? { is: "settled", finishedAtMs }
        : { is: "failed", sinceMs: this.#barrier.sinceMs, finishedAtMs };
  }

  /** Forgets the time for which barriers have been unconfirmed. */
  #excuse(): void {
    const last = this.#barrier;
    if (last.is === "pending") this.#barrier = { is: "excused" };
    if (last.is === "failed") this.#barrier = { is: "settled", finishedAtMs: last.finishedAtMs };
  }

  leadershipChanged(): void {
    const { time, log } = this.#parts;
    this.#excuse();
    if (log.leadership().leader === null) this.#leaderlessSinceMs ??= time.nowMs();
    else this.#leaderlessSinceMs = null;
  }
}
