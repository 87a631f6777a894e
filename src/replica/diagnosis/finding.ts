/** A finding, and how findings are ordered. */
import type { ResultOf } from "holdfast-protocol";
import type { Bytes } from "../../base/ports.js";
import { commandText } from "./words.js";

export type Finding = ResultOf<"diagnosis.list">["findings"][number];
export type FindingCode = Finding["code"];
export type Severity = Finding["severity"];

/** All codes: each has a metric, also while nothing is found. */
export const FINDING_CODES: readonly FindingCode[] = [
  "no-majority",
  "disk-full",
  "heap-full",
  "certificate-ends",
  "member-away",
  "member-behind",
  "member-blocked",
  "holder-silent",
  "progress-stuck",
  "wait-long",
  "no-worker",
  "dead-item-blocks",
  "queue-paused",
  "run-failed",
  "run-late",
  "dead-items",
];

/** When something is looked at. */
export interface Moment {
  readonly bytes: Bytes;
  /** The present cluster time. */
  readonly nowMs: number;
  readonly wallMs: number;
  /** Since a restore nothing is granted yet: that nobody begins needs no other cause. */
  readonly isQuiet: boolean;
}

export const SEVERITIES: readonly Severity[] = ["critical", "warning", "notice"];

/** Worst first; then those for which most wait, and the oldest. */
export function byUrgency(a: Finding, b: Finding): number {
  return (
    SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
    FINDING_CODES.indexOf(a.code) - FINDING_CODES.indexOf(b.code) ||
    b.waitingCount - a.waitingCount ||
    (b.sinceMs ?? 0) - (a.sinceMs ?? 0) ||
    (a.name < b.name ? -1 : 1)
  );
}

export const needsPerson = ({ severity }: Finding): boolean => severity !== "notice";

/** The field for a command, if it can be typed. */
export function command(
  { bytes }: Pick<Moment, "bytes">,
  ...words: readonly string[]
): { readonly command?: string } {
  const line = commandText(bytes, words);
  return line === null ? {} : { command: line };
}
