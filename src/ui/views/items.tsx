/** Pages through the items of a queue. Dead and delayed items can be retried or deleted in bulk. */
import type { WireResultOf } from "holdfast-protocol";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ActionButton } from "../actions/dialog.js";
import { type Chosen, deleteItems, mayWork, retryItems } from "../actions/queue-actions.js";
import { useRead } from "../live.js";
import { Age, Card, Empty, Link, Owner, Rest, Shown, UserText } from "../parts.js";
import { useSlowRead } from "../slow-read.js";
import { shown } from "../words.js";

export type Item = WireResultOf<"queue.items">["items"][number];

const PAGE = 15;
const MAX_LETTERS = 300;

/**
 * The protocol calls an item `blocked` while it waits for an earlier item of its group, which is
 * normal. The web UI reserves that word for a group that a dead item has stopped.
 */
export const ITEM_STATES: Readonly<Record<Item["state"], string>> = {
  ready: "ready",
  blocked: "waiting in group",
  claimed: "in progress",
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

const ItemRow = ({
  name,
  item,
  children,
}: {
  readonly name: string;
  readonly item: Item;
  readonly children: ComponentChildren;
}) => (
  <tr>
    <td data-label="" class="id">
      {children} <ItemLink name={name} id={item.id} />
    </td>
    <td data-label="">
      <code>
        <UserText text={valueText(item)} />
      </code>
      {item.group !== undefined && (
        <div class="soft">
          group <GroupLink name={name} group={item.group} />
        </div>
      )}
      {item.dedupeKey !== undefined && (
        <div class="soft">
          key{" "}
          <code>
            <UserText text={item.dedupeKey} />
          </code>
        </div>
      )}
      {Object.entries(item.labels ?? {}).map(([label, text]) => (
        <div key={label} class="soft">
          <code>
            <UserText text={`${label}=${text}`} />
          </code>
        </div>
      ))}
      {item.superseded && <div class="bad">Superseded by a later push of its key</div>}
      {item.crashes && <div class="bad">Worker crashes in a row: {item.crashes}</div>}
      {item.error !== undefined && (
        <div class="bad">
          <UserText text={item.error} />
        </div>
      )}
    </td>
    <td data-label="State">
      {stateText(item)}
      {item.state === "delayed" && item.dueInMs !== undefined && (
        <>
          , due in <Rest ms={item.dueInMs} />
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

const HEAD = (
  <thead>
    <tr>
      <th>Id</th>
      <th>Value</th>
      <th>State</th>
      <th class="n">Attempts</th>
      <th class="n">Age</th>
    </tr>
  </thead>
);

function Bulk({ chosen }: { readonly chosen: Chosen }) {
  const which = chosen.ids === null ? "all" : `${chosen.count} selected`;
  return (
    <div class="buttons">
      <ActionButton label={`Retry ${which}…`} action={retryItems(chosen)} />
      <ActionButton label={`Delete ${which}…`} action={deleteItems(chosen)} />
    </div>
  );
}

interface Props {
  readonly title: string;
  readonly name: string;
  readonly state?: Chosen["state"];
  /** The number of items in `state`, if it is known. */
  readonly count?: number;
  readonly group?: string;
  readonly tenant?: string;
}

function useItems({ title, count, ...filter }: Props, afterId: number) {
  // The filter never changes for a mounted component, so the order of the hooks is constant.
  const isSearch = (filter.group ?? filter.tenant) !== undefined;
  const useList = isSearch ? useSlowRead<"queue.items"> : useRead<"queue.items">;
  return useList("queue.items", { ...filter, limit: PAGE, afterId });
}

export function Items(props: Props) {
  const { title, name, state, count = Number.POSITIVE_INFINITY, group, tenant } = props;
  /** The last id of each earlier page. */
  const [pages, setPages] = useState<readonly number[]>([]);
  const [ticked, setTicked] = useState<readonly number[]>([]);
  const reading = useItems(props, pages.at(-1) ?? 0);
  const ids = ticked.filter(id => reading.result?.items.some(item => item.id === id));
  const chosen =
    state === undefined || !mayWork(name)
      ? null
      : ids.length > 0
        ? { name, group, tenant, state, ids, count: ids.length }
        : { name, group, tenant, state, ids: null, count };
  const toggle = (id: number): void =>
    setTicked(ids.includes(id) ? ids.filter(one => one !== id) : [...ids, id]);
  return (
    <Card title={title} aside={chosen !== null && <Bulk chosen={chosen} />}>
      <Shown of={reading}>
        {({ items, more }) => (
          <>
            {items.length === 0 ? (
              <Empty>None.</Empty>
            ) : (
              <table>
                {HEAD}
                <tbody>
                  {items.map(item => (
                    <ItemRow key={item.id} name={name} item={item}>
                      {chosen !== null && (
                        <input
                          type="checkbox"
                          aria-label={`Select item ${item.id}`}
                          checked={ids.includes(item.id)}
                          onChange={() => toggle(item.id)}
                        />
                      )}
                    </ItemRow>
                  ))}
                </tbody>
              </table>
            )}
            <div class="buttons">
              {pages.length > 0 && (
                <button type="button" onClick={() => setPages(pages.slice(0, -1))}>
                  Back
                </button>
              )}
              {more && (
                <button type="button" onClick={() => setPages([...pages, items.at(-1)?.id ?? 0])}>
                  Next
                </button>
              )}
            </div>
          </>
        )}
      </Shown>
    </Card>
  );
}
