/** The tabs of a queue, and the box that finds an item. The address names the tab or the search. */
import type { WireResultOf } from "holdfast-protocol";
import { useEffect, useRef, useState } from "preact/hooks";
import { Age, Link, UserText } from "../parts.js";
import { go, place, QUEUE_TABS, type QueueTab } from "../route.js";
import { capitalized, numberText } from "../words.js";
import { FoundItems } from "./found-items.js";
import { Groups } from "./groups.js";
import { ITEM_STATES, ItemLink, Items } from "./items.js";
import { Levels } from "./levels.js";
import { Tenants } from "./tenants.js";
import { Workers } from "./workers.js";

type Queue = WireResultOf<"queue.inspect">;

/** The height of the box, the tabs and a first row. */
const VISIBLE_PIXELS = 320;

const HOW_TO_SELECT =
  "To select items for a retry or a deletion, open the tab of their state. Items in progress cannot be selected.";

interface Props {
  readonly name: string;
  readonly queue: Queue;
  readonly tab: QueueTab | undefined;
}

/** Tenants that were turned off remain until their items have finished. */
export const hasTenants = (queue: Queue | null): boolean =>
  (queue?.tenantSettings ?? queue?.tenantCount) !== undefined;

const isState = (tab: QueueTab): tab is keyof typeof ITEM_STATES => tab in ITEM_STATES;

const isOffered = (queue: Queue, tab: QueueTab): boolean =>
  tab === "tenants" ? hasTenants(queue) : tab !== "priorities" || queue.priorities !== undefined;

function countOf(queue: Queue, tab: QueueTab): number | undefined {
  if (isState(tab)) return queue[tab];
  return tab === "tenants" ? queue.tenantCount : tab === "workers" ? queue.workerCount : undefined;
}

function Panel({ name, queue, tab }: Props & { readonly tab: QueueTab }) {
  switch (tab) {
    case "tenants":
      return <Tenants name={name} settings={queue.tenantSettings} />;
    case "groups":
      return <Groups name={name} />;
    case "workers":
      return <Workers queue={queue} />;
    case "priorities":
      return <Levels queue={queue} />;
    case "all":
      return <Items title="All items" name={name} hint={HOW_TO_SELECT} />;
    default: {
      const title = `Items: ${ITEM_STATES[tab]}`;
      return <Items key={tab} title={title} name={name} state={tab} count={queue[tab]} />;
    }
  }
}

export function QueueTabs({
  name,
  queue,
  tab,
  find,
}: Props & { readonly find: string | undefined }) {
  // The default is chosen once, so that the table does not change while the user reads it.
  const [first] = useState<QueueTab>(queue.dead > 0 ? "dead" : "all");
  const current = find ? undefined : tab !== undefined && isOffered(queue, tab) ? tab : first;
  const { lastFailure } = queue;
  // In a small window, the selected contents would otherwise stay below the screen.
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const top = box.current?.getBoundingClientRect().top ?? 0;
    if ((tab ?? find) && top > innerHeight - VISIBLE_PIXELS) box.current?.scrollIntoView();
  }, [tab, find]);
  // Text that stayed in the box would make the next table look filtered.
  const [typed, setTyped] = useState({ at: place.value, text: find });
  return (
    <div class="tabbed" ref={box}>
      {lastFailure && (
        <p class="lines-2 last-failure">
          Last failure: item <ItemLink name={name} id={lastFailure.itemId} />,{" "}
          <Age ms={lastFailure.sinceMs} /> ago{" "}
          <span class="bad">
            <UserText text={lastFailure.error} />
          </span>
        </p>
      )}
      <search>
        <input
          type="search"
          aria-label="Find an item by key or ID"
          placeholder="Find an item by key or ID, then press Enter"
          value={(typed.at === place.value ? typed.text : find) ?? ""}
          onInput={event => setTyped({ at: place.value, text: event.currentTarget.value })}
          onKeyDown={({ key, currentTarget: { value } }) => {
            if (key === "Enter") go({ view: "queue", name, find: value });
          }}
        />
      </search>
      <nav class="tabs" aria-label="Contents of the queue">
        {QUEUE_TABS.filter(one => isOffered(queue, one)).map(one => {
          const count = countOf(queue, one);
          return (
            <Link key={one} to={{ view: "queue", name, tab: one }} isCurrent={one === current}>
              {capitalized(isState(one) ? ITEM_STATES[one] : one)}{" "}
              {count !== undefined && (
                <small class={one === "dead" && count > 0 ? "bad" : ""}>{numberText(count)}</small>
              )}
            </Link>
          );
        })}
      </nav>
      {current === undefined ? (
        <FoundItems key={find} name={name} text={find ?? ""} />
      ) : (
        <Panel name={name} queue={queue} tab={current} />
      )}
    </div>
  );
}
