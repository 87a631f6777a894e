/** Reports workers that disagree with the stored definition of their job, or with each other. */
import { formatDuration } from "holdfast-protocol";
import {
  isSameDefinition,
  type Job,
  type JobDefinition,
  liveWorkers,
  type ReadonlyState,
  type ReportedWorker,
  reportedWorkers,
  type Variant,
} from "../../../state/index.js";
import type { Finding } from "../findings/finding.js";
import { ownerText, shownText } from "../findings/words.js";
import { type JobSubject, jobFinding, since } from "./job-subject.js";

/** The workers that declared the definition may be away for this long, as in a restart. */
const STALE_MS = 120_000;
/** A rolling deployment may take this long. */
const DIFFERING_MS = 3_600_000;
/** A conflict of zones may be intended, so its warning becomes a notice after this time. */
const ZONE_WARNING_MS = 86_400_000;
const MAX_SHOWN = 80;

/** Returns the job's live workers, or none if their reports leave no room for a disagreement. */
export function workersToCompare(state: ReadonlyState, job: Job): ReportedWorker[] {
  const [first, second] = state.reports.of(job.name);
  if (first === undefined || job.isPaused || job.definition.isExternal) return [];
  const agree = second === undefined && isSameDefinition(first.definition, job.definition);
  return agree ? [] : reportedWorkers(state, job);
}

/** A worker that has not reported may be the one that declared the definition. */
export const isStale = (job: Job, workers: readonly ReportedWorker[]): boolean =>
  workers.length > 0 &&
  workers.every(({ variant }) => variant && !isSameDefinition(variant.definition, job.definition));

const durationOrNone = (ms: number): string => (ms === 0 ? "unset" : formatDuration(ms));
const SETTINGS: Readonly<Record<string, (definition: JobDefinition) => string>> = {
  schedule: ({ cron, everyMs }) => (cron === "" ? `every ${formatDuration(everyMs)}` : `"${cron}"`),
  "time zone": ({ tz }) => tz,
  late: ({ lateMs }) => durationOrNone(lateMs),
  overlap: ({ overlap }) => overlap,
  "on-abandon": ({ onAbandon }) => onAbandon,
  retries: ({ retries }) => String(retries),
  "max-run": ({ maxRunMs }) => durationOrNone(maxRunMs),
};

/** Lists the settings in which `own` differs from `other`, with the values of `own`. */
function differing({ moment }: JobSubject, own: JobDefinition, other: JobDefinition): string {
  const parts = Object.entries(SETTINGS)
    .filter(([, show]) => show(own) !== show(other))
    .map(([name, show]) => `${name} ${shownText(moment.bytes, show(own), MAX_SHOWN)}`);
  // Durations are shown rounded.
  return parts.join(", ") || "another duration";
}

const nameOf = ({ moment }: JobSubject, { owner, lease }: ReportedWorker): string =>
  ownerText(moment.bytes, owner, lease);

/** `staleMs` is how long this node has seen `isStale` hold. */
export function staleFinding(
  subject: JobSubject,
  [worker]: readonly ReportedWorker[],
  staleMs: number,
): Finding | null {
  if (worker?.variant === undefined || staleMs < STALE_MS) return null;
  const { moment, job } = subject;
  const declared = worker.variant.definition;
  const author = shownText(moment.bytes, job.changedBy || "another client");
  return jobFinding(subject, {
    code: "definition-stale",
    summary: "The job follows a definition that none of its workers has declared.",
    details: `The definition that ${author} stored has ${differing(subject, job.definition, declared)}, but ${nameOf(subject, worker)} declared ${differing(subject, declared, job.definition)}.`,
    sinceMs: staleMs,
    advice:
      "To restore the workers' definition, restart one worker or send SIGHUP to holdfast cron. If the stored definition is right, update the workers.",
  });
}

type Reporter = ReportedWorker & { readonly variant: Variant };

