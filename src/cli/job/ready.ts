/** Tells the operator, once a worker has started, when its job will run. */
import type { JobInfo } from "holdfast-client";
import type { JobHost } from "./host.js";
import { describePause } from "./tables.js";
import { zonedTime } from "./times.js";

/** Returns null on any error, because a role may permit running a job but not inspecting it. */
export const inspectJob = (host: JobHost, job: string): Promise<JobInfo | null> =>
  host.client
    .schedule(job)
    .inspect({ runs: 0 })
    .catch(() => null);

export function announceReady(host: JobHost, job: string, info: JobInfo | null): void {
  const { nextRunAtMs, paused, definition } = info ?? {};
  const zone = definition?.tz ?? "UTC";
  const next = nextRunAtMs === undefined ? "" : `; next run ${zonedTime(nextRunAtMs, zone)}`;
  const message =
    paused === undefined
      ? `waiting for runs${next}`
      : `paused ${describePause(paused, zone)}; to resume it, run holdfast job resume ${job}`;
  host.announcerOf(job)("ready", message, { nextRunAtMs, paused });
}
