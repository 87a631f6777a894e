/** The work queues with their workers. */

import type { WireParamsOf, WireResultOf } from "holdfast-protocol";
import { type Reading, useRead } from "../live.js";
import { Age, Empty, Named, Shown } from "../parts.js";
import type { ListPlace } from "../route.js";
import { countText, numberText, shown } from "../words.js";
import { emptyText, ListHead, NamePager, rangeOf } from "./list.js";

type Queues = WireResultOf<"queue.list">["queues"];

/** Reads the visible queues with their workers, including the empty queues that are in use. */
export const useQueues = (params: WireParamsOf<"queue.list">): Reading<"queue.list"> =>
  useRead("queue.list", { ...params, workers: true, onlyVisible: true, includeEmpty: true });

export const QueueTable = ({ queues }: { readonly queues: Queues }) => (
  <table>
    <thead>
      <tr>
        <th>Queue</th>
        <th>Workers</th>
        <th class="n">Ready</th>
        <th class="n">Waiting in group</th>
        <th class="n">In progress</th>
        <th class="n">Delayed</th>
        <th class="n">Dead</th>
        <th class="n">Oldest</th>
      </tr>
    </thead>
    <tbody>
      {queues.map(({ name, settings, workers = [], workerCount = 0, ready, blocked, ...queue }) => (
        <tr key={name}>
          <td data-label="">
            <Named kind="queue" name={name} />
            {queue.tenantCount !== undefined && (
              <span class="soft"> {countText(queue.tenantCount, "tenant")}</span>
            )}
            {settings.paused && <span class="warn"> paused</span>}
            {queue.blockedGroups !== undefined && (
              <span class="bad"> {countText(queue.blockedGroups, "blocked group")}</span>
            )}
          </td>
          <td data-label="Workers">
            {workerCount === 0 ? (
              <span class="soft">none</span>
            ) : (
              <span title={workers.map(shown).join(", ")}>{numberText(workerCount)}</span>
            )}
          </td>
          <td class="n" data-label="Ready">
            {numberText(ready)}
            {queue.tenantCount !== undefined && queue.claimable !== ready && (
              <span class="soft"> ({numberText(queue.claimable ?? 0)} claimable)</span>
            )}
          </td>
          <td class="n" data-label="Waiting in group">
            {numberText(blocked)}
          </td>
          <td class="n" data-label="In progress">
            {numberText(queue.claimed)}
          </td>
          <td class="n" data-label="Delayed">
            {numberText(queue.delayed)}
          </td>
          <td class={queue.dead > 0 ? "n bad" : "n"} data-label="Dead">
            {numberText(queue.dead)}
          </td>
          <td class="n" data-label="Oldest">
            {queue.oldestMs === undefined ? "–" : <Age ms={queue.oldestMs} />}
          </td>
        </tr>
      ))}
    </tbody>
  </table>
);

export function QueuesView(at: ListPlace) {
  const reading = useQueues({ limit: 200, ...rangeOf(at) });
  return (
    <>
      <ListHead view="queues" title="Queues" search={at.search} filter="Filter by prefix" />
      <div class="card">
        <Shown of={reading}>
          {({ queues, more, next }) => (
            <>
              {queues.length > 0 && <QueueTable queues={queues} />}
              {queues.length === 0 && !more && <Empty>{emptyText(at, "queues")}</Empty>}
              <NamePager at={at} next={more ? (next ?? queues.at(-1)?.name) : undefined} />
            </>
          )}
        </Shown>
      </div>
    </>
  );
}
