/** Reads the findings and the jobs that a notifier follows. */
import { type CallOptions, type Client, HoldfastError } from "holdfast-client";
import { maskSecrets, type WireResultOf } from "holdfast-protocol";
import { textOf } from "../frame/output/table.js";
import { argumentFor } from "../job/times.js";
import { CLUSTER_RESTORED, type Details, TOKEN_EXPIRES, within } from "./events.js";
import {
  type FailedAttempt,
  type Found,
  failureGrowth,
  hasFailed,
  type JobFacts,
  type Observation,
  type Progress,
  RESTART_MS,
} from "./progress.js";
import { NOTIFY_PREFIX } from "./store.js";

type Finding = WireResultOf<"diagnosis.list">["findings"][number];
type Job = WireResultOf<"job.list">["jobs"][number];
type Attempt = WireResultOf<"job.runs">["runs"][number]["attempts"][number];

const MAX_FINDINGS = 1_000;
const JOBS_PER_PAGE = 1_000;
/** The diagnosis examines no more jobs either. */
const MAX_JOBS = 20_000;
/** Further failures of one observation are reported without their time and note. */
const MAX_LOOKUPS = 50;
const LOOKED_AT_RUNS = 50;
const MAX_CAUSE_BYTES = 1_400;
const MAX_SENTENCE_BYTES = 400;
const MAX_TENANT_BYTES = 256;

export interface Surveyor {
  readonly client: Client;
  /** The prefixes of the selected names, or [""] for all names. */
  readonly only: readonly string[];
  readonly calls: CallOptions;
}

export const unavailable = (message: string): HoldfastError =>
  new HoldfastError({ code: "UNAVAILABLE", message, retryable: true });

/** Stored notes may be unmasked, because an upgrade keeps the notes as they are. */
const shown = (text: string, maxBytes: number): string => within(maskSecrets(text), maxBytes);

/** Rejects unless the answers come from a node that has a leader. */
export async function survey(
  surveyor: Surveyor,
  progress: Progress,
): Promise<Omit<Observation, "wallMs" | "monotonicMs">> {
  const { client, only, calls } = surveyor;
  // The list is a linearizable read, so a lagging node catches up before it is asked for findings.
  const listed = await listJobs(surveyor);
  const diagnosis = await client.call("diagnosis.list", { limit: MAX_FINDINGS }, calls);
  if (diagnosis.lastKnown !== undefined) throw unavailable("the node knows no leader");
  const jobs = new Map<string, JobFacts>();
  let lookups = 0;
  for (const [name, job] of listed) {
    const facts = factsOf(job);
    const isNews = facts.isExcused !== true && hasFailed(progress, name, facts.failures);
    const isRead = isNews && lookups++ < MAX_LOOKUPS;
    const count = isRead ? failureGrowth(progress, name, facts.failures) : 0;
    jobs.set(name, isRead ? { ...facts, ...(await lastFailure(surveyor, job, count)) } : facts);
  }
  // A finding about the whole cluster is named after the cluster ID, which no prefix refers to.
  const isSelected = ({ code, kind, name }: Found): boolean =>
    kind === "cluster"
      ? only.includes("") || code === TOKEN_EXPIRES
      : only.some(prefix => name.startsWith(prefix)) && !name.startsWith(NOTIFY_PREFIX);
  const { findings, total } = diagnosis;
  return {
    findings: findings.flatMap(foundOf).filter(isSelected),
    isCutOff: total > findings.length && findings.at(-1)?.severity !== "notice",
    jobs,
  };
}

async function listJobs({ client, only, calls }: Surveyor): Promise<Map<string, Job>> {
  const jobs = new Map<string, Job>();
  for (const prefix of only) {
    const params = { prefix, runs: 0, limit: JOBS_PER_PAGE, onlyVisible: true };
    for (let from = {}, more = true; more && jobs.size < MAX_JOBS; ) {
      const page = await client.call("job.list", { ...params, ...from }, calls);
      for (const job of page.jobs) jobs.set(textOf(job.job), job);
      const after = page.next ?? page.jobs.at(-1)?.job;
      from = { after };
      more = page.more && after !== undefined;
    }
  }
  return jobs;
}

function factsOf({ description, source, paused, lastSuccessAtMs, totals, ...job }: Job): JobFacts {
  return {
    label: {
      ...(description ? { description: maskSecrets(description) } : {}),
      ...(source ? { source } : {}),
    },
    isPaused: paused !== undefined,
    lastSuccessMs: lastSuccessAtMs ?? 0,
    ...(totals === undefined ? {} : { failures: totals.failed + totals.abandoned }),
    isExcused: job.failuresMuted === true,
  };
}

