/** The overview: problems that need attention, followed by the first entries of each list. */

import type { ComponentChildren } from "preact";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Card, Command, Link, Shown } from "../parts.js";
import { type List, listOf } from "../route.js";
import { shown } from "../words.js";
import { ElectionTable } from "./elections.js";
import { JobTable } from "./jobs.js";
import { LockTable, useLocks } from "./locks.js";
import { PastProblems, Problems } from "./problems.js";
import { QueueTable, useQueues } from "./queues.js";
import { SetTable } from "./sets.js";

const FEW = 8;
const PARTITION = /^(.*)\/\d+$/;

interface PartProps {
  readonly view: List;
  readonly title: string;
  readonly isEmpty: boolean;
  readonly children: ComponentChildren;
}

const Part = ({ view, title, isEmpty, children }: PartProps) =>
  isEmpty ? null : (
    <Card
      title={title}
      aside={
        <Link to={listOf(view)} class="soft">
          All {title.toLowerCase()}
        </Link>
      }
    >
      {children}
    </Card>
  );

const First = () => (
  <Card title={`No activity${HERE} yet`}>
    <p>Acquire a lock to see it here:</p>
    <Command text="holdfast lock jobs/42 -- sleep 60" />
  </Card>
);

export function Overview() {
  const locks = useLocks({ limit: FEW });
  const queues = useQueues({ limit: FEW });
  const jobs = useRead("job.list", { limit: FEW, runs: 12, onlyVisible: true });
  const elections = useRead("election.list", { limit: FEW });
  const sets = useRead("partition.list", { limit: FEW, onlyVisible: true }).result?.sets ?? [];
  // Elections and partitions are also locks, and should appear only once.
  const elected = new Set(elections.result?.elections.map(({ name }) => JSON.stringify(name)));
  const plainLocks = (locks.result?.locks ?? []).filter(
    ({ name }) =>
      !elected.has(JSON.stringify(name)) &&
      !sets.some(set => set.name === PARTITION.exec(shown(name))?.[1]),
  );
  const isEmpty =
    sets.length === 0 &&
    locks.result?.locks.length === 0 &&
    queues.result?.queues.length === 0 &&
    jobs.result?.jobs.length === 0 &&
    elections.result?.elections.length === 0;
  return (
    <>
      <h1 class="hidden">Overview</h1>
      <Problems />
      <PastProblems />
      {isEmpty && <First />}
      <Shown of={locks}>
        {() => (
          <Part view="locks" title="Locks" isEmpty={plainLocks.length === 0}>
            <LockTable locks={plainLocks} />
          </Part>
        )}
      </Shown>
      <Shown of={queues}>
        {({ queues: found }) => (
          <Part view="queues" title="Queues" isEmpty={found.length === 0}>
            <QueueTable queues={found} />
          </Part>
        )}
      </Shown>
      <Shown of={jobs}>
        {({ jobs: found }) => (
          <Part view="jobs" title="Jobs" isEmpty={found.length === 0}>
            <JobTable jobs={found} />
          </Part>
        )}
      </Shown>
      <Part view="sets" title="Partitions" isEmpty={sets.length === 0}>
        <SetTable sets={sets} />
      </Part>
      <Shown of={elections}>
        {({ elections: found }) => (
          <Part view="elections" title="Elections" isEmpty={found.length === 0}>
            <ElectionTable elections={found} />
          </Part>
        )}
      </Shown>
    </>
  );
}
