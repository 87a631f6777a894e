/**
 * A shared counter, stored in one key and updated with compare-and-swap. To allocate unique
 * numbers, use a sequence instead, which does not need to retry under contention.
 */
import { HoldfastError } from "../errors.js";
import type { CallOptions, Client } from "../types.js";

export interface Counter {
  /** Returns the current value, which is initially 0. */
  get(options?: CallOptions): Promise<number>;
  /** Adds `delta` (default: 1) and resolves with the new value. */
  add(delta?: number, options?: CallOptions): Promise<number>;
}

export function counter(hf: Client, name: string): Counter {
  return {
    async get(options) {
      return Number((await hf.kv.get(name, options))?.value ?? 0);
    },
    async add(delta = 1, options) {
      for (;;) {
        const entry = await hf.kv.get(name, options);
        const sum = Number(entry?.value ?? 0) + delta;
        const ifRevision = entry?.modRevision ?? "absent";
        try {
          await hf.kv.put(name, String(sum), { ...options, ifRevision });
          return sum;
        } catch (error) {
          // Another client updated the counter first, so retry.
          if (!(error instanceof HoldfastError && error.code === "CONDITION_FAILED")) throw error;
        }
      }
    },
  };
}
