/** Sends the probes of one connection, and reports the verdicts of policy.ts. */
import { DeadlineTimer } from "../base/deadline-timer.js";
import type { Platform, Wire } from "../platform.js";
import { encodeFrame } from "../protocol/codec.js";
import { isFields } from "../protocol/parse.js";
import type { LinkOwner } from "./link-types.js";
import type { Doubt, Policy } from "./policy.js";

export interface ProberOptions {
  readonly platform: Platform;
  readonly policy: Policy;
  readonly wire: Wire;
  readonly client: Pick<LinkOwner, "isBusy" | "bytesAhead" | "leaseLeftMs" | "nextRequestId">;
  /** Called repeatedly while the connection is in doubt, and once when the doubt is over. */
  onVerdict(doubt: Doubt | null, isNew: boolean): void;
  onDead(): void;
}

export class Prober {
  doubt: Doubt | null = null;
  readonly #options: ProberOptions;
  readonly #timer: DeadlineTimer;
  /** The ID of the unanswered probe, or 0. */
  #id = 0;
  #partialBytes = 0;
  #isStopped = false;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.platform, nowMs => {
      this.#woke(nowMs);
      return Number.POSITIVE_INFINITY;
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
  }

  /** Called when a frame has arrived, before its messages are handled. */
  received(messages: readonly unknown[]): void {
    if (this.#id === 0) return;
    const { platform, policy, client } = this.#options;
    const nowMs = platform.monotonicMs();
    policy.heard(nowMs);
    const response = messages.find(one => isFields(one) && one.id === this.#id);
    if (isFields(response)) {
      const { paceMs, serving } = isFields(response.ok) ? response.ok : response;
      this.#id = 0;
      policy.paced(paceMs);
      policy.answered(nowMs, serving !== false);
      if (client.leaseLeftMs() === Number.POSITIVE_INFINITY) policy.renewed();
      if (!client.isBusy()) policy.rested();
    }
    this.review(nowMs);
  }

  /** Reports the verdict, and sets the timer. Call this method after each change to the policy. */
  review(nowMs: number): void {
    if (this.#isStopped) return;
    const { policy, onVerdict } = this.#options;
    if (this.doubt === "silent") this.#notePartialFrame(nowMs);
    const before = this.doubt;
    this.doubt = policy.doubt(nowMs);
    this.#timer.add(policy.nextMs(nowMs), nowMs);
    if (before !== null || this.doubt !== null) onVerdict(this.doubt, this.doubt !== before);
  }

  #woke(nowMs: number): void {
    const { policy, client, wire, onDead } = this.#options;
    this.#notePartialFrame(nowMs);
    policy.woke(nowMs);
    if (nowMs >= policy.deadAtMs) {
      onDead();
      return;
    }
    if (nowMs >= policy.probeAtMs) {
      const id = client.nextRequestId();
      this.#id = id;
      policy.probed(nowMs, client.bytesAhead());
      wire.send(encodeFrame([{ probe: id }]));
    }
    this.review(nowMs);
  }

  /** The response to a probe may be queued behind a large frame that is still arriving. */
  #notePartialFrame(nowMs: number): void {
    const { partialBytes = 0 } = this.#options.wire;
    if (partialBytes > 0 && partialBytes !== this.#partialBytes) this.#options.policy.heard(nowMs);
    this.#partialBytes = partialBytes;
  }
}
