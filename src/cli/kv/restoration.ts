/** Writes deleted keys again, and tracks which of the keys the cluster has not confirmed. */
import { type Client, HoldfastError } from "holdfast-client";
import type { KeyValue } from "./remaining-keys.js";

/** How many keys are written at the same time. */
const AT_ONCE = 32;

export class Restoration {
  readonly remaining: Set<KeyValue>;
  restored = 0;
  /** The number of keys that were left unchanged because they exist. */
  existing = 0;
  /** The first error. */
  failure: Error | null = null;
  #isStopped = false;

  constructor(keys: readonly KeyValue[]) {
    this.remaining = new Set(keys);
  }

  /** Never rejects, because the caller must save the remaining keys after any error. */
  async run(client: Client): Promise<void> {
    const keys = [...this.remaining];
    for (let at = 0; at < keys.length && !this.#isStopped; at += AT_ONCE)
      await Promise.all(keys.slice(at, at + AT_ONCE).map(key => this.#put(client, key)));
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #put(client: Client, record: KeyValue): Promise<void> {
    try {
      // As text, a long key could lose its byte order mark.
      const key = Buffer.from(record.key);
      await client.call("kv.put", { key, value: record.value, prevExist: false });
      this.restored += 1;
    } catch (error) {
      const known = error instanceof HoldfastError ? error : null;
      if (known?.code !== "CONDITION_FAILED") {
        this.failure ??= error as Error;
        // A key that is always rejected must not keep the later keys from being restored.
        if (known === null || known.retryable || known.outcome === "unknown") this.stop();
        return;
      }
      this.existing += 1;
    }
    this.remaining.delete(record);
  }
}
