/** One attempt at a run: its abort signal, its time limit, and the recording of its outcome. */
import { LIMITS } from "holdfast-protocol";
import { afterAny } from "../base/pause.js";
import type { ClientContext } from "../context.js";
import { HoldfastError, type LockLostError } from "../errors.js";
import { HeldClaim, isLossOf } from "../lock/held.js";
import { textWithin } from "../protocol/text.js";
import type { Fields } from "../request/call.js";
import type { Lease } from "../session/lease.js";
import type { JobRun } from "./job-types.js";

const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };

export class HeldRun extends HeldClaim implements JobRun {
  readonly job: string;
  readonly scheduledAt: Date;
  readonly attempt: number;
  /** Called if the claim is lost. */
  onLost: () => void = () => {};
  /** The limit comes with the claim, so that every worker follows the latest definition. */
  readonly #maxRunMs: number;
  readonly #abort = new AbortController();
  #stoppedBy: "maxRun" | "drain" | "loss" | null = null;
  #cancelLimit: () => void = () => {};

  constructor(context: ClientContext, lease: Lease, granted: Fields, actor: string) {
    super(context, lease, granted, actor);
    this.job = this.name.slice(0, this.name.lastIndexOf("/"));
    this.scheduledAt = new Date(Number(granted.slot));
    this.attempt = Number(granted.attempt);
    this.#maxRunMs = Number(granted.maxRunMs ?? Number.POSITIVE_INFINITY);
  }

  override get signal(): AbortSignal {
    // Reading `remainingMs` checks the clocks, which detects a loss that no timer has reported yet.
    void this.remainingMs;
    return this.#abort.signal;
  }

  override toJSON(): Readonly<Record<string, unknown>> {
    const { job, scheduledAt, attempt, token } = this;
    return { job, scheduledAt, attempt, token };
  }

  override lose(error: LockLostError): void {
    if (this.isOver) return;
    super.lose(error);
    this.onLost();
    this.#stop("loss", error);
  }

  /** Asks the work to stop because the worker is stopping. The run stays claimed until it does. */
  interrupt(): void {
    this.#stop("drain", errorNamed("AbortError", `the worker of job ${this.job} is stopping`));
  }

  #stop(by: "maxRun" | "drain" | "loss", reason: Error): void {
    this.#stoppedBy ??= by;
    this.#cancelLimit();
    this.#abort.abort(reason);
  }

  /** Calls `fn` and records the outcome. Passes failures to `report`, and never rejects. */
  async perform(fn: (run: JobRun) => unknown, report: (error: unknown) => void): Promise<void> {
    this.#cancelLimit = afterAny(this.context.platform, this.#maxRunMs, () => {
      const message = `the run exceeded its time limit (maxRun) of ${this.#maxRunMs / 1000} s`;
      this.#stop("maxRun", errorNamed("TimeoutError", message));
    });
    let failure: { readonly error: unknown } | null = null;
    try {
      await fn(this);
    } catch (error) {
      failure = { error };
    }
    this.#cancelLimit();
    // The work may have recorded the outcome itself, with a note.
    if (this.remainingMs === 0 && !this.isLost) {
      if (failure !== null) report(failure.error);
      return;
    }
    // Work that was told to stop may return early, so a normal return does not mean success.
    // The signal is read only then, because Node takes long to create one.
    if (this.#stoppedBy !== null) failure = { error: this.#abort.signal.reason };
    if (failure !== null && this.#stoppedBy !== "drain") report(failure.error);
    const isInterrupted = this.isLost || this.#stoppedBy === "drain";
    if (isInterrupted || (failure !== null && isLossOf(failure.error, this))) {
      this.abandon();
      return;
    }
    // The request continues even if the claim is lost during an outage. The cluster may have kept
    // the lease, and the recorded outcome then prevents a second attempt.
    await new Promise<void>(resolve => {
      this.onLost = resolve;
      this.#record(failure).catch(report).then(resolve);
    });
  }

  async #record(failure: { readonly error: unknown } | null): Promise<void> {
    for (;;) {
      try {
        if (failure === null) return await this.done(undefined, NO_TIMEOUT);
        return await this.fail(noteOf(failure.error), NO_TIMEOUT);
      } catch (error) {
        const isUnknown = error instanceof HoldfastError && error.outcome === "unknown";
        if (isUnknown && !this.isLost) continue;
        this.abandon();
        throw error;
      }
    }
  }
}

/** Returns the note of a run that failed with `error`. */
export function noteOf(error: unknown): string {
  try {
    return textWithin(String(error instanceof Error ? error.message : error), LIMITS.remarkBytes);
  } catch {
    return "the work threw a value that cannot be converted to text";
  }
}

/** Creates an abort reason with one of the names that `AbortSignal` itself uses. */
const errorNamed = (name: "AbortError" | "TimeoutError", message: string): Error =>
  Object.assign(new Error(message), { name });
