/** Pages through the items of a queue. The listed items can be retried or deleted in bulk. */
import { signal } from "@preact/signals";
import { type WireResultOf, withoutStack } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ActionButton } from "../actions/dialog.js";
import {
  type Chosen,
  deleteItems,
  mayWork,
  purgedAs,
  retryItems,
} from "../actions/queue-actions.js";
import { type ItemQuery, useItemPage } from "../item-pages.js";
import { Age, Card, Empty, Link, Owner, Rest, Shown, UserText } from "../parts.js";
import { shown } from "../words.js";

export type Item = WireResultOf<"queue.items">["items"][number];

const PAGE = 10;
const MAX_LETTERS = 300;

/**
 * The protocol calls an item `blocked` while it waits for an earlier item of its group, which is
 * normal. The web UI reserves that word for a group that a dead item has stopped.
 */
export const ITEM_STATES: Readonly<Record<Item["state"], string>> = {
  claimed: "in progress",
  ready: "ready",
  blocked: "waiting in group",
  delayed: "delayed",
  dead: "dead",
};

export const stateText = ({ state, group }: Item): string =>
  state === "blocked" && group === undefined ? "waiting for its key" : ITEM_STATES[state];

function valueText({ value }: Item): string {
  const text = shown(value.slice(0, MAX_LETTERS + 1));
  return text.length > MAX_LETTERS ? `${text.slice(0, MAX_LETTERS)}…` : text;
}

export const GroupLink = ({ name, group }: { readonly name: string; readonly group: string }) => (
  <Link to={{ view: "queue", name, group }} class="name">
    <UserText text={group} />
  </Link>
);

export const ItemLink = ({ name, id }: { readonly name: string; readonly id: number }) => (
  <Link to={{ view: "queue", name, item: id }} class="name" title={`Show item ${id}`}>
    {id}
  </Link>
);

const Tag = ({ text }: { readonly text: string }) => (
  <span>
    <code>
      <UserText text={text} />
    </code>
  </span>
);

interface RowProps {
  readonly name: string;
  readonly item: Item;
  readonly children: ComponentChildren;
}

/** Long texts are cut off, because the item's own view shows them whole. */
const ItemRow = ({ name, item, children }: RowProps) => (
  <tr>
    <td data-label="" class="id">
      {children} <ItemLink name={name} id={item.id} />
    </td>
    <td data-label="">
      <code class="lines-1">
        <UserText text={valueText(item)} />
      </code>
      <div class="soft lines-2">
        {item.group !== undefined && (
          <span>
            group <GroupLink name={name} group={item.group} />
          </span>
        )}
        {item.dedupeKey !== undefined && (
          <span>
            key <Tag text={item.dedupeKey} />
          </span>
        )}
        {Object.entries(item.labels ?? {}).map(([label, text]) => (
          <Tag key={label} text={`${label}=${text}`} />
        ))}
      </div>
      {item.superseded && <div class="bad">Superseded by a later push of its key</div>}
      {item.crashes && <div class="bad">Worker crashes in a row: {item.crashes}</div>}
      {item.error !== undefined && (
        <div class="bad lines-2">
          <UserText text={withoutStack(shown(item.error))} />
        </div>
      )}
    </td>
    <td data-label="State">
      {stateText(item)}
      {item.state === "delayed" && item.dueInMs !== undefined ? (
        <>
          , due in <Rest ms={item.dueInMs} />
        </>
      ) : (
        <>
          {" "}
          for <Age ms={item.sinceMs} />
        </>
      )}
      {item.priority && <div class="soft">{item.priority} priority</div>}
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
  </tr>
);

interface TableProps {
  readonly name: string;
  readonly items: readonly Item[];
  readonly checkbox?: (id: number) => ComponentChildren;
}

export const ItemTable = ({ name, items, checkbox }: TableProps) => (
  <table class="item-rows">
    <thead>
      <tr>
        <th>Id</th>
        <th>Value</th>
        <th>State</th>
        <th class="n">Attempts</th>
        <th class="n">Age</th>
      </tr>
    </thead>
    <tbody>
      {items.map(item => (
        <ItemRow key={item.id} name={name} item={item}>
          {checkbox?.(item.id)}
        </ItemRow>
      ))}
    </tbody>
  </table>
);

function Bulk({ chosen }: { readonly chosen: Chosen }) {
  const isWaiting = chosen.state === "waiting";
  const all = isWaiting ? "all waiting items" : "all";
  const which = chosen.ids === null ? all : `${chosen.count} selected`;
  return (
    <>
      {!isWaiting && <ActionButton label={`Retry ${which}…`} action={retryItems(chosen)} />}
      <ActionButton label={`Delete ${which}…`} action={deleteItems(chosen)} />
    </>
  );
}

interface Props {
  readonly title: string;
  readonly name: string;
  readonly state?: Item["state"];
  /** The number of items in `state`, as the node counts them. */
  readonly count?: number;
  readonly group?: string;
  readonly tenant?: string;
  /** Shown above the items, to users who may change items. */
  readonly hint?: string;
}

