/**
 * Tracks the client's state: connecting, ready, no quorum, or closed. While the node has no quorum,
 * the client polls the node's status, and looks for another node if the quorum does not return.
 */

import { notify } from "../base/callbacks.js";
import type { Cancel, Platform } from "../platform.js";
import { Call, HEALTH_CHECK } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import type { ClientState } from "../types.js";
import type { Link } from "./link.js";

const CHECK_EVERY_MS = 250;
/**
 * How long the client stays connected to a node that has no quorum. This time is longer than an
 * election takes.
 */
const LEAVE_AFTER_MS = 1500;
/**
 * The minimum time that the client stays connected to a node without a quorum. A client with a
 * short lease leaves such a node early, but never before this time has passed.
 */
const MIN_STAY_MS = 400;

export class Service {
  readonly #platform: Platform;
  readonly #listeners = new Set<(state: ClientState) => void>();
  #state: ClientState = "connecting";
  #timer: Cancel | null = null;
  #withoutSinceMs = 0;
  #link: Link | null = null;
  #requests: Requests | null = null;
  #shortestTtlMs: () => number = () => Number.POSITIVE_INFINITY;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** `shortestTtlMs` returns the shortest TTL of the current leases, or Infinity without leases. */
  attach(link: Link, requests: Requests, shortestTtlMs: () => number): void {
    this.#link = link;
    this.#requests = requests;
    this.#shortestTtlMs = shortestTtlMs;
  }

  get state(): ClientState {
    return this.#state;
  }

  onState(listener: (state: ClientState) => void): () => void {
    const own = (state: ClientState): void => notify(listener, state);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }

  connected(leader: string | undefined): void {
    this.#withoutSinceMs = this.#platform.monotonicMs();
    this.#become(leader === undefined ? "no-quorum" : "ready");
  }

  disconnected(): void {
    this.#become("connecting");
  }

  onService(isServing: boolean): void {
    if (isServing) {
      if (this.#state === "no-quorum") this.#become("ready");
    } else if (this.#state === "ready") {
      this.#withoutSinceMs = this.#platform.monotonicMs();
      this.#become("no-quorum");
    }
  }

  close(): void {
    this.#become("closed");
    this.#listeners.clear();
  }

  #become(state: ClientState): void {
    if (this.#state === state || this.#state === "closed") return;
    this.#state = state;
    this.#timer?.();
    this.#timer = null;
    if (state === "no-quorum") this.#checkLater();
    for (const listener of [...this.#listeners]) listener(state);
  }

  get #leaveAfterMs(): number {
    const usualMs = this.#link?.patience.stretch(LEAVE_AFTER_MS) ?? LEAVE_AFTER_MS;
    return Math.min(usualMs, Math.max(MIN_STAY_MS, this.#shortestTtlMs() / 3));
  }

  #checkLater(): void {
    const delayMs = this.#link?.patience.pace(CHECK_EVERY_MS) ?? CHECK_EVERY_MS;
    this.#timer = this.#platform.after(delayMs, () => {
      this.#timer = null;
      this.#checkStatus();
    });
  }

  #checkStatus(): void {
    if (this.#state !== "no-quorum" || this.#requests === null) return;
    const leaveAfterMs = this.#leaveAfterMs;
    if (this.#platform.monotonicMs() - this.#withoutSinceMs >= leaveAfterMs) {
      this.#link?.doubt("the node has no quorum");
      if (this.#link?.isInDoubt !== true) return;
    }
    const call = new Call(
      "cluster.status",
      {},
      ok => {
        if (ok.state !== "ready") return;
        this.onService(true);
        this.#requests?.nodeServes();
      },
      HEALTH_CHECK,
    );
    const again = (): void => {
      if (this.#state === "no-quorum" && this.#timer === null) this.#checkLater();
    };
    this.#requests.run(call, leaveAfterMs, undefined).then(again, again);
  }
}
