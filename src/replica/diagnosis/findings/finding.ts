/** A finding, and how findings are ordered. */
import type { ResultOf } from "holdfast-protocol";
import type { Bytes } from "../../../base/ports.js";
import type { FailedTries } from "../../features/activity/failed-tries.js";
import type { FailureSeries } from "../../features/activity/failure-series.js";
import type { RecentWorker } from "../../features/queues/recent-workers.js";
import type { TenantHints } from "../../features/queues/tenant-hints.js";
import type { ZoneConflicts } from "../members/zone-conflicts.js";
import { commandText } from "./words.js";

export type Finding = ResultOf<"diagnosis.list">["findings"][number];
export type FindingCode = Finding["code"];
export type Severity = Finding["severity"];

export interface Sees {
  /** Returns whether the caller may see the object with this kind and name. */
  (subject: { readonly kind: string; readonly name: string }): boolean;
  /** The prefix of the caller's namespace. Searches must ignore that part of each name. */
  readonly namespace?: string;
}

/** All finding codes. Each code has a metric, even while there are no findings with that code. */
export const FINDING_CODES: readonly FindingCode[] = [
  "no-majority",
  "commits-stalled",
  "state-differs",
  "data-missing",
  "disk-full",
  "snapshots-failing",
  "disk-damaged",
  "heap-full",
  "state-full",
  "queue-share-full",
  "wait-graph-full",
  "responses-full",
  "jobs-full",
  "partitions-full",
  "table-full",
  "client-memory-full",
  "certificate-ends",
  "elections-repeated",
  "token-expires",
  "backups-stopped",
  "sequences-held",
  "cluster-restored",
  "member-away",
  "member-behind",
  "member-blocked",
  "member-crowded",
  "standby-away",
  "standby-behind",
  "clock-wrong",
  "deadlock",
  "holder-silent",
  "progress-stuck",
  "wait-long",
  "hold-long",
  "no-holder",
  "no-owner",
  "partitions-failing",
  "schedule-unknown",
  "no-worker",
  "definition-stale",
  "worker-stuck",
  "worker-failing",
  "backlog-old",
  "dead-item-blocks",
  "queue-paused",
  "queue-full",
  "tenant-full",
  "tenant-delayed",
  "tenant-limited",
  "tenant-paused",
  "tenant-missing",
  "run-failed",
  "run-late",
  "run-long",
  "run-missed",
  "run-skipped",
  "run-unscheduled",
  "job-paused",
  "host-lost",
  "workers-differ",
  "zone-conflict",
  "zone-rules",
  "dead-items",
];

/** The time and circumstances of a diagnosis. */
export interface Moment {
  readonly bytes: Bytes;
  /** The current cluster time. */
  readonly nowMs: number;
  readonly wallMs: number;
  /**
   * True during the quiet period after a restore. Nothing is granted in that period, which already
   * explains why no work starts.
   */
  readonly isQuiet: boolean;
  /** Absent until the members have reported their rules for time zones. */
  readonly zoneConflicts?: ZoneConflicts | undefined;
  /** Returns the workers that have recently completed or failed items of a queue. */
  readonly workersOf?: (queue: string) => readonly RecentWorker[];
  /** What this node has observed of the grants that have ended. */
  readonly failures?: FailureSeries;
  readonly tries?: FailedTries;
  readonly tenantHints?: Pick<TenantHints, "outcomesOf" | "unlabelledOf">;
}

export const SEVERITIES: readonly Severity[] = ["critical", "warning", "notice"];

/** Sorts by severity, then by the number of waiters, then by age. Muted findings come last. */
export function byUrgency(a: Finding, b: Finding): number {
  return (
    SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
    Number(a.muted !== undefined) - Number(b.muted !== undefined) ||
    FINDING_CODES.indexOf(a.code) - FINDING_CODES.indexOf(b.code) ||
    b.waitingCount - a.waitingCount ||
    (b.sinceMs ?? 0) - (a.sinceMs ?? 0) ||
    (a.name < b.name ? -1 : 1)
  );
}

export const needsPerson = ({ severity }: Finding): boolean => severity !== "notice";

const UNCHECKED = " This node currently lacks the data to check the problem again.";

/** Adds the earlier problems that `current` omits, or has reduced to a notice. */
export function keepingOpen(current: readonly Finding[], earlier: readonly Finding[]): Finding[] {
  const keyOf = ({ code, kind, name }: Finding): string => `${code} ${kind} ${name}`;
  const confirmed = new Set(current.filter(needsPerson).map(keyOf));
  const kept = earlier.filter(one => !confirmed.has(keyOf(one)));
  const replaced = new Set(kept.map(keyOf));
  return current
    .filter(one => !replaced.has(keyOf(one)))
    .concat(kept.map(one => ({ ...one, cause: one.cause.replace(UNCHECKED, "") + UNCHECKED })));
}

/** Returns the fields that describe a problem. `summary` is one short sentence. */
export const stated = (
  summary: string,
  details = "",
): Pick<Finding, "cause" | "summary" | "details"> =>
  details === ""
    ? { cause: summary, summary }
    : { cause: `${summary} ${details}`, summary, details };

/** Returns the `command` field, or nothing if the command cannot be typed in a shell. */
export function command(
  { bytes }: Pick<Moment, "bytes">,
  ...words: readonly string[]
): { readonly command?: string } {
  const line = commandText(bytes, words);
  return line === null ? {} : { command: line };
}

/** Notifications shorten long advice, and a shortened command would do something else. */
const MAX_QUOTED = 250;

/** Returns a command for use in a sentence. `NAME` replaces a third word that cannot be quoted. */
export function quotedCommand(
  { bytes }: Pick<Moment, "bytes">,
  ...words: readonly string[]
): string {
  const line = commandText(bytes, words);
  return line !== null && line.length <= MAX_QUOTED
    ? line
    : `holdfast ${words.with(2, "NAME").join(" ")}`;
}
