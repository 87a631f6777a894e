/** Validates `--heartbeat-interval` and `--election-timeout`, with etcd's units and bounds. */
import { DEFAULT_ELECTION_TIMING, type ElectionTiming } from "../base/election-timing.js";
import { refuse } from "./configuration-error.js";
import type { Flags } from "./flag-values.js";

/** Both settings are rounded to ticks of the log. */
const TICK_MS = 20;
const MAX_ELECTION_TIMEOUT_MS = 50_000;
/** The number of heartbeats that must fit in an election timeout. */
const MIN_HEARTBEATS = 5;

function milliseconds(flag: string, text: string | undefined, maxMs: number): number | null {
  if (text === undefined) return null;
  const ms = /^[0-9]+$/.test(text) ? Number(text) : 0;
  if (ms < 1 || ms > maxMs)
    refuse(flag, `"${text}" must be a whole number of milliseconds from 1 to ${maxMs}`);
  return ms;
}

/**
 * Returns the effective timing. If only one setting is given, the default of the other setting
 * adapts to it, because a configuration that was written for etcd relies on etcd's defaults.
 */
export function timingOf({ heartbeatInterval, electionTimeout }: Flags): ElectionTiming {
  const defaults = DEFAULT_ELECTION_TIMING;
  const maxIntervalMs = MAX_ELECTION_TIMEOUT_MS / MIN_HEARTBEATS;
  const givenIntervalMs = milliseconds("heartbeat-interval", heartbeatInterval, maxIntervalMs);
  const minTimeoutMs = MIN_HEARTBEATS * (givenIntervalMs ?? 1);
  const timeoutMs =
    milliseconds("election-timeout", electionTimeout, MAX_ELECTION_TIMEOUT_MS) ??
    Math.max(defaults.electionTimeoutMs, minTimeoutMs);
  if (timeoutMs < minTimeoutMs)
    refuse(
      "election-timeout",
      `${timeoutMs} ms is less than ${MIN_HEARTBEATS} times --heartbeat-interval; ` +
        `specify at least ${minTimeoutMs}`,
    );
  const intervalMs =
    givenIntervalMs ?? Math.min(defaults.heartbeatIntervalMs, timeoutMs / MIN_HEARTBEATS);
  return {
    heartbeatIntervalMs: TICK_MS * Math.max(1, Math.floor(intervalMs / TICK_MS)),
    electionTimeoutMs: TICK_MS * Math.max(MIN_HEARTBEATS, Math.ceil(timeoutMs / TICK_MS)),
  };
}
