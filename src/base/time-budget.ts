/**
 * Limits the time that one kind of work takes in an event-loop iteration, because a node sends no
 * heartbeat and reads no keep-alive until the iteration ends. Each kind of work has its own queue.
 */
import type { Clock } from "./ports.js";
import type { Ring } from "./ring.js";

/**
 * The length of a slice for each kind of work. A step that has begun always runs to its end, so the
 * sum must stay well below the minimum election timeout.
 */
export const SHARES_MS = {
  /** Requests. One slice is for new input, and a second slice is for queued input. */
  input: 5,
  /**
   * Keep-alives beyond the share of `input`. The share must outweigh the other work that
   * connections cause, or else the keep-alives of a large fleet fall behind while it reconnects.
   * On a slow node, `FairInput` therefore extends it.
   */
  keepAlives: 50,
  /** TLS and WebSocket handshakes. */
  handshakes: 10,
  /** Parsing and delayed encoding, with two slices like `input`. */
  sockets: 10,
  /** Applying committed entries. */
  entries: 5,
  /** Replaces `entries` on a node that keeps falling behind. */
  catchUp: 20,
  /**
   * One large command. An ordinary entry rarely takes as long, and therefore rarely needs slices.
   */
  command: 20,
  /** The clients' input that was held back during a large command. */
  heldInput: 10,
  /** Answering keep-alives. A slow round of heartbeats can confirm a million renewals together. */
  renewals: 10,
  quickReads: 10,
  longReads: 10,
  /** One read of a diagnosis. It counts toward `longReads`. */
  survey: 3,
  /** One read that describes many jobs. It takes this long only if it loads many time zones. */
  jobStatus: 40,
  /** Computing when each job next needs a command. */
  jobDeadlines: 10,
  /** Making runs due. The time suffices for 5,000 jobs with ordinary schedules. */
  dueRuns: 30,
  /** Waking claims. Queues and jobs each have one slice for new work, and one for deadlines. */
  waitingClaims: 10,
  /** Planning partition sets. */
  partitionPlans: 5,
  /** New results and events, with one slice before the log's pass and one slice after it. */
  responses: 8,
  /** The results and events that exceeded the share of `responses`. */
  backlogs: 8,
  /** Sending rendered metrics. */
  scrapes: 5,
} as const;

export type ShareName = keyof typeof SHARES_MS;

type BudgetClock = Pick<Clock, "monotonicMs" | "endsSlice">;

export class TimeBudget {
  readonly #clock: BudgetClock;
  readonly #shareMs: number;
  readonly #wake: (() => void) | undefined;
  #state: "unused" | "used" | "spent" = "unused";
  #tookMs = 0;
  /** When the current measurement began, or null if time is not being counted. */
  #sinceMs: number | null = null;

  /** `wake` is called when a step is refused. It must make the owner call `renew` and continue. */
  constructor(clock: BudgetClock, share: ShareName, wake?: () => void) {
    this.#clock = clock;
    this.#shareMs = SHARES_MS[share];
    this.#wake = wake;
  }

  /** Begins a new slice. Its first step is always allowed, so the work always makes progress. */
  renew(): void {
    this.#state = "unused";
    this.#tookMs = 0;
    this.#sinceMs = null;
  }

  /** Whether the slice is over. It then stays over until `renew`. */
  get isSpent(): boolean {
    if (this.#state !== "used") return this.#state === "spent";
    const runningMs = this.#sinceMs === null ? 0 : this.#clock.monotonicMs() - this.#sinceMs;
    const isSpent = this.#tookMs + runningMs >= this.#shareMs || this.#clock.endsSlice?.() === true;
    if (isSpent) this.#state = "spent";
    return isSpent;
  }

  /** Returns whether a step may begin, and starts counting time if so. */
  take(): boolean {
    if (this.isSpent) {
      this.#wake?.();
      return false;
    }
    this.start();
    return true;
  }

  /** Passes items to `step` until the queue is empty or the slice is over. */
  drain<Item>(queue: Ring<Item>, step: (item: Item) => void): void {
    while (queue.length > 0 && this.take()) step(queue.shift() as Item);
    this.stop();
  }

  /** Counts the time until `stop` or `renew`. Returns false if time is already being counted. */
  start(): boolean {
    if (this.#sinceMs !== null) return false;
    this.#sinceMs = this.#clock.monotonicMs();
    if (this.#state === "unused") this.#state = "used";
    return true;
  }

  stop(): void {
    if (this.#sinceMs !== null) this.charge(this.#clock.monotonicMs() - this.#sinceMs);
    this.#sinceMs = null;
  }

  /** Lengthens the current slice, unless it is over. */
  extend(ms: number): void {
    this.#tookMs -= ms;
  }

  /** Counts time that the owner has measured or estimated. */
  charge(ms: number): void {
    this.#tookMs += ms;
    if (this.#state === "unused") this.#state = "used";
  }
}
