/** The queue view: item counts by state, workers, dead items and the next items. */
import type { WireResultOf } from "holdfast-protocol";
import { type Action, proposed } from "../actions/action.js";
import {
  configureQueue,
  deleteItem,
  mayConfigure,
  mayWork,
  pauseQueue,
  requeue,
  resumeQueue,
} from "../actions/queue-actions.js";
import { useRead } from "../live.js";
import { Age, Card, Command, Empty, Owner, Shown, UserText } from "../parts.js";
import { asText, commandText, countText, numberText, shown, type Text } from "../words.js";
import { QueueActivity } from "./activity.js";
import { Explained, Title } from "./title.js";

type Queue = WireResultOf<"queue.inspect">;
type Item = WireResultOf<"queue.items">["items"][number];

/**
 * More items are read than shown, because the list of next items omits any dead items in the
 * result.
 */
const ITEMS_READ = 50;
const ITEMS_SHOWN = 15;
const SHOWN_LETTERS = 300;
const valueText = ({ value }: Item): string => shown(value).slice(0, SHOWN_LETTERS);

const Button = ({ label, action, kind = "" }: { label: string; action: Action; kind?: string }) => (
  <button
    type="button"
    class={kind}
    onClick={() => {
      proposed.value = action;
    }}
  >
    {label}
  </button>
);

const PARTS = [
  ["claimed", "in progress", "accent"],
  ["ready", "ready", "ready"],
  ["blocked", "blocked by their group", "blocked"],
  ["delayed", "delayed", "delayed"],
  ["dead", "dead", "bad"],
] as const;

function Amounts({ queue }: { readonly queue: Queue }) {
  const total = PARTS.reduce((sum, [part]) => sum + queue[part], 0);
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

const ItemRow = ({ name, item }: { readonly name: Text; readonly item: Item }) => (
  <tr>
    <td data-label="">
      <code>
        <UserText text={valueText(item)} />
      </code>
      {item.group !== undefined && (
        <div class="soft">
          group <UserText text={item.group} />
        </div>
      )}
      {item.error !== undefined && (
        <div class="bad">
          <UserText text={item.error} />
        </div>
      )}
    </td>
    <td data-label="State">
      {item.state}
      {item.owner !== undefined && (
        <div class="soft">
          <Owner owner={item.owner} />
        </div>
      )}
    </td>
    <td class="n" data-label="Attempts">
      {item.attempt}
    </td>
    <td class="n" data-label="Age">
      <Age ms={item.ageMs} />
    </td>
    <td class="n" data-label="">
      {item.state === "dead" && mayWork(name) && (
        <span class="buttons">
          <Button label="Retry…" action={requeue(name, item.id)} />
          <Button
            label="Delete…"
            action={deleteItem(name, item.id, valueText(item))}
            kind="danger"
          />
        </span>
      )}
    </td>
  </tr>
);

function Items({ name, isDead }: { readonly name: Text; readonly isDead: boolean }) {
  const only = isDead ? { state: "dead" as const } : {};
  const reading = useRead("queue.items", { name: asText(name), limit: ITEMS_READ, ...only });
  return (
    <Shown of={reading}>
      {({ items: found, more }) => {
        const fitting = found.filter(({ state }) => isDead || state !== "dead");
        const items = fitting.slice(0, ITEMS_SHOWN);
        return items.length === 0 ? (
          <Empty>None.</Empty>
        ) : (
          <>
            <table>
              <thead>
                <tr>
                  <th>Item</th>
                  <th>State</th>
                  <th class="n">Attempts</th>
                  <th class="n">Age</th>
                  <th />
                </tr>
              </thead>
              <tbody>
                {items.map(item => (
                  <ItemRow key={item.id} name={name} item={item} />
                ))}
              </tbody>
            </table>
            {(more || fitting.length > items.length) && (
              <p class="soft">Showing the first {items.length} items.</p>
            )}
          </>
        );
      }}
    </Shown>
  );
}

const QueueBody = ({ queue }: { readonly queue: Queue }) => {
  const { name, dead } = queue;
  return (
    <>
      <Card
        title="Items"
        aside={
          mayConfigure(name) && (
            <div class="buttons">
              {queue.settings.paused ? (
                <Button label="Resume…" action={resumeQueue(name)} />
              ) : (
                <Button label="Pause…" action={pauseQueue(name)} />
              )}
              <Button label="Settings…" action={configureQueue(queue)} />
            </div>
          )
        }
      >
        <Amounts queue={queue} />
      </Card>
      <QueueActivity name={name} />
      {dead > 0 && (
        <Card
          title="Dead items"
          aside={mayWork(name) && <Button label="Retry all…" action={requeue(name)} />}
        >
          <Items name={name} isDead />
        </Card>
      )}
      <Card title="Next items">
        <Items name={name} isDead={false} />
      </Card>
    </>
  );
};

export function QueueView({ name }: { readonly name: Text }) {
  const queue = useRead("queue.inspect", { name: asText(name), workers: true });
  return (
    <>
      <Title kind="Queue" list="queues" name={name} />
      <Explained name={name} />
      <Shown of={queue}>{found => <QueueBody queue={found} />}</Shown>
      <Card title="On the command line">
        <Command text={commandText("why", name)} />
        <Command text={commandText("queue", "items", name)} />
      </Card>
    </>
  );
}
