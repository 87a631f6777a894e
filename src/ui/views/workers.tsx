/** The recent successes and failures of a queue's workers. */
import type { WireResultOf } from "holdfast-protocol";
import { Card, Owner, UserText } from "../parts.js";
import { numberText } from "../words.js";

type Worker = NonNullable<WireResultOf<"queue.inspect">["recentWorkers"]>[number];

const WorkerRow = ({ worker }: { readonly worker: Worker }) => (
  <tr>
    <td data-label="">
      <Owner owner={worker.owner} />
      {worker.isFailing === true && (
        <div class="warn">This worker keeps failing while other workers succeed.</div>
      )}
      {worker.lastError !== undefined && (
        <div class="bad">
          <UserText text={worker.lastError} />
        </div>
      )}
    </td>
    <td class="n" data-label="Done">
      {numberText(worker.done)}
    </td>
    <td class={worker.failed > 0 ? "n bad" : "n void"} data-label="Failed">
      {numberText(worker.failed)}
    </td>
  </tr>
);

export const RecentWorkers = ({ workers }: { readonly workers: readonly Worker[] }) => (
  <Card title="Workers in the last 15 minutes">
    <table>
      <thead>
        <tr>
          <th>Worker</th>
          <th class="n">Done</th>
          <th class="n">Failed</th>
        </tr>
      </thead>
      <tbody>
        {workers.map((worker, at) => (
          <WorkerRow key={at} worker={worker} />
        ))}
      </tbody>
    </table>
  </Card>
);
