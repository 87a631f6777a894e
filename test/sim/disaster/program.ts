/** A program that runs through all disasters in one process, without a restart. */
import type { ErrorCode } from "holdfast-protocol";
import { type Client, type Held, HoldfastError } from "../../../clients/typescript/core/index.js";
import { ClientProcess } from "../client-process.js";
import { MAX_TTL_MS, MIN_TTL_MS } from "./plan.js";
import { MACHINES, type Site } from "./site.js";

/** The errors that a program must expect from an outage or from the loss of its lease. */
const EXPECTED: readonly ErrorCode[] = [
  "UNAVAILABLE",
  "NO_QUORUM",
  "OVERLOADED",
  "OUTCOME_UNKNOWN",
  "LEASE_ENDED",
  "NO_SUCH_LEASE",
  "NOT_HELD",
];

export class Program extends ClientProcess {
  readonly site: Site;
  readonly ttlMs: number;
  #client: Client | null = null;
  /** The true time at which the program last completed a piece of work. */
  progressedMs = Number.NEGATIVE_INFINITY;
  isDone = false;

  constructor(site: Site, name: string) {
    super(site, name, 1);
    this.site = site;
    this.ttlMs = MIN_TTL_MS + this.random.below(MAX_TTL_MS - MIN_TTL_MS + 1);
  }

  get client(): Client {
    this.#client ??= this.connect(MACHINES, { owner: this.name, ttlMs: this.ttlMs });
    return this.#client;
  }

  progressed(what: string): void {
    this.progressedMs = this.site.nowMs;
    this.site.count(what);
  }

  /** Runs `step` with short pauses until the run is over. */
  async repeat(step: () => Promise<void>, also: readonly ErrorCode[] = []): Promise<void> {
    while (!this.site.isOver) {
      await step().catch(error => this.tolerate(error, also));
      await this.sleep(50 + this.random.below(500));
    }
  }

  /**
   * Sleeps, but returns as soon as `signal` fires. A paused process runs all of its overdue timers
   * before any promise, so the client would report a function that is still sleeping as stuck.
   */
  sleepUnless(signal: Held["signal"], ms: number): Promise<void> {
    return new Promise(resolve => {
      const wake = (): void => {
        cancel();
        signal.removeEventListener("abort", wake);
        resolve();
      };
      const cancel = this.process.after(ms, wake);
      signal.addEventListener("abort", wake);
    });
  }

  async untilOver(): Promise<void> {
    while (!this.site.isOver) await this.sleep(200);
  }

  /** Any error that is not expected ends the run. */
  tolerate(error: unknown, also: readonly ErrorCode[] = []): void {
    if (error instanceof HoldfastError) this.tolerateCode(error.code, error.message, also);
    else this.site.failure ??= error;
  }

  tolerateCode(code: ErrorCode, message: string, also: readonly ErrorCode[] = []): void {
    this.site.note(`${this.name} ${code}: ${message}`);
    this.site.count(code);
    if (!EXPECTED.includes(code) && !also.includes(code))
      this.site.fail(`${this.name} fails with ${code} (${message})`, "liveness");
  }

  /**
   * Works for up to `maxMs`, or until `mayContinue` returns false. Long work also continues
   * through a disaster, so that old holders are still there when the quiet time ends.
   */
  async workFor(
    maxMs: number,
    mayContinue: () => boolean,
    options: { readonly isLong?: boolean; readonly signal?: Held["signal"] } = {},
  ): Promise<void> {
    const { site } = this;
    const { isLong = this.random.below(2) === 0, signal = new AbortController().signal } = options;
    const untilMs = site.nowMs + this.random.below(maxMs);
    const lingers = (): boolean => isLong && site.isInDisaster;
    while (mayContinue() && (site.nowMs < untilMs || lingers())) await this.sleepUnless(signal, 50);
  }
}
