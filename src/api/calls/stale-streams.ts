/**
 * Disconnects a client whose streams have gone stale, if the client cannot notice that itself.
 * A client that sends no probes, such as an HTTP client, would watch a cut-off node forever. Each
 * connection has its own timer, so the clients do not all reconnect at once.
 */
import type { Cancel, Clock } from "../../base/ports.js";
import type { Coordinator } from "../../replica/coordinator/index.js";

interface Context {
  readonly clock: Clock;
  readonly coordinator: Coordinator;
}

/** The node forgets a failed read barrier after 3 s, so rarer checks would never notice a stall. */
const CHECK_EVERY_MS = 2_000;

export class StaleStreams {
  readonly #context: Context;
  readonly #disconnect: () => void;
  #cancel: Cancel | null = null;
  #isStopped = false;

  constructor(context: Context, disconnect: () => void) {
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