function foundOf(finding: Finding): Found[] {
  const { code, kind, muted, sinceMs = 0 } = finding;
  const { severity } = muted ?? finding;
  // A node that has a leader again can still return an older survey.
  if (severity === "notice" || code === "no-majority") return [];
  // `RestoreWatch` reports a restore.
  if (code === CLUSTER_RESTORED) return [];
  if (code === "member-away" && sinceMs < RESTART_MS) return [];
  const [name, details] = [textOf(finding.name), detailsOf(finding)];
  const mayBeRestart = code === "member-behind" && sinceMs < RESTART_MS;
  // A finding lists scheduled times only if their runs have failed for good.
  const isRetried = code === "run-failed" && finding.times === undefined;
  const isMuted = muted !== undefined;
  return [{ code, kind, name, severity, isMuted, mayBeRestart, isRetried, details }];
}

function detailsOf(finding: Finding): Details {
  const { code, summary, cause, advice, command, times, affectedCount, tenantCount } = finding;
  const { stalledTenantCount, newestTenant } = finding;
  const slot = code === "run-failed" ? times?.[0]?.slot : undefined;
  return {
    ...(summary === undefined ? {} : { summary: shown(summary, MAX_SENTENCE_BYTES) }),
    cause: shown(cause, MAX_CAUSE_BYTES),
    advice: within(advice, MAX_SENTENCE_BYTES),
    // A shortened command would do something else.
    ...(command !== undefined && within(command, MAX_SENTENCE_BYTES) === command
      ? { command }
      : {}),
    ...(slot === undefined ? {} : { slot }),
    ...(affectedCount === undefined ? {} : { affectedCount }),
    ...(tenantCount === undefined ? {} : { tenantCount }),
    ...(stalledTenantCount === undefined ? {} : { stalledTenantCount }),
    ...(newestTenant === undefined ? {} : { newestTenant: shown(newestTenant, MAX_TENANT_BYTES) }),
  };
}

/** Leaves out the attempts whose retry was stopped, because the job's totals count only the stop. */
function withoutStoppedRetries(attempts: readonly Attempt[]): Attempt[] {
  return attempts.filter(({ stopped }, at) => {
    const next = attempts.slice(at + 1).find(later => later.stopped || later.requested);
    return stopped === true || next === undefined || next.requested === true;
  });
}

/**
 * Describes the last of `count` new failures that no operator has caused, because its finding may
 * already be gone.
 */
async function lastFailure(
  { client, calls }: Surveyor,
  { job, definition }: Job,
  count: number,
): Promise<Pick<JobFacts, "failure" | "repair" | "isExcused">> {
  // As text, a long name with a byte order mark would be rejected, and fail the whole survey.
  const params = { job: Buffer.from(job), limit: LOOKED_AT_RUNS };
  const { runs } = await client.call("job.runs", params, calls);
  // A time that has been repeated is `done`, but still lists its failed attempt.
  const recent = runs
    .flatMap(({ slot, attempts }) =>
      withoutStoppedRetries(attempts).map(attempt => ({
        ...attempt,
        slot,
        isRepetition: attempts.slice(0, attempts.indexOf(attempt) + 1).some(one => one.requested),
      })),
    )
    .filter(({ state }) => state === "failed" || state === "abandoned")
    .sort((a, b) => (b.endedAtMs ?? 0) - (a.endedAtMs ?? 0))
    .slice(0, count);
  const last = recent.find(({ stopped }) => stopped !== true);
  // A failure whose record was not found is still reported.
  if (last === undefined && recent.length === count) return { isExcused: true };
  if (last?.endedAtMs === undefined) return {};
  const { slot, endedAtMs } = last;
  const tz = definition?.tz ?? "UTC";
  const requested = recent.find(one => !one.stopped && (one.isRepetition || isManual(one.slot)));
  const repair = requested === undefined ? {} : { repair: described(requested, tz) };
  // The list of findings lags behind the totals, but an explanation examines the job at once.
  const { findings } = await client
    .call("diagnosis.explain", { name: job }, calls)
    .catch(() => ({ findings: [] }));
  const found = findings.find(
    ({ code, times }) => code === "run-failed" && times?.some(one => one.slot === slot),
  );
  if (found === undefined) return { ...repair, failure: described(last, tz) };
  return { ...repair, failure: { atMs: endedAtMs, details: detailsOf(found) } };
}

const isManual = (slot: number): boolean => slot % 1_000 !== 0;

/** Describes a failure in the words of a finding, but without advice. */
function described(
  attempt: Attempt & { readonly slot: number; readonly isRepetition: boolean },
  tz: string,
): FailedAttempt {
  const { slot, state, owner, note, isRepetition, endedAtMs = 0 } = attempt;
  const time = argumentFor(slot - (slot % 1_000), tz);
  const scheduled = isRepetition ? "repetition of the run scheduled for" : "run scheduled for";
  const which = isManual(slot) ? "manual run of" : scheduled;
  const how = state === "failed" ? "failed" : "was abandoned";
  const run = `The ${which} ${time} ${how}${owner ? ` on ${owner}` : ""}.`;
  const cause = note ? `${run} Note: ${note}${/[.!?]$/.test(note) ? "" : "."}` : run;
  const details = {
    summary: shown(run, MAX_SENTENCE_BYTES),
    cause: shown(cause, MAX_CAUSE_BYTES),
    slot,
  };
  return { atMs: endedAtMs, details };
}
