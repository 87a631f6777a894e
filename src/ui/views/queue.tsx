/** The queue view: its findings, counts and plots, and below them the tabs. */
import { formatDuration, type WireResultOf } from "holdfast-protocol";
import { ActionButton } from "../actions/dialog.js";
import { configureQueue, mayConfigure, pauseQueue, resumeQueue } from "../actions/queue-actions.js";
import { useRead } from "../live.js";
import { Age, Command, Shown } from "../parts.js";
import type { QueueTab } from "../route.js";
import { asText, commandText, countText, numberText, type Text } from "../words.js";
import { QueuePlots } from "./activity.js";
import { ITEM_STATES } from "./items.js";
import { hasTenants, QueueTabs } from "./queue-tabs.js";
import { DeclareButton, Explained, Title } from "./title.js";

type Queue = WireResultOf<"queue.inspect">;

const PARTS = [
  ["claimed", "accent"],
  ["ready", "ready"],
  ["blocked", "blocked"],
  ["delayed", "delayed"],
  ["dead", "bad"],
] as const;

function Amounts({ queue }: { readonly queue: Queue }) {
  const total = PARTS.reduce((sum, [part]) => sum + queue[part], 0);
  let before = 0;
  return (
    <>
      <ul class="legend">
        {PARTS.map(([part, color]) => (
          <li key={part}>
            <span class={`run ${color}`} />
            <strong>{numberText(queue[part])}</strong> {ITEM_STATES[part]}
          </li>
        ))}
      </ul>
      <svg class="amounts" aria-hidden="true">
        {PARTS.map(([part, color]) => {
          const x = (before / Math.max(total, 1)) * 100;
          before += queue[part];
          const width = (queue[part] / Math.max(total, 1)) * 100;
          return <rect key={part} class={color} x={`${x}%`} width={`${width}%`} height="100%" />;
        })}
      </svg>
    </>
  );
}

function Notes({ queue }: { readonly queue: Queue }) {
  const { keepDeadMs, rateLimit = 0, rateWindowMs = 0, paused } = queue.settings;
  return (
    <p class="soft">
      {paused && <span class="warn">The queue is paused. </span>}
      {countText(queue.workerCount ?? 0, "worker")}.{" "}
      {queue.oldestMs !== undefined && (
        <>
          The oldest item is <Age ms={queue.oldestMs} /> old.{" "}
        </>
      )}
      {hasTenants(queue) &&
        `Limits and pauses allow ${countText(queue.claimable ?? 0, "item")} to be claimed now. `}
      {queue.rate !== undefined && (
        <span class={queue.rate.limitedForMs > 0 ? "warn" : ""}>
          Rate limit: {numberText(queue.rate.used)} of {countText(rateLimit, "claim")} per{" "}
          {formatDuration(rateWindowMs)} used.{" "}
        </span>
      )}
      {keepDeadMs && `Dead items expire after ${formatDuration(keepDeadMs)}. `}
      {(keepDeadMs ?? queue.expired) !== undefined &&
        `${countText(queue.expired ?? 0, "dead item")} expired.`}
    </p>
  );
}

const Buttons = ({ name, queue }: { readonly name: string; readonly queue: Queue }) => (
  <>
    {queue.settings.paused ? (
      <ActionButton label="Resume…" action={resumeQueue(name)} />
    ) : (
      <ActionButton label="Pause…" action={pauseQueue(name)} />
    )}
    <ActionButton label="Settings…" action={configureQueue(queue)} />
  </>
);

interface Props {
  readonly name: Text;
  readonly tab?: QueueTab | undefined;
  readonly find?: string | undefined;
}

export function QueueView({ name: text, tab, find }: Props) {
  const name = asText(text);
  const reading = useRead("queue.inspect", { name, workers: true });
  const { result } = reading;
  return (
    <>
      <Title kind="Queue" list="queues" name={text}>
        {result && mayConfigure(name) && <Buttons name={name} queue={result} />}
        <DeclareButton kind="queue" name={text} />
      </Title>
      <Explained name={text} isBrief />
      <Shown of={reading}>
        {queue => (
          <>
            <section class="card" aria-label="Counts and the last hour">
              <Amounts queue={queue} />
              <Notes queue={queue} />
              <QueuePlots name={name} />
            </section>
            <QueueTabs name={name} queue={queue} tab={tab} find={find} />
          </>
        )}
      </Shown>
      <details class="commands">
        <summary class="soft">On the command line</summary>
        <Command text={commandText("why", text)} />
        <Command text={commandText("queue", "items", text)} />
        {hasTenants(result) && <Command text={commandText("queue", "tenants", text)} />}
      </details>
    </>
  );
}
