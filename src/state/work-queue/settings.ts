/** The settings of a work queue. */

export interface QueueSettings {
  /** An item is dead after this many failed attempts. */
  readonly maxAttempts: number;
  /** The backoff before the second attempt. It doubles with each attempt, up to `retryMaxMs`. */
  readonly retryMs: number;
  readonly retryMaxMs: number;
  /** Whether a dead item blocks the rest of its group. */
  readonly blockOnDead: boolean;
  /** The maximum number of items that may be claimed at the same time, or 0 for no limit. */
  readonly maxClaimed: number;
  /**
   * How long a claim lasts unless it is extended. If the value is 0, a claim lasts as long as its
   * lease.
   */
  readonly maxRunMs: number;
  readonly maxItems: number;
  /** While a queue is paused, no item can be claimed. */
  readonly paused: boolean;
  /**
   * At most `rateLimit` items are claimed in any period of `rateWindowMs` (see `rate.ts`). Both
   * settings are absent if the queue has no rate limit. Since format 5.
   */
  readonly rateLimit?: number;
  readonly rateWindowMs?: number;
  /** How long a dead item that blocks no group is kept. Absent means forever. Since format 10. */
  readonly keepDeadMs?: number;
  /** The label that contains an item's priority. Absent without priorities. Since format 10. */
  readonly priorityLabel?: string;
}

/** The longest delay, backoff or window: 366 days. It is part of the log entry format. */
export const MAX_DELAY_MS = 31_622_400_000;

/** The defaults affect the results of commands, so they are part of the log entry format. */
export const DEFAULT_SETTINGS: QueueSettings = {
  maxAttempts: 10,
  retryMs: 1_000,
  retryMaxMs: 600_000,
  blockOnDead: false,
  maxClaimed: 0,
  maxRunMs: 0,
  maxItems: 1_000_000,
  paused: false,
};

/** Commands and snapshots encode the settings in the order of these lists. */
export const COUNTED_SETTINGS = [
  "maxAttempts",
  "retryMs",
  "retryMaxMs",
  "maxClaimed",
  "maxRunMs",
  "maxItems",
] as const;
export const RATE_SETTINGS = ["rateLimit", "rateWindowMs"] as const;
export const SWITCHED_SETTINGS = ["blockOnDead", "paused"] as const;

export function isDefault(settings: QueueSettings): boolean {
  return (
    (settings.rateLimit ?? settings.keepDeadMs ?? settings.priorityLabel) === undefined &&
    COUNTED_SETTINGS.every(name => settings[name] === DEFAULT_SETTINGS[name]) &&
    SWITCHED_SETTINGS.every(name => settings[name] === DEFAULT_SETTINGS[name])
  );
}

/** The backoff after this many failed attempts. */
export function backoffMs({ retryMs, retryMaxMs }: QueueSettings, attempt: number): number {
  return Math.min(retryMs * 2 ** Math.min(attempt - 1, 40), retryMaxMs);
}