/**
 * The selected IDs of each table. Only the user changes a selection, because an empty selection
 * turns the buttons into actions on all items. A selection therefore outlasts its rows, which
 * workers may claim at any time, and its table, which a failed read removes for a moment.
 */
const selections = signal<Readonly<Record<string, readonly number[]>>>({});

/** Returns null if the user can change none of the listed items. */
function chosenOf({ name, group, tenant, ...props }: Props, ids: readonly number[]): Chosen | null {
  const { count = 0 } = props;
  const state = props.state && purgedAs(props.state);
  if (!state || !mayWork(name)) return null;
  if (ids.length > 0) return { name, group, tenant, state, ids, count: ids.length };
  // A tenant can have items that its count omits.
  return count > 0 || tenant ? { name, group, tenant, state, ids: null, count } : null;
}

interface UnlistedProps {
  readonly name: string;
  readonly ids: readonly number[];
  readonly state: Item["state"];
  readonly hasPages: boolean;
}

/** Names the selected items that have no row, because the buttons still count them. */
const Unlisted = ({ name, ids, state, hasPages }: UnlistedProps) =>
  ids.length === 0 ? null : (
    <p class="warn unlisted">
      Selected, but {hasPages && "on another page or "}no longer {ITEM_STATES[state]}:{" "}
      {ids.length === 1 ? "item" : "items"}
      {ids.map((id, at) => (
        <span key={id}>
          {at > 0 && ","} <ItemLink name={name} id={id} />
        </span>
      ))}
    </p>
  );

interface Position {
  readonly isNewest: boolean;
  /** The start of each page after the first. */
  readonly pages: readonly Pick<ItemQuery, "cursor" | "afterId">[];
}

export function Items(props: Props) {
  const { title, count: _, hint, ...filter } = props;
  // These states contain the failures, of which the latest matter most.
  const first = { isNewest: props.state === "dead" || props.state === "delayed", pages: [] };
  // The browser's history keeps the position, so that the user can return from an item.
  const [{ isNewest, pages }, setPosition] = useState<Position>(history.state?.[title] ?? first);
  const turnTo = (next: Position): void => {
    history.replaceState({ ...history.state, [title]: next }, "");
    setPosition(next);
  };
  const setPages = (next: Position["pages"]): void => turnTo({ isNewest, pages: next });
  const table = JSON.stringify(filter);
  const ids = selections.value[table] ?? [];
  const select = (next: readonly number[]): void => {
    selections.value = { ...selections.value, [table]: next };
  };
  const clear = (): void => select([]);
  const order = isNewest ? { newestFirst: true } : {};
  const reading = useItemPage({ ...filter, ...order, ...pages.at(-1), limit: PAGE });
  const { items = [], more = false, cursor } = reading.result ?? {};
  const chosen = chosenOf(props, ids);
  const checkbox = (id: number) =>
    chosen !== null && (
      <input
        type="checkbox"
        aria-label={`Select item ${id}`}
        checked={ids.includes(id)}
        onChange={() => select(ids.includes(id) ? ids.filter(one => one !== id) : [...ids, id])}
      />
    );
  const reverse = (): void => turnTo({ isNewest: !isNewest, pages: [] });
  const tools = (
    <div class="buttons">
      <button type="button" class="quiet" title="Reverse the order" onClick={reverse}>
        {isNewest ? "Newest" : "Oldest"} first ⇅
      </button>
      {ids.length > 0 && (
        <button type="button" class="quiet" onClick={clear}>
          Clear selection
        </button>
      )}
      {/* The key replaces the buttons, or the focus would pass from "selected" to "all". */}
      {chosen !== null && <Bulk key={ids.length > 0} chosen={{ ...chosen, onDone: clear }} />}
    </div>
  );
  const start = cursor === undefined ? { afterId: items.at(-1)?.id ?? 0 } : { cursor };
  return (
    <Card title={title} aside={tools}>
      {hint !== undefined && items.length > 0 && mayWork(props.name) && <p class="soft">{hint}</p>}
      {reading.result !== null && props.state !== undefined && (
        <Unlisted
          ids={ids.filter(id => !items.some(item => item.id === id))}
          name={props.name}
          state={props.state}
          hasPages={more || pages.length > 0}
        />
      )}
      <Shown of={reading}>
        {() =>
          items.length === 0 ? (
            <Empty>None.</Empty>
          ) : (
            <ItemTable name={props.name} items={items} checkbox={checkbox} />
          )
        }
      </Shown>
      <div class="buttons">
        {pages.length > 0 && (
          <button type="button" onClick={() => setPages(pages.slice(0, -1))}>
            Back
          </button>
        )}
        {more && (
          <button type="button" onClick={() => setPages([...pages, start])}>
            Next
          </button>
        )}
      </div>
    </Card>
  );
}
