/** Scheduled jobs with their last runs. */
import type { WireResultOf } from "holdfast-protocol";
import { useRead } from "../live.js";
import { Empty, Named, Shown } from "../parts.js";
import { shown, slotText } from "../words.js";
import { ListHead, More } from "./list.js";

type Jobs = WireResultOf<"slot.jobs">["jobs"];
export type Run = WireResultOf<"slot.list">["runs"][number];

export const STATES = {
  running: ["running", "accent"],
  done: ["done", "ok"],
  failed: ["failed", "bad"],
  abandoned: ["abandoned", "warn"],
} as const;

/** Shows one marker per run, newest on the right, with a label for screen readers. */
const Runs = ({ runs }: { readonly runs: readonly Run[] }) => (
  <span class="runs">
    {runs.toReversed().map(({ slot, state, note }) => (
      <span
        key={slot}
        class={`run ${STATES[state][1]}`}
        role="img"
        aria-label={`${slotText(slot)}: ${state}`}
        title={`${slotText(slot)}: ${state}${note === undefined ? "" : `, ${shown(note)}`}`}
      />
    ))}
  </span>
);

export const JobTable = ({ jobs }: { readonly jobs: Jobs }) => (
  <table>
    <thead>
      <tr>
        <th>Job</th>
        <th>Recent runs</th>
        <th class="n">Last run</th>
      </tr>
    </thead>
    <tbody>
      {jobs.map(({ job, lastRuns = [] }) => {
        const [last] = lastRuns;
        return (
          <tr key={String(job)}>
            <td data-label="">
              <Named kind="job" name={job} />
            </td>
            <td data-label="Recent runs">
              <Runs runs={lastRuns} />
            </td>
            <td class="n" data-label="Last run">
              {last !== undefined && (
                <>
                  <span class={STATES[last.state][1]}>{last.state}</span> {slotText(last.slot)}
                </>
              )}
            </td>
          </tr>
        );
      })}
    </tbody>
  </table>
);

export function JobsView({ search }: { readonly search: string }) {
  const reading = useRead("slot.jobs", {
    limit: 200,
    runs: 12,
    onlyVisible: true,
    ...(search === "" ? {} : { prefix: search }),
  });
  return (
    <>
      <ListHead view="jobs" title="Jobs" search={search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ jobs, more }) =>
            jobs.length === 0 ? (
              <Empty>{search === "" ? "No job has run." : "No matching jobs."}</Empty>
            ) : (
              <>
                <JobTable jobs={jobs} />
                <More more={more} />
              </>
            )
          }
        </Shown>
      </div>
    </>
  );
}
