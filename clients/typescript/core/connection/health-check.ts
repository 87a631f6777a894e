/**
 * Detects a dead connection. While only streams and waiting requests are in flight, no response is
 * due, so the client would not notice a dead connection. The client therefore sends a small request
 * periodically, and replaces the connection if that request gets no response.
 */

import type { Cancel, Platform } from "../platform.js";
import { Call, HEALTH_CHECK } from "../request/call.js";
import type { Requests } from "../request/requests.js";
import type { Link } from "./link.js";

const QUIET_MS = 10_000;

export class HealthCheck {
  readonly #platform: Platform;
  readonly #link: Link;
  readonly #requests: Requests;
  #cancel: Cancel | null = null;

  constructor(platform: Platform, link: Link, requests: Requests) {
    this.#platform = platform;
    this.#link = link;
    this.#requests = requests;
  }

  connected(): void {
    this.stop();
    this.#cancel = this.#platform.after(QUIET_MS, () => this.#check());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #check(): void {
    this.connected();
    const quietMs = this.#platform.monotonicMs() - this.#link.heardAtMs;
    if (quietMs < QUIET_MS || !this.#requests.isBusy) return;
    const call = new Call("cluster.status", {}, () => undefined, HEALTH_CHECK);
    this.#requests.run(call, QUIET_MS, undefined).catch(() => {});
  }
}
