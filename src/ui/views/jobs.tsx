/** Jobs with their schedules, workers and last runs. */

import { isManual, type Job, jobTime, runTimes, scheduleText, zoned } from "../job-times.js";
import { useRead } from "../live.js";
import { Description, Empty, Named, Shown } from "../parts.js";
import type { ListPlace } from "../route.js";
import { countText, numberText, shown } from "../words.js";
import { emptyText, ListHead, NamePager, rangeOf } from "./list.js";
import { COLORS } from "./run-states.js";

/** Shows one marker per record, newest on the right, with a label for screen readers. */
const Runs = ({ job }: { readonly job: Job }) => (
  <span class="runs">
    {job.lastRuns.toReversed().map(run => {
      const manual = isManual(zoned(job), run.slot) ? " (manual run)" : "";
      const label = `${runTimes(zoned(job), run)}${manual}: ${run.state}`;
      return (
        <span
          key={run.slot}
          class={`run ${COLORS[run.state]}`}
          role="img"
          aria-label={label}
          title={run.note === undefined ? label : `${label}, ${shown(run.note)}`}
        />
      );
    })}
  </span>
);

export function NextRun({ job }: { readonly job: Job }) {
  const { paused, nextRunAtMs } = job;
  const time = (ms: number) => <span class="time">{jobTime(zoned(job), ms)}</span>;
  if (paused === undefined) return nextRunAtMs === undefined ? <>–</> : time(nextRunAtMs);
  return (
    <span class="warn">
      paused{paused.untilMs !== undefined && <> until {time(paused.untilMs)}</>}
    </span>
  );
}

function WorkerCount({ job: { definition, workers, paused } }: { readonly job: Job }) {
  if (definition === undefined || definition.external === true) return <>–</>;
  const isLacking = workers.length === 0 && paused === undefined;
  const differing = workers.filter(({ declared }) => declared?.definition !== undefined).length;
  return (
    <>
      <span class={isLacking ? "warn" : ""}>{numberText(workers.length)}</span>
      {differing > 0 && (
        <span class="warn aside">{countText(differing, "disagrees", "disagree")}</span>
      )}
    </>
  );
}

function JobRow({ job }: { readonly job: Job }) {
  const { definition, lastRuns } = job;
  const [last] = lastRuns;
  return (
    <tr>
      <td data-label="">
        <Named kind="job" name={job.job} />
        <Description text={job.description} />
      </td>
      <td data-label="Schedule">
        {definition === undefined ? (
          <span class="soft">not stored</span>
        ) : (
          <>
            <code>{scheduleText(definition)}</code> <span class="soft">{definition.tz}</span>
          </>
        )}
      </td>
      <td data-label="Next run">
        <NextRun job={job} />
      </td>
      <td data-label="Recent runs">
        <Runs job={job} />{" "}
        {last !== undefined && (
          <span class={COLORS[last.state]} title={runTimes(zoned(job), last)}>
            {last.state}
          </span>
        )}
      </td>
      <td class="n" data-label="Workers">
        <WorkerCount job={job} />
      </td>
    </tr>
  );
}

export const JobTable = ({ jobs }: { readonly jobs: readonly Job[] }) => (
  <table>
    <thead>
      <tr>
        <th>Job</th>
        <th>Schedule</th>
        <th>Next run</th>
        <th>Recent runs</th>
        <th class="n">Workers</th>
      </tr>
    </thead>
    <tbody>
      {jobs.map(job => (
        <JobRow key={String(job.job)} job={job} />
      ))}
    </tbody>
  </table>
);

export function JobsView(at: ListPlace) {
  const reading = useRead("job.list", { limit: 200, runs: 12, onlyVisible: true, ...rangeOf(at) });
  return (
    <>
      <ListHead view="jobs" title="Jobs" search={at.search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ jobs, more, next }) => (
            <>
              {jobs.length > 0 && <JobTable jobs={jobs} />}
              {jobs.length === 0 && !more && <Empty>{emptyText(at, "jobs")}</Empty>}
              <NamePager at={at} next={more ? (next ?? jobs.at(-1)?.job) : undefined} />
            </>
          )}
        </Shown>
      </div>
    </>
  );
}
