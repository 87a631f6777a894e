/**
 * Compares the executions that the hosts of `job-kills` have logged with the cluster's records:
 *
 * - Every scheduled time has exactly one record, and every run has reached a final state.
 * - Every execution is a recorded attempt, and a host finished every run that is recorded as done.
 * - No run was repeated after it was done. Every other repetition was requested, or followed an
 *   abandoned attempt of a job without `onAbandon: "close"`.
 * - Only stopped runs failed, and the final backfill left no other failed, abandoned, missed or
 *   skipped time.
 * - No later run began before a successful run had finished, except with `overlap: "allow"`.
 */
import type { JobRunInfo } from "holdfast-client";

export interface KilledJob {
  readonly name: string;
  /** Divides 60 or is a day, so that the scheduled times are the multiples of this interval. */
  readonly everyS: number;
  readonly overlap: "skip" | "wait" | "allow";
  readonly onAbandon: "reclaim" | "close";
  readonly workMs: number;
}

const KINDS = ["begin", "end", "request", "stop"] as const;

/**
 * A line of the file to which all hosts append when they begin or finish the work of a run. The
 * operator appends a line, with the token 0, for each time that it has requested or stopped.
 */
export interface Event {
  readonly kind: (typeof KINDS)[number];
  readonly job: string;
  readonly slot: number;
  readonly token: number;
  readonly host: string;
}

export function parseEvents(text: string): Event[] {
  const lines = text.split("\n").filter(line => line !== "");
  return lines.map(line => {
    const [word, job = "", slot, token, host = ""] = line.split(" ");
    const kind = KINDS.find(each => each === word);
    if (kind === undefined) throw new Error(`invalid line in the log: ${line}`);
    return { kind, job, slot: Number(slot), token: Number(token), host };
  });
}

export const isOpen = ({ state }: JobRunInfo): boolean =>
  state === "due" || state === "running" || state === "retrying";

export const covers = ({ slot, lastSlot = slot }: JobRunInfo, time: number): boolean =>
  slot <= time && time <= lastSlot;

/** Returns the violations for one job. `times` are its scheduled times, and `log` is in order. */
export function judge(
  job: KilledJob,
  times: readonly number[],
  records: readonly JobRunInfo[],
  log: readonly Event[],
): string[] {
  const events = log.filter(event => event.job === job.name);
  const found: string[] = [];
  const complain = (slot: number, text: string): void => {
    found.push(`${job.name} at ${new Date(slot).toISOString()}: ${text}`);
  };
  for (const time of times) {
    const count = records.filter(record => covers(record, time)).length;
    if (count !== 1) complain(time, `the scheduled time has ${count} records`);
  }
  for (const record of records)
    for (const problem of problemsOf(job, record, events)) complain(record.slot, problem);
  const begun = new Set<number>();
  for (const { slot, token, host } of events.filter(({ kind }) => kind === "begin")) {
    const attempts = records.find(record => record.slot === slot)?.attempts ?? [];
    if (!attempts.some(attempt => attempt.token === token))
      complain(slot, `${host} began attempt ${token}, which is not recorded`);
    if (begun.has(token)) complain(slot, `attempt ${token} began twice`);
    begun.add(token);
  }
  return found;
}

/** Each attempt after the first must be a takeover, or must use up one of the `requests`. */
function* repetitionsOf(job: KilledJob, { attempts }: JobRunInfo, requests: number) {
  let unused = requests;
  for (const [at, { requested }] of attempts.entries()) {
    const previous = attempts[at - 1]?.state;
    if (previous === "done") yield "the run was repeated after it was done";
    else if (previous === "abandoned" && job.onAbandon === "reclaim") continue;
    else if (requested === true) {
      if (--unused < 0) yield "the run was repeated more often than it was requested";
    } else if (previous === "abandoned") yield "a closed run was taken over";
    else if (previous !== undefined)
      yield "the run was repeated after an attempt that was not abandoned";
  }
}

function* problemsOf(job: KilledJob, record: JobRunInfo, events: readonly Event[]) {
  const { slot, state, attempts } = record;
  if (slot % (1_000 * job.everyS) !== 0) yield "the time is not in the schedule";
  if (isOpen(record)) yield `the run is still ${state}`;
  const count = (kind: Event["kind"]): number =>
    events.filter(event => event.kind === kind && event.slot === slot).length;
  const hasFailed = state === "failed" || attempts.some(attempt => attempt.state === "failed");
  if (hasFailed && count("stop") === 0)
    yield `the run failed, although its work cannot fail and it was not stopped: ${record.note}`;
  yield* repetitionsOf(job, record, count("request"));
  if (state !== "done") return;
  const token = attempts.at(-1)?.token;
  const indexOf = (kind: Event["kind"]): number =>
    events.findIndex(event => event.kind === kind && event.token === token);
  const [begin, end] = [indexOf("begin"), indexOf("end")];
  if (begin < 0 || end < 0) yield "the run is recorded as done, but no host finished its work";
  // A lost attempt may still write its lines, so only later attempts count as overlapping.
  const isOverlapped = events.slice(0, Math.max(0, end)).some(event => event.token > (token ?? 0));
  if (job.overlap !== "allow" && isOverlapped) yield "a later run began before this run finished";
}
