/** One grant of a partition's lock: the calls of the worker's function, and the hand-over. */
import { checkText } from "../arguments.js";
import { afterAny, sleep } from "../base/sleep.js";
import { FunctionFailed, HandOverAsked, type LockLostError, StuckError } from "../errors.js";
import { HeldGrant, isLossOf } from "../lock/held.js";
import type { Cancel } from "../platform.js";
import type { RunningFunction } from "../session/running-functions.js";
import type { Failure } from "../session/work-ending.js";
import { FailureSeries } from "./failure-series.js";
import { PartitionCall } from "./partition-call.js";
import type { Partition } from "./partition-types.js";

const FIRST_BACKOFF_MS = 1000;
/** A call of the function that lasts this long also resets the backoff. */
const LONGEST_BACKOFF_MS = 30_000;

export class HeldPartition extends HeldGrant implements Partition {
  readonly index: number = Number(this.name.slice(this.name.lastIndexOf("/") + 1));
  count = 0;
  readonly #stop = new AbortController();
  readonly #failures = new FailureSeries(this.context.platform, text => super.annotate(text));
  #running: RunningFunction | null = null;
  #cancelGrace: Cancel | null = null;

  override get signal(): AbortSignal {
    // Reading `remainingMs` checks the clocks, which detects a loss that no timer has reported yet.
    void this.remainingMs;
    return this.#stop.signal;
  }

  override annotate(progress: string): void {
    checkText("progress", progress);
    this.#failures.noted(progress);
  }

  override lose(error: LockLostError): void {
    if (this.isFinished) return;
    this.#cancelGrace?.();
    this.#failures.stop();
    super.lose(error);
    this.scope(() => this.#stop.abort(error));
  }

  /** The worker logs the loss of its lease once, instead of once for each partition. */
  protected override get logsLossOfLease(): boolean {
    return false;
  }

  /** Tells the function to stop, and reports it as stuck if it is still running after `graceMs`. */
  handOver(reason: HandOverAsked["reason"], graceMs: number): void {
    if (this.signal.aborted) return;
    const running = this.#running;
    if (running?.isRunning === true) {
      const withinMs = Math.max(graceMs, running.stopMs);
      const when =
        `${withinMs / 1000} s after its hand-over began, and no other client can take over until ` +
        "it returns; pass its signal to the calls that it makes, or raise graceMs";
      this.#cancelGrace = afterAny(this.context.platform, withinMs, () =>
        running.reportStuck(when),
      );
    }
    this.scope(() => this.#stop.abort(new HandOverAsked(this.name, reason, graceMs)));
  }

  /** `close()` is a hand-over too, but it enforces its own time limit. */
  override interrupt(): void {
    this.#cancelGrace?.();
    this.#failures.stop();
    const order = new HandOverAsked(this.name, "leaving", this.#running?.stopMs ?? 0);
    this.scope(() => this.#stop.abort(order));
  }

  /** Calls `fn` repeatedly until it is told to stop or has released the lock. Never rejects. */
  async keepRunning(
    fn: (partition: Partition) => unknown,
    onError: (error: unknown, partition: Partition) => void,
    onStuck: (error: StuckError, partition: Partition) => void,
  ): Promise<void> {
    const { platform } = this.context;
    let backoffMs = FIRST_BACKOFF_MS;
    let kept: PartitionCall | null = null;
    while (!this.signal.aborted && !this.isFinished && !this.isClosing) {
      const sinceMs = platform.monotonicMs();
      const call: PartitionCall = kept ?? new PartitionCall(this);
      this.#running = this.registerFunction(message => onStuck(new StuckError(message), call));
      this.#failures.callBegan();
      let thrown: Failure | null = null;
      try {
        await fn(call);
      } catch (error) {
        thrown = { error };
      }
      if (thrown === null || this.#repeatsOrderToStop(thrown.error)) this.#failures.callReturned();
      else {
        this.#failures.callFailed(thrown.error);
        onError(thrown.error, call);
      }
      // A function may subscribe to something and return, so only a failure stops its tasks.
      kept = thrown === null ? call : null;
      if (thrown !== null) call.end(new FunctionFailed(this.description, thrown.error));
      this.#running.end();
      this.#cancelGrace?.();
      if (platform.monotonicMs() - sinceMs >= LONGEST_BACKOFF_MS) backoffMs = FIRST_BACKOFF_MS;
      await sleep(platform, backoffMs, this.signal);
      backoffMs = Math.min(2 * backoffMs, LONGEST_BACKOFF_MS);
    }
  }

  #repeatsOrderToStop(error: unknown): boolean {
    const { aborted, reason } = this.signal;
    const isAbort = error === reason || (error instanceof Error && error.name === "AbortError");
    return aborted && (isAbort || isLossOf(error, this));
  }
}
