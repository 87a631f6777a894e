/** The `Platform` implementation for browser pages and web workers. */
import type { Cancel, Platform } from "../core/index.js";
import { schedule } from "./schedule.js";
import { dial } from "./socket.js";

function below(bound: number): number {
  const drawn = crypto.getRandomValues(new Uint32Array(1))[0] ?? 0;
  return Math.floor((drawn / 2 ** 32) * bound);
}

/**
 * Browsers throttle timers in hidden pages. Chromium rounds delays to whole seconds and runs nested
 * timers only once a minute, which would let leases expire. Each callback therefore runs in its own
 * task, so that the timers that the callback sets do not count as nested.
 */
function after(delayMs: number, callback: () => void): Cancel {
  let isCancelled = false;
  const timer = setTimeout(() => {
    schedule(() => {
      if (!isCancelled) callback();
    });
  }, delayMs);
  return () => {
    isCancelled = true;
    clearTimeout(timer);
  };
}

export const browserPlatform: Platform = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after,
  schedule,
  below,
  dial,
  // A page can neither choose the trusted CAs nor tell whether the browser presents a certificate.
  tlsFacts: () => ({ hasCertificate: true, identifiesCluster: false }),
  warn: (message, detail = "") => {
    // biome-ignore lint/suspicious/noConsole: the only place where a page's author looks.
    console.warn(`holdfast: ${message}`, detail);
  },
};
