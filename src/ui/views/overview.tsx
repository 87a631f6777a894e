/** The overview: problems that need attention, followed by the first entries of each list. */

import type { ComponentChildren } from "preact";
import { isAccessKnown } from "../access.js";
import { type KeySample, sampleKeys } from "../key-reads.js";
import { useRead } from "../live.js";
import { HERE } from "../namespace.js";
import { Card, Command, Link, Shown } from "../parts.js";
import { type List, listOf } from "../route.js";
import { type SlowReading, useRepeated } from "../slow-read.js";
import { shown } from "../words.js";
import { ElectionTable } from "./elections.js";
import { JobTable } from "./jobs.js";
import { KeyTable } from "./keys.js";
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
  readonly more: boolean;
  readonly children: ComponentChildren;
}

const Part = ({ view, title, isEmpty, more, children }: PartProps) =>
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
      {more && <p class="soft">Only the first entries are shown.</p>}
    </Card>
  );

const First = () => (
  <Card title={`No activity${HERE} yet`}>
    <p>Acquire a lock to see it here:</p>
    <Command text="holdfast lock jobs/42 -- sleep 60" />
  </Card>
);

/** Returns null until the permissions are known, because a denied read would be audited. */
function useKeySamples(): SlowReading<readonly KeySample[] | null> {
  const isKnown = isAccessKnown();
  return useRepeated(isKnown, async signal => (isKnown ? sampleKeys("", signal) : null));
}

export function Overview() {
  // Each of the sets below takes one entry, which is left out.
  const locks = useLocks({ limit: 2 * FEW });
  const queues = useQueues({ limit: FEW });
  const jobs = useRead("job.list", { limit: FEW, runs: 12, onlyVisible: true });
  const elections = useRead("election.list", { limit: FEW });
  const setPage = useRead("partition.list", { limit: FEW, onlyVisible: true }).result;
  const sets = setPage?.sets ?? [];
  const { result: samples, error } = useKeySamples();
  // Permissions can overlap.
  const keys = [
    ...new Map(
      samples?.flatMap(({ records }) => records.map(one => [String(one.key), one])),
    ).values(),
  ];
  const isCut = samples?.some(({ more }) => more) === true;
  // Partitions are also locks, and should appear only once.
  const plainLocks = (locks.result?.locks ?? []).filter(
    ({ name }) => !sets.some(set => set.name === PARTITION.exec(shown(name))?.[1]),
  );
  const isEmpty =
    samples?.every(({ records }) => records.length === 0) === true &&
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
        {({ more }) => (
          <Part
            view="locks"
            title="Locks"
            isEmpty={plainLocks.length === 0}
            more={more || plainLocks.length > FEW}
          >
            <LockTable locks={plainLocks.slice(0, FEW)} />
          </Part>
        )}
      </Shown>
      <Shown of={queues}>
        {({ queues: found, more }) => (
          <Part view="queues" title="Queues" more={more} isEmpty={found.length === 0}>
            <QueueTable queues={found} />
          </Part>
        )}
      </Shown>
      <Shown of={jobs}>
        {({ jobs: found, more }) => (
          <Part view="jobs" title="Jobs" more={more} isEmpty={found.length === 0}>
            <JobTable jobs={found} />
          </Part>
        )}
      </Shown>
      <Part
        view="sets"
        title="Partitions"
        more={setPage?.more === true}
        isEmpty={sets.length === 0}
      >
        <SetTable sets={sets} />
      </Part>
      <Shown of={elections}>
        {({ elections: found, more }) => (
          <Part view="elections" title="Elections" more={more} isEmpty={found.length === 0}>
            <ElectionTable elections={found} />
          </Part>
        )}
      </Shown>
      <Part
        view="keys"
        title="Keys"
        isEmpty={keys.length === 0 && !isCut && error === null}
        more={keys.length > FEW}
      >
        {keys.length > 0 && <KeyTable records={keys.slice(0, FEW)} />}
        {isCut && keys.length <= FEW && (
          <p class="soft">The keys of locks are hidden, and other keys may follow them.</p>
        )}
        {error && <p class="soft">{error.message}</p>}
      </Part>
    </>
  );
}
