/** A latch opens after `count` participants have counted down. Each participant writes one key. */
import { CALL_OPTIONS, checkOptions, SIGNAL_OPTION } from "../arguments.js";
import type { CallOptions, Client } from "../types.js";

export interface Latch {
  /**
   * Counts down. Calls with the same `by` count only once, so a participant can safely repeat the
   * call after a crash.
   */
  countDown(by?: string, options?: CallOptions): Promise<void>;
  /** Resolves when `count` participants have counted down. */
  wait(options?: Pick<CallOptions, "signal">): Promise<void>;
  /** Resets the latch, as if no participant had counted down. */
  reset(options?: CallOptions): Promise<void>;
}

export function latch(hf: Client, name: string, count: number): Latch {
  // An append ignores a trailing slash, which would put its key outside the latch's prefix.
  const line = name.endsWith("/") ? `${name}/-` : name;
  return {
    async countDown(by, options) {
      checkOptions(options, CALL_OPTIONS);
      if (by === undefined) await hf.kv.append(line, "", options);
      else await hf.kv.put(`${name}/${by}`, "", options);
    },
    async wait(options = {}) {
      checkOptions(options, SIGNAL_OPTION);
      const counted = await hf.kv.live({ ...options, prefix: `${name}/` });
      try {
        await counted.until(({ size }) => size >= count);
      } finally {
        counted.close();
      }
    },
    async reset(options) {
      checkOptions(options, CALL_OPTIONS);
      await hf.call("kv.delete", { prefix: `${name}/` }, options);
    },
  };
}
