/** Applies `queue.configure`. */

import { checkRoom } from "../budget/room.js";
import { charged } from "../budget/size.js";
import { SURCHARGE } from "../budget/surcharges.js";
import type { CommandOf } from "../command/command.js";
import type { CommandResult, Refusal } from "../command/result.js";
import { SINCE } from "../formats.js";
import { checkPlainName, invalid, invalidBecause } from "../kv/check.js";
import type { ReplicatedState } from "../replicated-state.js";
import { dropOldClaims } from "./due.js";
import { changedPause } from "./pause.js";
import { DEFAULT_RATE_WINDOW_MS, rateBytes } from "./rate.js";
import { checkPauseReason, checkRate } from "./setting-checks.js";
import { COUNTED_SETTINGS, MAX_DELAY_MS, type QueueSettings } from "./settings.js";
import { wakeWorkers } from "./transition.js";

/** These limits affect the results of commands, so they are part of the log entry format. */
const MAX_SETTINGS: { readonly [Name in (typeof COUNTED_SETTINGS)[number]]: number } = {
  maxAttempts: 1_000,
  retryMs: MAX_DELAY_MS,
  retryMaxMs: MAX_DELAY_MS,
  maxClaimed: 1_000_000,
  maxRunMs: MAX_DELAY_MS,
  maxItems: 1_000_000_000,
};

/** The notifier needs this time to report a dead item. */
const MIN_KEEP_DEAD_MS = 600_000;

export function applyQueueConfigure(
  state: ReplicatedState,
  { name, settings, by = "", why = "" }: CommandOf<"queue.configure">,
): CommandResult {
  const { applying, workQueues } = state;
  const before: Partial<QueueSettings> = workQueues.get(name)?.settings ?? {};
  const hasRate = (settings.rateLimit ?? before.rateLimit) !== undefined;
  const refused =
    checkPlainName(state, name) ??
    checkSettings(state, settings) ??
    checkRate(settings, hasRate ? null : "the queue has no rate limit") ??
    checkPauseReason(state, { by, why });
  if (refused !== null) return refused;

  const rateGrowth = Math.max(0, rateBytes(settings) - rateBytes(before));
  const growth = workQueues.growth(name) + by.length + why.length + rateGrowth;
  const full =
    workQueues.get(name) === undefined
      ? checkRoom(state, "overhead", charged(state, growth, SURCHARGE.queue))
      : checkRoom(state, "setup", growth);
  if (full !== null) return full;

  const queue = workQueues.open(name);
  const next = changedSettings(queue.settings, settings);
  const paused = applying.format < SINCE.queuePauseReason ? undefined : settings.paused;
  workQueues.configure(queue, next, changedPause(state, queue.pause, paused, { by, why }));
  dropOldClaims(state, queue);
  wakeWorkers(state, queue);
  workQueues.closeIfUnused(queue);
  return { kind: "queueConfigured", settings: next };
}

/** 0 or "" removes an optional setting. The rate limit takes its window with it. */
function changedSettings(before: QueueSettings, change: Partial<QueueSettings>): QueueSettings {
  const {
    rateLimit = 0,
    rateWindowMs = DEFAULT_RATE_WINDOW_MS,
    keepDeadMs = 0,
    priorityLabel = "",
    ...rest
  } = { ...before, ...change };
  return {
    ...rest,
    ...(rateLimit === 0 ? {} : { rateLimit, rateWindowMs }),
    ...(keepDeadMs === 0 ? {} : { keepDeadMs }),
    ...(priorityLabel === "" ? {} : { priorityLabel }),
  };
}

function checkSettings(
  { limits }: ReplicatedState,
  settings: Partial<QueueSettings>,
): Refusal | null {
  for (const name of COUNTED_SETTINGS)
    if ((settings[name] ?? 0) > MAX_SETTINGS[name]) return invalid(name);
  if (settings.maxAttempts === 0) return invalid("maxAttempts");
  if (settings.maxItems === 0) return invalid("maxItems");

  const { keepDeadMs = 0, priorityLabel = "" } = settings;
  if (keepDeadMs > 0 && (keepDeadMs < MIN_KEEP_DEAD_MS || keepDeadMs > MAX_DELAY_MS))
    return invalidBecause(
      "keepDeadMs",
      "it must be from 10 minutes to 366 days, or 0 to keep dead items forever",
    );
  return priorityLabel.length > limits.maxLabelNameBytes ? invalid("priorityLabel") : null;
}
