/**
 * Reports the problems that only this host knows of, such as a crontab that cannot be loaded. The
 * progress stays in memory, so the reports need neither the cluster nor the election.
 */
import { maskSecrets } from "holdfast-protocol";
import type { Announce } from "../held/messages.js";
import type { Channel } from "./channel.js";
import { type Clock, Delivery, FINISH_MS } from "./delivery.js";
import { type Details, within } from "./events.js";
import { composeMessage, type Found, hashOf, newProgress, observe, retell } from "./progress.js";

const STEP_MS = 5_000;
const MAX_CAUSE_BYTES = 1_000;

export type HostCode = "crontab-not-loaded" | "crontab-empty" | "job-rejected";

export interface HostProblemOptions {
  readonly channel: Channel;
  readonly clock: Clock;
  readonly announce: Announce;
  readonly owner: string;
  readonly remindMs: number;
}

/** An error can quote a part of the crontab. */
export const shownCause = (cause: string): string => within(maskSecrets(cause), MAX_CAUSE_BYTES);

export class HostProblems {
  readonly #options: HostProblemOptions;
  readonly #delivery: Delivery;
  readonly #progress = newProgress();
  readonly #open = new Map<HostCode, Found>();
  #cancelStep = (): void => {};
  #isStopped = false;

  constructor(options: HostProblemOptions) {
    this.#options = options;
    this.#delivery = new Delivery(options.channel, options.clock, options.announce);
  }

  get isFailing(): boolean {
    return this.#delivery.isFailing;
  }

  /** Begins or updates a problem, or ends it if `given` is null. A new cause is reported again. */
  set(code: HostCode, given: Details | null): void {
    if (given === null) this.#open.delete(code);
    else {
      const details = { ...given, cause: shownCause(given.cause ?? "") };
      const name = this.#options.owner;
      const found: Found = { code, kind: "host", name, severity: "warning", details };
      if (this.#open.get(code)?.details.cause !== details.cause) retell(this.#progress, found);
      this.#open.set(code, found);
    }
    // A reload ends a problem before it is known whether the problem returns.
    this.#stepAfter(given === null ? STEP_MS : 0);
  }

  #stepAfter(delayMs: number): void {
    this.#cancelStep();
    if (!this.#isStopped) this.#cancelStep = this.#options.clock.after(delayMs, () => this.#step());
  }

  #step(): void {
    const { clock, owner, remindMs } = this.#options;
    const progress = this.#progress;
    const rules = { token: hashOf(owner), settleMs: 0, remindMs };
    const seen = {
      wallMs: clock.wallMs(),
      monotonicMs: clock.monotonicMs(),
      findings: [...this.#open.values()],
      jobs: new Map(),
      isCutOff: false,
    };
    observe(progress, seen, rules);
    if (this.#delivery.isReady) {
      composeMessage(progress, seen, rules);
      if (progress.sending.length > 0)
        this.#delivery.start(progress.sending, new Map(), isDelivered => {
          if (isDelivered) progress.sending = [];
        });
    }
    if (Object.keys(progress.problems).length + progress.sending.length > 0)
      this.#stepAfter(STEP_MS);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelStep();
    return this.#delivery.finish(FINISH_MS);
  }
}