/** Returns the oldest declaration among the workers, and the oldest one that `differs` from it. */
function longestDispute(
  workers: readonly ReportedWorker[],
  differs: (a: Variant, b: Variant) => boolean,
): readonly [Reporter, Reporter] | null {
  const byVariant = new Map<Variant, Reporter>();
  for (const worker of workers)
    if (worker.variant !== undefined && !byVariant.has(worker.variant))
      byVariant.set(worker.variant, { ...worker, variant: worker.variant });
  const all = [...byVariant.values()].sort((a, b) => a.variant.sinceWallMs - b.variant.sinceWallMs);
  for (const [at, later] of all.entries()) {
    const earlier = all.slice(0, at).find(({ variant }) => differs(variant, later.variant));
    if (earlier !== undefined) return [earlier, later];
  }
  return null;
}

/** Only some kinds of workers send a fingerprint, so a missing one is no difference. */
const differ = (a: Variant, b: Variant): boolean =>
  !isSameDefinition(a.definition, b.definition) ||
  (a.fingerprint !== b.fingerprint && a.fingerprint !== "" && b.fingerprint !== "");

/** Reports live workers that have disagreed for longer than a deployment takes. */
export function disputeFinding(
  subject: JobSubject,
  workers: readonly ReportedWorker[],
): Finding | null {
  const lasting = (differs: typeof differ) => {
    const pair = longestDispute(workers, differs);
    const { sinceMs } = since(subject, pair?.[1].variant.sinceWallMs ?? Number.POSITIVE_INFINITY);
    return pair !== null && sinceMs >= DIFFERING_MS ? { pair, sinceMs } : null;
  };
  const zones = lasting((a, b) => a.definition.tz !== b.definition.tz);
  const found = zones ?? lasting(differ);
  if (found === null) return null;
  const { pair, sinceMs } = found;
  const [a, b] = pair.map(worker => nameOf(subject, worker));
  const [first, second] = [pair[0].variant.definition, pair[1].variant.definition];
  if (zones !== null) return zoneConflict(subject, [a, first.tz], [b, second.tz], sinceMs);
  const isSame = isSameDefinition(first, second);
  return jobFinding(subject, {
    code: "workers-differ",
    severity: "notice",
    summary: isSame
      ? "The job's workers have different commands or environments."
      : "The job's workers have declared different definitions.",
    details: isSame
      ? `${a} and ${b} differ, and each run happens on only one of them.`
      : `${a} declared ${differing(subject, first, second)}, but ${b} declared ${differing(subject, second, first)}. The worker that started last decides.`,
    sinceMs,
    advice:
      "Deploy the same version on every host. If the workers belong to different applications, give the jobs different names, for example with holdfast cron --name.",
  });
}

/**
 * Judges a change of zone without the help of reports, for older workers and for jobs that another
 * scheduler starts. The change is taken as deliberate, unless the zone has changed repeatedly or
 * the former author is still a worker.
 */
export function zoneChangeFinding(
  state: ReadonlyState,
  subject: JobSubject,
  isRepeated: boolean,
): Finding | null {
  const { moment, job } = subject;
  const { formerTz, formerBy, changedBy, changedWallMs, definition } = job;
  if (formerTz === "" || formerBy === changedBy) return null;
  const { sinceMs } = since(subject, changedWallMs);
  const unreported = reportedWorkers(state, job).filter(({ variant }) => variant === undefined);
  if (unreported.length === 0 && liveWorkers(state, job).length > 0) return null;
  const hasStayed = sinceMs >= DIFFERING_MS && unreported.some(({ owner }) => owner === formerBy);
  if (!isRepeated && !hasStayed) return null;
  const shown = (by: string): string => shownText(moment.bytes, by || "another client");
  return zoneConflict(
    subject,
    [shown(formerBy), formerTz],
    [shown(changedBy), definition.tz],
    sinceMs,
  );
}

type ZoneBy = readonly [who: string | undefined, tz: string];

const zoneConflict = (subject: JobSubject, first: ZoneBy, second: ZoneBy, sinceMs: number) =>
  jobFinding(subject, {
    code: "zone-conflict",
    severity: sinceMs < ZONE_WARNING_MS ? "warning" : "notice",
    summary: "The job's hosts disagree about its time zone.",
    details: `The job was declared in the time zone ${first[1]} by ${first[0]}, and then in ${second[1]} by ${second[0]}. The latest declaration applies.`,
    sinceMs,
    advice: "Set the same zone on every host, with CRON_TZ or --tz.",
  });
