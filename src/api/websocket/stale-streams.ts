/**
 * Disconnects a client whose streams have gone stale, if the client cannot notice that itself.
 * Clients up to release 0.5.0 send no probes, and would watch a cut-off node forever. Each
 * connection has its own timer, so the clients do not all reconnect at once.
 */
import type { Cancel } from "../../base/ports.js";
import type { SessionContext } from "./session-context.js";

const CHECK_EVERY_MS = 5_000;

export class StaleStreams {
  readonly #context: SessionContext;
  readonly #disconnect: () => void;
  #cancel: Cancel | null = null;
  #isStopped = false;

  constructor(context: SessionContext, disconnect: () => void) {
    this.#context = context;
    this.#disconnect = disconnect;
  }

  streamStarted(): void {
    if (this.#cancel === null && !this.#isStopped) this.#checkLater(true);
  }

  /** Called when the client sends a probe, and when the connection closes. */
  stop(): void {
    if (!this.#isStopped) this.#cancel?.();
    this.#isStopped = true;
  }

  #checkLater(wasServing: boolean): void {
    const { clock, coordinator } = this.#context;
    this.#cancel = clock.after(CHECK_EVERY_MS, () => {
      const isServing = coordinator.serving.probe();
      if (isServing || wasServing) this.#checkLater(isServing);
      else this.#disconnect();
    });
  }
}
