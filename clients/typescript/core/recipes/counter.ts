/**
 * A shared counter, stored in one key and updated with compare-and-swap. To allocate unique
 * numbers, use a sequence instead, which does not need to retry under contention.
 */
import { CALL_OPTIONS, checkOptions, invalid } from "../arguments.js";
import { HoldfastError } from "../errors.js";
import type { Entry } from "../kv/kv-types.js";
import type { CallOptions, Client } from "../types.js";
import { formatDecimal, isInRange, parseDecimal } from "./decimal.js";
import { takeTurn } from "./turns.js";

export interface Counter {
  /**
   * Returns the current value, which is initially 0. Rejects with `INVALID_PARAMETER` if the key
   * is neither empty nor a decimal number within ±(2^53 - 1).
   */
  get(options?: CallOptions): Promise<number>;
  /**
   * Adds `delta` (default: 1) and resolves with the new value. Rejects with `INVALID_PARAMETER`,
   * and changes nothing, unless `delta`, the stored value and the sum are within ±(2^53 - 1).
   * The stored sum is exact, so 0.1 and 0.2 make 0.3.
   */
  add(delta?: number, options?: CallOptions): Promise<number>;
}

const RANGE = `from ${Number.MIN_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}`;

function decimalOf(delta: unknown): bigint {
  // JavaScript programs may pass null or a boolean, which `+` counts as 0 or 1.
  const isAddable = typeof delta === "number" || typeof delta === "boolean" || delta === null;
  const decimal = isAddable ? parseDecimal(String(Number(delta))) : null;
  if (decimal === null) throw invalid("delta", `a number ${RANGE}`);
  return decimal;
}

export function counter(hf: Client, name: string): Counter {
  function decimalIn(entry: Entry | null): bigint {
    const text = entry?.value ?? "0";
    const decimal = parseDecimal(text);
    if (decimal !== null) return decimal;
    const found = `${name} contains ${JSON.stringify(text.slice(0, 40))}`;
    throw invalid("name", `the key of a counter, but ${found}, not a decimal number ${RANGE}`);
  }

  /** Resolves with the new value, or with null if another client updated the counter first. */
  async function addTo(entry: Entry | null, delta: bigint, options?: CallOptions) {
    const sum = decimalIn(entry) + delta;
    if (!isInRange(sum)) throw invalid("delta", `small enough for a sum ${RANGE}`);
    const text = formatDecimal(sum);
    try {
      const ifRevision = entry?.modRevision ?? "absent";
      await hf.kv.put(name, text, { ...options, ifRevision });
      return Number(text);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === "CONDITION_FAILED") return null;
      throw error;
    }
  }

  return {
    async get(options) {
      checkOptions(options, CALL_OPTIONS);
      return Number(formatDecimal(decimalIn(await hf.kv.get(name, options))));
    },
    async add(delta = 1, options) {
      checkOptions(options, CALL_OPTIONS);
      const decimal = decimalOf(delta);
      const turn = await takeTurn(hf, name, options);
      try {
        for (let ofRead = turn.options; ; ofRead = options) {
          const entry = await hf.kv.get(name, ofRead);
          turn.progressed();
          const sum = await addTo(entry, decimal, options);
          turn.progressed();
          if (sum !== null) return sum;
        }
      } finally {
        turn.end();
      }
    },
  };
}
