/** A client of the fleet. It holds a lock of its own, and acquires the lock again after a loss. */
import type { Held } from "../../../clients/typescript/core/index.js";
import { FleetClient } from "./client.js";
import type { FleetCluster } from "./cluster.js";

/** Long enough for calls to survive the overload, so that the load does not vanish by itself. */
const CALL_TIMEOUT_TTLS = 3;
/** The pause before a client acquires its lock again. */
const RETRY_MS = 1_000;

export class Holder extends FleetClient {
  readonly #ttlMs: number;
  #held: Held | null = null;
  #openWrites = 0;

  constructor(cluster: FleetCluster, name: string) {
    const { ttlMs } = cluster.plan;
    super(cluster, name, { ttlMs, timeoutMs: CALL_TIMEOUT_TTLS * ttlMs });
    this.#ttlMs = ttlMs;
  }

  /** The client is connected and holds its lock. */
  get isServed(): boolean {
    return this.#held !== null && this.client.state === "ready";
  }

  get isWriting(): boolean {
    return this.#openWrites > 0;
  }

  /** Starts at a random time, so that the keep-alives of the fleet are spread evenly. */
  hold(onLoss: (reason: string) => void): void {
    this.start(this.#ttlMs / 3, async () => {
      for (;;) {
        this.#held = await this.acquire(this.name);
        if (this.#held !== null) onLoss(await lossOf(this.#held));
        this.#held = null;
        await this.sleep(RETRY_MS);
      }
    });
  }

  /** Also waits for the lock of `other`, and releases that lock as soon as it is granted. */
  contend(other: Holder): void {
    this.start(this.#ttlMs / 3, async () => {
      await (await this.acquire(other.name))?.release().catch(() => {});
    });
  }

  writeOnce(withinMs: number): void {
    this.start(0, () => this.#write(this.random.below(withinMs)));
  }

  writeSteadily(): void {
    this.start(this.#ttlMs, async () => {
      await this.#write(0);
      for (;;) await this.#write(this.#ttlMs);
    });
  }

  async #write(afterMs: number): Promise<void> {
    this.#openWrites += 1;
    await this.sleep(afterMs);
    await this.client.kv.put(`seen/${this.name}`, "1").catch(() => {});
    this.#openWrites -= 1;
  }
}

/** Resolves with the reason when the lock is lost. */
function lossOf({ signal }: Held): Promise<string> {
  return new Promise(resolve => {
    const lost = (): void => resolve(String(signal.reason.reason));
    if (signal.aborted) lost();
    else signal.addEventListener("abort", lost);
  });
}
