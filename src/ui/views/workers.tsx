/** The workers of a queue, and their recent successes and failures. */
import type { WireResultOf } from "holdfast-protocol";
import { Card, Empty, Owner, UserText } from "../parts.js";
import { countText, numberText, shown } from "../words.js";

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

export function Workers({ queue }: { readonly queue: WireResultOf<"queue.inspect"> }) {
  const { workers = [], workerCount = 0, recentWorkers = [] } = queue;
  return (
    <Card title="Workers in the last 15 minutes">
      <p class="soft">
        Now {countText(workerCount, "worker")}
        {workers.length > 0 && ": "}
        <UserText text={workers.map(shown).join(", ")} />
      </p>
      {recentWorkers.length === 0 ? (
        <Empty>No attempt has ended.</Empty>
      ) : (
        <table>
          <thead>
            <tr>
              <th>Worker</th>
              <th class="n">Done</th>
              <th class="n">Failed</th>
            </tr>
          </thead>
          <tbody>
            {recentWorkers.map((worker, at) => (
              <WorkerRow key={at} worker={worker} />
            ))}
          </tbody>
        </table>
      )}
    </Card>
  );
}
