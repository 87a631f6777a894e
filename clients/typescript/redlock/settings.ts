/**
 * Checks settings and arguments, and converts them to Holdfast's terms. Nothing is silently
 * corrected.
 */
import { invalid } from "./errors.js";
import type { Settings } from "./types.js";

const MIN_MS = 1000;
const MAX_MS = 86_400_000;
const LONGEST_WAIT_MS = 2_147_483_647;
/**
 * The minimum amount by which a duration must exceed `automaticExtensionThreshold`. redlock uses
 * the same value.
 */
const ABOVE_THRESHOLD_MS = 100;

export const DEFAULTS: Settings = Object.freeze({
  driftFactor: 0.01,
  retryCount: 10,
  retryDelay: 200,
  retryJitter: 100,
  automaticExtensionThreshold: 500,
});

/** Returns `base` overridden by the defined fields of `over`. */
export function settingsFrom(base: Settings, over: Partial<Settings> | undefined): Settings {
  if (over === undefined) return base;
  const settings = {
    driftFactor: over.driftFactor ?? base.driftFactor,
    retryCount: over.retryCount ?? base.retryCount,
    retryDelay: over.retryDelay ?? base.retryDelay,
    retryJitter: over.retryJitter ?? base.retryJitter,
    automaticExtensionThreshold:
      over.automaticExtensionThreshold ?? base.automaticExtensionThreshold,
  };
  const { driftFactor, retryCount, ...timesMs } = settings;
  if (!(driftFactor >= 0 && driftFactor < 0.5))
    throw invalid("driftFactor", "at least 0 and less than 0.5");
  if (!(retryCount >= 0 || retryCount === -1)) throw invalid("retryCount", "0 or more, or -1");
  for (const [name, value] of Object.entries(timesMs))
    if (!(value >= 0)) throw invalid(name, "a number of milliseconds, 0 or more");
  return settings;
}

/** Returns how long to wait for the lock, or null for no limit. */
export function waitMsOf(settings: Settings): number | null {
  const { retryCount, retryDelay, retryJitter } = settings;
  if (retryCount === -1) return null;
  const waitMs = retryCount * (retryDelay + retryJitter);
  // With 0 retries and an infinite delay, the product would be NaN.
  if (retryCount === 0) return 0;
  return waitMs <= LONGEST_WAIT_MS ? waitMs : null;
}

/** Returns `settings` with `retryCount` reduced to account for `spentMs` of waiting. */
export function withoutSpent(settings: Settings, spentMs: number): Settings {
  const { retryCount, retryDelay, retryJitter } = settings;
  const oneMs = retryDelay + retryJitter;
  if (retryCount === -1 || oneMs === 0) return settings;
  return { ...settings, retryCount: Math.max(retryCount - Math.floor(spentMs / oneMs), 0) };
}

/**
 * Checks that the duration is within the limits for a lease's TTL, because it is used as the TTL.
 */
export function checkDuration(durationMs: number): void {
  if (Number.isInteger(durationMs) && durationMs >= MIN_MS && durationMs <= MAX_MS) return;
  throw invalid("duration", "an integer from 1,000 to 86,400,000 (milliseconds)");
}

/** Checks that the duration passed to `using` is long enough for the threshold. */
export function checkThreshold(durationMs: number, settings: Settings): void {
  if (settings.automaticExtensionThreshold <= durationMs - ABOVE_THRESHOLD_MS) return;
  throw invalid("duration", "at least 100 more than automaticExtensionThreshold");
}

/**
 * Returns the names to lock, without duplicates. The cluster enforces the limit on the number of
 * names.
 */
export function namesOf(resources: readonly string[]): readonly string[] {
  if (!Array.isArray(resources) || resources.length === 0)
    throw invalid("resources", "an array of one or more names");
  return [...new Set(resources)];
}

/**
 * Returns the safety margin for a lock from `acquire`. The lock counts as lost this long before its
 * lease expires.
 */
export function driftMsOf(durationMs: number, settings: Settings): number {
  return Math.min(Math.round(settings.driftFactor * durationMs) + 2, durationMs / 2);
}

/**
 * Returns the safety margin for `using`, which is how long the routine has to stop. The margin is
 * capped so that a keep-alive, which is sent after a third of the duration, can still be answered
 * in time.
 */
export function thresholdMsOf(durationMs: number, settings: Settings): number {
  return Math.min(settings.automaticExtensionThreshold, durationMs / 5);
}
