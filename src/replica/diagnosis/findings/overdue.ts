/** Decides whether a lock or an item has been held for too long. */
import { formatDuration } from "holdfast-protocol";
import type { Usual } from "../../../state/index.js";

const MINUTE = 60_000;
/** Unless a shorter limit is declared, nothing is reported before this time. */
export const MIN_OVERDUE_MS = MINUTE;
/** The limits for a name whose usual duration is not known yet. */
const UNKNOWN_NOTICE_MS = 5 * MINUTE;
const UNKNOWN_WARNING_MS = 60 * MINUTE;

export interface Overdue {
  readonly severity: "notice" | "warning";
  readonly basis: "declared" | "usual" | "unknown";
  /** A clause that says what the duration was compared with. It starts with its separator. */
  readonly norm: string;
}

/**
 * Returns null if `heldMs` is normal. `declaredMs` is 0 if no limit was declared. In that case, a
 * hold is a notice after twice the usual duration. While the usual duration is unknown, the longest
 * duration takes its place.
 */
export function overdue(
  heldMs: number,
  declaredMs: number,
  usual: Usual | undefined,
): Overdue | null {
  if (declaredMs > 0) {
    const norm = `, but at most ${formatDuration(declaredMs)} is expected`;
    return heldMs > declaredMs ? { severity: "warning", basis: "declared", norm } : null;
  }
  const { usualMs = 0, longestMs = 0, isKnown = false } = usual ?? {};
  const noticeMs = isKnown
    ? Math.max(MIN_OVERDUE_MS, 2 * usualMs)
    : Math.max(UNKNOWN_NOTICE_MS, 2 * longestMs);
  if (heldMs < noticeMs) return null;
  const severity = heldMs >= warningAfterMs(usual) ? "warning" : "notice";
  if (!isKnown) return { severity, basis: "unknown", norm: "; the usual time is not known yet" };
  const most = formatDuration(Math.max(1_000, usualMs));
  return { severity, basis: "usual", norm: `; the usual time is at most ${most}` };
}

/**
 * Returns the duration from which a hold is a warning if no limit was declared. Short durations
 * vary more, relative to their length. A duration that has occurred even once is no such reason.
 */
export function warningAfterMs(usual: Usual | undefined): number {
  const { usualMs = 0, longestMs = 0, isKnown = false } = usual ?? {};
  if (!isKnown) return Math.max(UNKNOWN_WARNING_MS, 3 * longestMs);
  const scaledMs = Math.min(10 * usualMs, 3 * usualMs + 10 * MINUTE);
  return Math.max(MIN_OVERDUE_MS, scaledMs, 1.5 * longestMs);
}
