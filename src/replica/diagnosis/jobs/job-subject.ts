/** What the findings about a job with a definition share: their input, and their wording. */
import type { Job, JobRun } from "../../../state/index.js";
import { timeText } from "../../features/jobs/run-texts.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { shownNote, shownText } from "../findings/words.js";

export interface JobSubject {
  readonly moment: Moment;
  readonly job: Job;
  /** Returns up to `limit` records whose slot is below `before`, newest first. */
  readonly runs: (limit: number, before?: number) => readonly JobRun[];
}

type Found = Pick<Finding, "code" | "advice"> & { readonly summary: string } & Partial<Finding>;

/** Completes a finding. By default it is a warning, and suggests `holdfast job show`. */
export const jobFinding = (
  { moment, job: { name } }: JobSubject,
  { summary, details, ...found }: Found,
): Finding => ({
  kind: "job",
  name,
  severity: "warning",
  waitingCount: 0,
  ...command(moment, "job", "show", name),
  ...stated(summary, details),
  ...found,
});

export const since = ({ moment }: JobSubject, atMs: number): { sinceMs: number } => ({
  sinceMs: Math.max(0, moment.wallMs - atMs),
});

export const jobTime = ({ job }: JobSubject, ms: number): string => timeText(ms, job.definition.tz);

export const onHost = ({ bytes }: Moment, owner = ""): string =>
  owner === "" ? "" : ` on ${shownText(bytes, owner)}`;

/** Joins the sentences that are not empty. */
export const sentences = (...all: readonly string[]): string =>
  all.filter(one => one !== "").join(" ");

/** Returns an attempt's note as a sentence. */
export function noteText({ bytes }: Moment, note: string): string {
  const text = shownNote(bytes, note);
  return note === "" ? "" : `Note: ${text}${/[.!?]$/.test(text) ? "" : "."}`;
}

export const CHECK_SCHEDULER =
  "Check that cron, or the service that starts the job, is running. If the job has been retired, use holdfast job forget.";
