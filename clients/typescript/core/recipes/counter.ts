/**
 * A shared counter, stored in one key and updated with compare-and-swap. To allocate unique
 * numbers, use a sequence instead, which does not need to retry under contention.
 */
import { CALL_OPTIONS, checkOptions, invalid } from "../arguments.js";
import { HoldfastError } from "../errors.js";
import type { Entry } from "../kv/kv-types.js";
import type { CallOptions, Client } from "../types.js";
import { takeTurn } from "./turns.js";

export interface Counter {
  /**
   * Returns the current value, which is initially 0. Rejects with `INVALID_PARAMETER` if the key
   * is neither empty nor a finite number.
   */
  get(options?: CallOptions): Promise<number>;
  /**
   * Adds `delta` (default: 1) and resolves with the new value. Rejects with `INVALID_PARAMETER`,
   * and changes nothing, unless `delta`, the stored value and the sum are finite numbers.
   */
  add(delta?: number, options?: CallOptions): Promise<number>;
}

/** JavaScript programs may pass null or a boolean, which `+` counts as 0 or 1. */
const isAddable = (delta: unknown): boolean =>
  Number.isFinite(delta) || delta === null || typeof delta === "boolean";

export function counter(hf: Client, name: string): Counter {
  function numberIn(entry: Entry | null): number {
    const text = entry?.value ?? "0";
    // An empty value counts as 0, which programs use to create or reset a counter.
    if (Number.isFinite(Number(text))) return Number(text);
    const found = JSON.stringify(text.slice(0, 40));
    throw invalid("name", `the key of a counter, but ${name} contains ${found}`);
  }

  /** Resolves with the new value, or with null if another client updated the counter first. */
  async function addTo(entry: Entry | null, delta: number, options?: CallOptions) {
    const sum = numberIn(entry) + delta;
    if (!Number.isFinite(sum)) throw invalid("delta", "small enough for a finite sum");
    try {
      const ifRevision = entry?.modRevision ?? "absent";
      await hf.kv.put(name, String(sum), { ...options, ifRevision });
      return sum;
    } catch (error) {
      if (error instanceof HoldfastError && error.code === "CONDITION_FAILED") return null;
      throw error;
    }
  }

  return {
    async get(options) {
      checkOptions(options, CALL_OPTIONS);
      return numberIn(await hf.kv.get(name, options));
    },
    async add(delta = 1, options) {
      checkOptions(options, CALL_OPTIONS);
      if (!isAddable(delta)) throw invalid("delta", "a finite number");
      const turn = await takeTurn(hf, name, options);
      try {
        for (let ofRead = turn.options; ; ofRead = options) {
          const entry = await hf.kv.get(name, ofRead);
          turn.progressed();
          const sum = await addTo(entry, delta, options);
          turn.progressed();
          if (sum !== null) return sum;
        }
      } finally {
        turn.end();
      }
    },
  };
}
