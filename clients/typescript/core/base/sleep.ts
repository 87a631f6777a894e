/** Timers that accept any delay. */
import type { Cancel, Platform } from "../platform.js";
import { onAbort } from "./callbacks.js";

/** The maximum delay of a platform's timer, which is about 25 days. */
export const MAX_TIMER_MS = 2_147_483_647;

/** Runs `callback` after `ms`, which may exceed the limit of a timer or be Infinity. */
export function afterAny(platform: Platform, ms: number, callback: () => void): Cancel {
  if (ms === Number.POSITIVE_INFINITY) return () => {};
  let cancel = platform.after(Math.min(Math.ceil(ms), MAX_TIMER_MS), () => {
    if (ms <= MAX_TIMER_MS) callback();
    else cancel = afterAny(platform, ms - MAX_TIMER_MS, callback);
  });
  return () => cancel();
}

/** Resolves after `ms`, or as soon as `signal` fires. Never rejects. */
export function sleep(platform: Platform, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise(resolve => {
    const end = (): void => {
      cancel();
      stopListening?.();
      resolve();
    };
    const cancel = afterAny(platform, ms, end);
    const stopListening = signal && onAbort(signal, end);
  });
}
