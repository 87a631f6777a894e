/** The view of one queue item: its state, attempts, last error and whole value. */
import { withoutEmptyStack } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { ActionButton } from "../actions/dialog.js";
import { deleteItems, mayWork, purgedAs, retryItems } from "../actions/queue-actions.js";
import { useRead } from "../live.js";
import { Age, Card, Empty, Named, Owner, Rest, Shown, UserText } from "../parts.js";
import { asText, countText, dateTimeText, outputText, type Text } from "../words.js";
import { GroupLink, type Item, stateText } from "./items.js";
import { Value } from "./value.js";

interface ItemProps {
  readonly name: string;
  readonly item: Item;
}

const Fact = ({ label, children }: { label: string; children: ComponentChildren }) => (
  <>
    <dt>{label}</dt>
    <dd>{children}</dd>
  </>
);

function Facts({ name, item }: ItemProps) {
  const { state, dueInMs, atMs, group, labels = {}, numbers = [] } = item;
  const maxAttempts = useRead("queue.inspect", { name }).result?.settings.maxAttempts;
  return (
    <dl class="facts">
      <Fact label="State">
        <span class={state === "dead" ? "bad" : ""}>{stateText(item)}</span> for{" "}
        <Age ms={item.sinceMs} />
      </Fact>
      {dueInMs !== undefined && (state === "claimed" || state === "delayed") && (
        <Fact label={state === "claimed" ? "Claim expires" : "Due"}>
          in <Rest ms={dueInMs} />
          {atMs !== undefined && `, at ${dateTimeText(atMs)}`}
        </Fact>
      )}
      {item.owner !== undefined && (
        <Fact label="Worker">
          <Owner owner={item.owner} />
        </Fact>
      )}
      <Fact label="Attempts">
        {item.attempt}
        {maxAttempts !== undefined && (
          <span class="soft"> (the queue allows {countText(maxAttempts, "attempt")})</span>
        )}
      </Fact>
      <Fact label="Pushed">
        <Age ms={item.ageMs} /> ago
      </Fact>
      {item.priority && <Fact label="Priority">{item.priority}</Fact>}
      {item.dedupeKey !== undefined && (
        <Fact label="Key">
          <code>
            <UserText text={item.dedupeKey} />
          </code>
        </Fact>
      )}
      {group !== undefined && (
        <Fact label="Group">
          <GroupLink name={name} group={group} />
        </Fact>
      )}
      {Object.keys(labels).length > 0 && (
        <Fact label="Labels">
          {Object.entries(labels).map(([label, text]) => (
            <div key={label} class="name">
              <UserText text={`${label}=${text}`} />
            </div>
          ))}
        </Fact>
      )}
      {item.superseded && <Fact label="Superseded">By a later push of its key</Fact>}
      {item.crashes && <Fact label="Worker crashes in a row">{item.crashes}</Fact>}
      {numbers.length > 0 && (
        <Fact label="Sequence numbers">
          {numbers.map(({ name: sequence, first, last }) => (
            <div key={`${sequence} ${first}`}>
              <UserText text={sequence} />: {first === last ? first : `${first} to ${last}`}
            </div>
          ))}
        </Fact>
      )}
    </dl>
  );
}

function Actions({ name, item }: ItemProps) {
  const state = purgedAs(item.state);
  if (!mayWork(name) || state === null) return null;
  const chosen = { name, group: undefined, state, ids: [item.id], count: 1 };
  return (
    <div class="buttons">
      {state !== "waiting" && <ActionButton label="Retry…" action={retryItems(chosen)} />}
      <ActionButton label="Delete…" action={deleteItems(chosen)} />
    </div>
  );
}

const ItemBody = ({ name, item }: ItemProps) => (
  <>
    <Card title="Details" aside={<Actions name={name} item={item} />}>
      <Facts name={name} item={item} />
    </Card>
    {item.error !== undefined && (
      <Card title="Last error">
        <pre class="bad">{withoutEmptyStack(outputText(item.error))}</pre>
      </Card>
    )}
    <Card title="Value">
      <Value value={item.value} fileName={`item-${item.id}`} />
    </Card>
  </>
);

export function ItemView({ name: queue, id }: { readonly name: Text; readonly id: number }) {
  const name = asText(queue);
  const reading = useRead("queue.items", { name, afterId: id - 1, limit: 1 });
  return (
    <>
      <div class="head">
        <p class="soft">
          Item of the queue <Named kind="queue" name={name} />
        </p>
        <h1>Item {id}</h1>
      </div>
      <Shown of={reading}>
        {({ items: [item] }) =>
          // If the item is gone, the node returns the next item.
          item?.id === id ? (
            <ItemBody name={name} item={item} />
          ) : (
            <Empty>The queue does not contain this item. It may be completed or deleted.</Empty>
          )
        }
      </Shown>
    </>
  );
}
