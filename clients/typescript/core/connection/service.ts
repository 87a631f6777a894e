/**
 * Tracks the client's state: connecting, ready, no quorum, or closed. While the node has no quorum,
 * the client polls the node's status, so that held-back requests are sent when the quorum returns.
 */

import { notify } from "../base/callbacks.js";
import type { Cancel, Platform } from "../platform.js";
import { Call, HEALTH_CHECK } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import type { ClientState } from "../types.js";
import type { Link, Welcome } from "./link.js";
import { LONGEST_WAIT_MS } from "./policy.js";

const CHECK_EVERY_MS = 250;

export class Service {
  readonly #platform: Platform;
  readonly #listeners = new Set<(state: ClientState) => void>();
  #state: ClientState = "connecting";
  #timer: Cancel | null = null;
  #link: Link | null = null;
  #requests: Requests | null = null;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  attach(link: Link, requests: Requests): void {
    this.#link = link;
    this.#requests = requests;
  }

  get state(): ClientState {
    return this.#state;
  }

  onState(listener: (state: ClientState) => void): () => void {
    const own = (state: ClientState): void => notify(listener, state);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }

  connected({ leader, serving }: Welcome): void {
    this.setState(leader === undefined || !serving ? "no-quorum" : "ready");
  }

  disconnected(): void {
    this.setState("connecting");
  }

  /** Called when a response shows whether the node can serve requests. */
  onService(isServing: boolean): void {
    if (this.#link?.isOpen === true) this.setState(isServing ? "ready" : "no-quorum");
  }

  close(): void {
    this.setState("closed");
    this.#listeners.clear();
  }

  setState(state: ClientState): void {
    if (this.#state === state || this.#state === "closed") return;
    this.#state = state;
    this.#timer?.();
    this.#timer = null;
    if (state === "no-quorum") this.#checkLater();
    for (const listener of [...this.#listeners]) listener(state);
  }

  #checkLater(): void {
    const delayMs = Math.ceil(this.#link?.policy.stretch(CHECK_EVERY_MS) ?? CHECK_EVERY_MS);
    this.#timer = this.#platform.after(delayMs, () => {
      this.#timer = null;
      this.#checkStatus();
    });
  }

  #checkStatus(): void {
    if (this.#state !== "no-quorum" || this.#requests === null) return;
    const call = new Call(
      "cluster.status",
      {},
      ok => {
        if (ok.state !== "ready") return;
        if (this.#link?.isInDoubt === false) this.onService(true);
        this.#requests?.onNodeReady();
      },
      HEALTH_CHECK,
    );
    const again = (): void => {
      if (this.#state === "no-quorum" && this.#timer === null) this.#checkLater();
    };
    this.#requests.run(call, LONGEST_WAIT_MS, undefined).then(again, again);
  }
}
