/** Sends one message at a time, and decides when the next attempt may start. */
import { formatDuration } from "holdfast-protocol";
import type { Announce } from "../held/messages.js";
import type { Channel, Failure } from "./channel.js";
import type { Event } from "./events.js";
import type { Message } from "./message.js";
import type { Pause } from "./progress.js";

export interface Clock {
  wallMs(): number;
  monotonicMs(): number;
  /** Returns a function that cancels the timer. */
  after(delayMs: number, callback: () => void): () => void;
}

export const MESSAGE_EVERY_MS = 60_000;
const FIRST_RETRY_MS = 5_000;
const MAX_RETRY_MS = 300_000;
const MAX_RETRY_AFTER_MS = 3_600_000;
/** The time limit grows, or a receiver that is always slow would get the same message forever. */
export const FIRST_TIMEOUT_MS = 30_000;
const MAX_TIMEOUT_MS = 240_000;
/** How long a shutdown waits for a delivery, and then for the write that records the delivery. */
export const FINISH_MS = 3_000;
/** After this many failures, which take five minutes, a possible rejection counts as a rejection. */
const REJECTED_AFTER = 6;
/** Chat services limit a webhook to about one request per second. */
const SUBSTITUTE_AFTER_MS = 1_500;

export class Delivery {
  /** The current pause by the wall clock, for other notifiers. */
  pause: Pause = { fromMs: 0, forMs: 0 };
  readonly #channel: Channel;
  readonly #retries: boolean;
  readonly #clock: Clock;
  readonly #announce: Announce;
  #attempt: { readonly done: Promise<void>; readonly controller: AbortController } | null = null;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #failures = 0;

  constructor(channel: Channel, clock: Clock, announce: Announce, { retries = true } = {}) {
    this.#channel = channel;
    this.#retries = retries;
    this.#clock = clock;
    this.#announce = announce;
  }

  get isReady(): boolean {
    return this.#attempt === null && this.#clock.monotonicMs() >= this.#notBeforeMs;
  }

  /** Whether the last attempt has failed. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  /** Call this when no message is waiting, because another notifier may have delivered it. */
  forgetFailures(): void {
    this.#failures = 0;
  }

  /** Observes another notifier's pause. A wrong clock cannot make the pause longer than it is. */
  respect({ fromMs, forMs }: Pause): void {
    const leftMs = Math.min(forMs, fromMs + forMs - this.#clock.wallMs());
    if (leftMs > 0 && this.#clock.monotonicMs() + leftMs > this.#notBeforeMs)
      this.#pauseFor(leftMs);
  }

  #pauseFor(forMs: number): void {
    this.pause = { fromMs: this.#clock.wallMs(), forMs };
    this.#notBeforeMs = this.#clock.monotonicMs() + forMs;
  }

  /** Starts an attempt. `onEnd` learns whether the receiver has accepted the message. */
  start(
    events: readonly Event[],
    outputs: ReadonlyMap<string, string>,
    onEnd: (isDelivered: boolean) => void,
  ): void {
    const [message, ...substitutes] = this.#channel.messagesOf(
      events,
      outputs,
      this.#clock.wallMs(),
    );
    const controller = new AbortController();
    const timeoutMs = Math.min(MAX_TIMEOUT_MS, FIRST_TIMEOUT_MS * 2 ** this.#failures);
    const cancel = this.#clock.after(timeoutMs, () => controller.abort());
    this.#pauseFor(MESSAGE_EVERY_MS);
    const done = this.#send(message, substitutes, controller.signal).then(failure => {
      cancel();
      this.#attempt = null;
      if (failure === null) this.#delivered(message);
      else this.#failed(message, failure);
      onEnd(failure === null);
    });
    this.#attempt = { done, controller };
  }

  /** Every attempt begins with the full message, so a repaired receiver misses no details. */
  async #send(
    message: Message,
    [next, ...others]: readonly Message[],
    signal: AbortSignal,
  ): Promise<Failure | null> {
    const failure = await this.#channel.send(message, signal);
    if (failure?.rejection === undefined || next === undefined) return failure;
    if (failure.rejection === "possible" && this.#failures < REJECTED_AFTER) return failure;
    const text = `a message was rejected: ${failure.reason}; sending a shorter message`;
    this.#announce("warning", text, { id: message.id });
    await new Promise<void>(resolve => this.#clock.after(SUBSTITUTE_AFTER_MS, resolve));
    return signal.aborted ? failure : this.#send(next, others, signal);
  }

  #delivered({ id, events }: Message): void {
    this.#failures = 0;
    this.#pauseFor(MESSAGE_EVERY_MS);
    const count = events.length === 1 ? "1 event" : `${events.length} events`;
    this.#announce("sent", `sent a message with ${count}`, { id });
  }

  #failed({ id }: Message, { reason, isUncertain, retryAfterMs = 0 }: Failure): void {
    const forMs = Math.max(
      Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#failures++),
      Math.min(MAX_RETRY_AFTER_MS, retryAfterMs),
      isUncertain === true ? MESSAGE_EVERY_MS : 0,
    );
    this.#pauseFor(forMs);
    const retry = this.#retries ? `; retrying in ${formatDuration(forMs)}` : "";
    this.#announce("not-sent", `a message was not delivered: ${reason}${retry}`, { id });
  }

  /** Lets the attempt in progress continue for at most `withinMs`. */
  async finish(withinMs: number): Promise<void> {
    if (this.#attempt === null) return;
    const { done, controller } = this.#attempt;
    const cancel = this.#clock.after(withinMs, () => controller.abort());
    await done;
    cancel();
  }
}
