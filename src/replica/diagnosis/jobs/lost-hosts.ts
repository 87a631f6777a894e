/**
 * Reports the hosts of a crontab that crashed and have not returned. A worker that shuts down
 * leaves its job's list, whereas a crashed worker stays listed until the list next changes.
 */
import { type Job, liveWorkers, type ReadonlyState } from "../../../state/index.js";
import type { Finding } from "../findings/finding.js";
import { shownText } from "../findings/words.js";
import { type JobSubject, jobFinding } from "./job-subject.js";

/** A host may take this long to restart. */
const RESTART_MS = 120_000;

/** Removes the process ID from a default owner, `user@host:pid`. */
const hostOf = ({ owner }: Job["workers"][number]): string => owner.replace(/:\d+$/, "");

/** Only a crontab's jobs have a source. Other workers often exit without leaving the list. */
export function lostHosts(state: ReadonlyState, job: Job): string[] {
  if (job.workers.length < 2 || !state.descriptions.get(job.name)?.source) return [];
  const live = liveWorkers(state, job);
  // The loss of all hosts is reported as `no-worker`.
  if (live.length === 0 || live.length === job.workers.length) return [];
  const lost = new Set(job.workers.map(hostOf));
  for (const worker of live) lost.delete(hostOf(worker));
  return [...lost].sort();
}

/** The cause is equal for all jobs of these hosts, which lets a survey list it only once. */
export function lostHostFinding(
  subject: JobSubject,
  hosts: readonly string[],
  sinceMs: number,
): Finding | null {
  const { bytes, isQuiet } = subject.moment;
  if (sinceMs < RESTART_MS || isQuiet) return null;
  return jobFinding(subject, {
    code: "host-lost",
    summary: `The cluster has lost contact with the cron host ${shownText(bytes, hosts.join(", "))}.`,
    details: "The other hosts run the crontab's jobs.",
    sinceMs,
    advice:
      "Start holdfast cron there again. If a lost host has been retired, restart holdfast cron on another host.",
  });
}
