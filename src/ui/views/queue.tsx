/** The queue view: item counts by state, workers, dead items and the next items. */
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import { ActionButton } from "../actions/dialog.js";
import { configureQueue, mayConfigure, pauseQueue, resumeQueue } from "../actions/queue-actions.js";
import { useRead } from "../live.js";
import { Age, Card, Command, Shown, UserText } from "../parts.js";
import { asText, commandText, countText, numberText, shown, type Text } from "../words.js";
import { QueueActivity } from "./activity.js";
import { Groups } from "./groups.js";
import { Items } from "./items.js";
import { Tenants } from "./tenants.js";
import { DeclareButton, Explained, Title } from "./title.js";
import { RecentWorkers } from "./workers.js";

type Queue = WireResultOf<"queue.inspect">;

const PARTS = [
  ["claimed", "in progress", "accent"],
  ["ready", "ready", "ready"],
  ["blocked", "waiting in group", "blocked"],
  ["delayed", "delayed", "delayed"],
  ["dead", "dead", "bad"],
] as const;

/** Tenants that were turned off remain until their items have finished. */
const hasTenants = (queue: Queue | null): boolean =>
  (queue?.tenantSettings ?? queue?.tenantCount) !== undefined;

function Amounts({ queue }: { readonly queue: Queue }) {
  const total = PARTS.reduce((sum, [part]) => sum + queue[part], 0);
  const { keepDeadMs } = queue.settings;
  let before = 0;
  return (
    <>
      <svg class="amounts" aria-hidden="true">
        {PARTS.map(([part, , color]) => {
          const x = (before / Math.max(total, 1)) * 100;
          before += queue[part];
          const width = (queue[part] / Math.max(total, 1)) * 100;
          return <rect key={part} class={color} x={`${x}%`} width={`${width}%`} height="100%" />;
        })}
      </svg>
      <ul class="legend">
        {PARTS.map(([part, label, color]) => (
          <li key={part}>
            <span class={`run ${color}`} />
            <strong>{numberText(queue[part])}</strong> {label}
          </li>
        ))}
      </ul>
      {hasTenants(queue) && (
        <p class="soft">
          Limits and pauses allow {countText(queue.claimable ?? 0, "item")} to be claimed now.
        </p>
      )}
      {queue.rate !== undefined && (
        <p class={queue.rate.limitedForMs > 0 ? "warn" : "soft"}>
          Rate limit: {numberText(queue.rate.used)} of{" "}
          {countText(queue.settings.rateLimit ?? 0, "claim")} per{" "}
          {formatDuration(queue.settings.rateWindowMs ?? 0)} used.
        </p>
      )}
      {(keepDeadMs ?? queue.expired) !== undefined && (
        <p class="soft">
          {keepDeadMs && `Dead items expire after ${formatDuration(keepDeadMs)}. `}
          {countText(queue.expired ?? 0, "dead item")} expired.
        </p>
      )}
      <p class="soft">
        {countText(queue.workerCount ?? 0, "worker")}
        {(queue.workers ?? []).length > 0 && (
          <>
            : <UserText text={(queue.workers ?? []).map(shown).join(", ")} />
          </>
        )}
        {queue.oldestMs !== undefined && (
          <>
            . The oldest item is <Age ms={queue.oldestMs} /> old.
          </>
        )}
      </p>
    </>
  );
}

const Levels = ({
  levels,
  label,
}: {
  readonly levels: NonNullable<Queue["priorities"]>;
  readonly label: string | undefined;
}) => (
  <Card title="Priorities">
    <p class="soft">
      {label === undefined ? (
        "Priorities are turned off."
      ) : (
        <>
          Label: <code>{label}</code>
        </>
      )}
    </p>
    <table>
      <thead>
        <tr>
          <th>Priority</th>
          {PARTS.map(([part, title]) => (
            <th key={part} class="n">
              {title.replace(/./, first => first.toUpperCase())}
            </th>
          ))}
          <th class="n">Longest wait</th>
        </tr>
      </thead>
      <tbody>
        {Object.entries(levels).map(([priority, level]) => (
          <tr key={priority}>
            <td data-label="">{priority}</td>
            {PARTS.map(([part, title]) => (
              <td key={part} class="n" data-label={title}>
                {numberText(level[part])}
              </td>
            ))}
            <td class="n" data-label="Longest wait">
              {level.waitingMs !== undefined && <Age ms={level.waitingMs} />}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  </Card>
);

const QueueBody = ({ queue }: { readonly queue: Queue }) => {
  const { dead, delayed } = queue;
  const name = asText(queue.name);
  return (
    <>
      <Card
        title="Items"
        aside={
          mayConfigure(name) && (
            <div class="buttons">
              {queue.settings.paused ? (
                <ActionButton label="Resume…" action={resumeQueue(name)} />
              ) : (
                <ActionButton label="Pause…" action={pauseQueue(name)} />
              )}
              <ActionButton label="Settings…" action={configureQueue(queue)} />
            </div>
          )
        }
      >
        <Amounts queue={queue} />
      </Card>
      {queue.priorities && (
        <Levels levels={queue.priorities} label={queue.settings.priorityLabel} />
      )}
      {hasTenants(queue) && <Tenants name={name} settings={queue.tenantSettings} />}
      {queue.recentWorkers !== undefined && <RecentWorkers workers={queue.recentWorkers} />}
      <Groups name={name} />
      <QueueActivity name={name} />
      {dead > 0 && <Items title="Dead items" name={name} state="dead" count={dead} />}
      {delayed > 0 && <Items title="Delayed items" name={name} state="delayed" count={delayed} />}
      <Items title="All items" name={name} />
    </>
  );
};

export function QueueView({ name }: { readonly name: Text }) {
  const queue = useRead("queue.inspect", { name: asText(name), workers: true });
  return (
    <>
      <Title kind="Queue" list="queues" name={name}>
        <DeclareButton kind="queue" name={name} />
      </Title>
      <Explained name={name} />
      <Shown of={queue}>{found => <QueueBody queue={found} />}</Shown>
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("queue", "items", name)} />
        {hasTenants(queue.result) && <Command text={commandText("queue", "tenants", name)} />}
      </Card>
    </>
  );
}
