/**
 * Scheduled runs. One client at a time can claim a run, and a finished run is never claimed again.
 */

import { LIMITS, parseDuration } from "holdfast-protocol";
import { checkFunction, checkOptions, checkText, invalid } from "../arguments.js";
import { pause } from "../base/pause.js";
import type { ClientContext } from "../context.js";
import { HoldfastError } from "../errors.js";
import type { Platform } from "../platform.js";
import { textWithin } from "../protocol/text.js";
import type { SessionImpl } from "../session/session.js";
import type { CallOptions } from "../types.js";
import { AcquireFlow } from "./acquire.js";
import { HeldClaim, isLossOf } from "./held.js";
import type { Claim, Schedule, ScheduleOptions } from "./lock-types.js";
import { tickAt, tickOfCall, zoneNamed } from "./ticks.js";

/**
 * The errors for which `claim` returns null. They mean that the run is already claimed, has
 * finished, or is too late to be claimed.
 */
const NOT_OURS = ["SLOT_TAKEN", "SLOT_CLOSED", "SLOT_LATE"];

const SCHEDULE_OPTIONS = new Set(["onAbandon", "lateMs", "retry", "every", "tz"]);
const SECOND_MS = 1000;
/** Slots below this value are assumed not to be timestamps. */
const EARLIEST_MS = Date.UTC(2000, 0);

type Slot = Date | number;
type Work<T> = (claim: Claim) => T | Promise<T>;

export class ScheduleImpl implements Schedule {
  readonly job: string;
  readonly #platform: Platform;
  readonly #flow: AcquireFlow<HeldClaim>;
  readonly #options: ScheduleOptions;
  /** The tick length and time zone, or null if the caller supplies the slots. */
  readonly #ticks: { readonly everyMs: number; readonly zone: string } | null;

  constructor(context: ClientContext, session: SessionImpl, job: string, options: ScheduleOptions) {
    checkText("job", job);
    checkOptions(options, SCHEDULE_OPTIONS);
    this.job = job;
    this.#platform = context.platform;
    this.#options = options;
    this.#ticks = ticksOf(options);
    this.#flow = new AcquireFlow(context, session, "slot.claim", HeldClaim);
  }

  run<T>(fn: Work<T>, options?: CallOptions): Promise<T | null>;
  run<T>(slot: Slot, fn: Work<T>, options?: CallOptions): Promise<T | null>;
  run<T>(
    first: Slot | Work<T>,
    second?: Work<T> | CallOptions,
    third?: CallOptions,
  ): Promise<T | null> {
    if (typeof first === "function")
      return this.#run(undefined, first, second as CallOptions | undefined);
    return this.#run(first, second as Work<T>, third);
  }

  async #run<T>(slot: Slot | undefined, fn: Work<T>, options?: CallOptions): Promise<T | null> {
    checkFunction(fn);
    const claim = await this.claim(slot, options);
    if (claim === null) return null;
    let result: T;
    try {
      result = await fn(claim);
    } catch (error) {
      await giveUp(claim, error, options?.signal);
      throw claim.errorOfWork(error);
    }
    if (claim.loss !== null) throw claim.loss;
    // `fn` may have recorded the outcome itself, with a note.
    if (!claim.isOver) await claim.done(undefined, whileClaimed(claim));
    return result;
  }

  async claim(slot?: Slot, options?: CallOptions): Promise<HeldClaim | null> {
    const nowMs = this.#platform.wallMs();
    const at = slot === undefined ? this.#currentTick(nowMs) : this.#slotOf(slot);
    // An aborted signal ends the pause early, and `acquire` then rejects with its reason.
    if (slot === undefined && at > nowMs) await pause(this.#platform, at - nowMs, options?.signal);
    const { onAbandon, lateMs, retry } = this.#options;
    const params = {
      job: this.job,
      slot: at,
      ...(onAbandon === undefined ? {} : { onAbandon }),
      ...(lateMs === undefined ? {} : { lateMs }),
      ...(retry === undefined ? {} : { retry }),
    };
    try {
      return await this.#flow.acquire(params, { ...options, waitMs: 0 });
    } catch (error) {
      if (error instanceof HoldfastError && NOT_OURS.includes(error.code)) return null;
      throw error;
    }
  }

  #currentTick(nowMs: number): number {
    if (this.#ticks === null)
      throw invalid("slot", "given unless schedule() has the option `every`");
    return tickOfCall(nowMs, this.#ticks.everyMs, this.#ticks.zone);
  }

  #slotOf(slot: Slot): number {
    const at = timeOf(slot);
    if (typeof at !== "number" || !Number.isSafeInteger(at) || at < 0)
      throw invalid("slot", "a Date or an integer timestamp in milliseconds");
    if (this.#ticks !== null) return tickAt(at, this.#ticks.everyMs, this.#ticks.zone);
    if (at >= EARLIEST_MS && at % SECOND_MS !== 0) this.#warnOfMoment(at);
    return at;
  }

  /**
   * Warns about a slot that looks like the current time. The slot identifies the run, so hosts
   * whose slots differ by even a millisecond would each run the job.
   */
  #warnOfMoment(at: number): void {
    this.#platform.warn?.(
      `schedule("${this.job}"): the slot ${new Date(at).toISOString()} is not a whole second, so each ` +
        "process will run the job separately; pass the scheduled time as the slot, or use " +
        'schedule(job, { every: "1d", tz: "Europe/Berlin" }).run(work)',
    );
  }
}

/** Parses the `every` and `tz` options. Throws `INVALID_PARAMETER` if they are invalid. */
function ticksOf({ every, tz }: ScheduleOptions) {
  if (every === undefined) {
    if (tz !== undefined) throw invalid("tz", "used together with `every`");
    return null;
  }
  const everyMs = typeof every === "string" ? parseDuration(every) : every;
  if (everyMs === null || !Number.isSafeInteger(everyMs) || everyMs < SECOND_MS)
    throw invalid("every", 'at least 1 s, given as a duration such as "5m" or in milliseconds');
  if (tz === undefined) return { everyMs, zone: "UTC" };
  const zone = typeof tz === "string" ? zoneNamed(tz) : null;
  if (zone === null) throw invalid("tz", 'a time zone such as "Europe/Berlin"');
  return { everyMs, zone };
}

/**
 * Settles a claim whose work threw an error. If the work was aborted or the claim was lost, the run
 * is abandoned instead of failed, and `onAbandon` applies. Never throws, because the caller
 * rethrows the original error.
 */
async function giveUp(
  claim: HeldClaim,
  error: unknown,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (claim.isOver) return;
  if (signal?.aborted === true || isLossOf(error, claim)) {
    await claim[Symbol.asyncDispose]();
    return;
  }
  const why = error instanceof Error ? error.message : String(error);
  const note = textWithin(why, LIMITS.remarkBytes);
  await claim.fail(note, whileClaimed(claim)).catch(() => claim.abandon());
}

/**
 * Returns options that retry a call for as long as the claim is held. The retries matter because
 * another client runs the job again if the outcome is not recorded.
 */
const whileClaimed = ({ signal }: HeldClaim): CallOptions => ({
  signal,
  timeoutMs: Number.POSITIVE_INFINITY,
});

/** Avoids `instanceof`, because a Date may come from another realm. */
function timeOf(slot: unknown): unknown {
  if (typeof slot !== "object" || slot === null || !("getTime" in slot)) return slot;
  return typeof slot.getTime === "function" ? slot.getTime() : slot;
}
