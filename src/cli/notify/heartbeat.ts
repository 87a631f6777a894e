/** Calls a dead man's switch, which alerts the operator when the calls stop. */
import type { Announce } from "../held/messages.js";
import type { Receiver } from "./channel.js";
import type { Clock } from "./delivery.js";

const HEARTBEAT_EVERY_MS = 60_000;
const TIMEOUT_MS = 20_000;

export class Heartbeat {
  readonly #receiver: Receiver;
  readonly #clock: Clock;
  readonly #announce: Announce;
  #nextMs = Number.NEGATIVE_INFINITY;
  #call = new AbortController();
  #isStopped = false;
  #lastReason: string | undefined;

  constructor(receiver: Receiver, clock: Clock, announce: Announce) {
    this.#receiver = receiver;
    this.#clock = clock;
    this.#announce = announce;
  }

  /** Starts a call if one is due. There is no timer, so a notifier that hangs makes no calls. */
  beat(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + HEARTBEAT_EVERY_MS;
    const call = new AbortController();
    this.#call = call;
    const cancel = this.#clock.after(TIMEOUT_MS, () => call.abort());
    void this.#receiver("", call.signal).then(failure => {
      cancel();
      if (failure !== null && failure.reason !== this.#lastReason && !this.#isStopped)
        this.#announce("warning", `the heartbeat was not delivered: ${failure.reason}`);
      this.#lastReason = failure?.reason;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#call.abort();
  }
}
