/** The grant of a job's run, which its holder finishes with an outcome. */
import { CALL_OPTIONS, checkOptions } from "../arguments.js";
import type { LockLostError } from "../errors.js";
import { HeldGrant, noop } from "../lock/held.js";
import { Call } from "../request/call.js";
import { type Failure, returnedAfter } from "../session/work-ending.js";
import type { CallOptions } from "../types.js";
import type { Claim } from "./job-types.js";

export class HeldClaim extends HeldGrant implements Claim {
  #isRecording = false;
  #isFailing = false;

  /** Set while a call of `fail` has not succeeded. The function's return is then no success. */
  get unrecorded(): Failure | null {
    return this.#isFailing ? returnedAfter("fail()") : null;
  }

  /**
   * Returns the options for recording the outcome of a function that has ended. They retry the call
   * for as long as the claim is held, because another client would otherwise run the job again.
   */
  startRecording(): CallOptions {
    this.#isRecording = true;
    return { signal: this.lossSignal, timeoutMs: Number.POSITIVE_INFINITY };
  }

  /** `close()` must not abort the recording of an outcome. */
  override interrupt(reason: LockLostError): void {
    if (!this.#isRecording) super.interrupt(reason);
  }

  done(note?: string, options?: CallOptions): Promise<void> {
    return this.#finish("done", note, options);
  }

  fail(note?: string, options?: CallOptions): Promise<void> {
    this.#isFailing = true;
    return this.#finish("failed", note, options);
  }

  /**
   * Finishes the run as unused. A plain release would count as an abandoned run, so the claim is
   * released only if that call fails.
   */
  override releaseUnused(): void {
    this.#finish("unused", undefined, undefined).catch(() => this.abandon());
  }

  async #finish(
    outcome: "done" | "failed" | "unused",
    note: string | undefined,
    options: CallOptions | undefined,
  ): Promise<void> {
    checkOptions(options, CALL_OPTIONS);
    const params = { key: this.key, outcome, ...(note === undefined ? {} : { note }) };
    const call = new Call("slot.finish", params, noop);
    call.lease = this.leaseId;
    await this.context.run(call, options);
    this.#isFailing = false;
    this.markReleased();
  }
}
