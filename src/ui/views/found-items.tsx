/** The result of a search for an item. A number can be both a dedupe key and an ID. */
import { hf } from "../connection.js";
import { Card, Empty, Shown } from "../parts.js";
import { useRepeated } from "../slow-read.js";
import { type Item, ItemTable } from "./items.js";

async function findItems(name: string, text: string, signal: AbortSignal): Promise<Item[]> {
  // Pasted text often has spaces around it, but a key may have them too.
  const trimmed = text.trim() || text;
  const keys = [...new Set([text, trimmed])].map(dedupeKey => ({ dedupeKey }));
  const id = Number(/^#?(\d+)$/.exec(trimmed)?.[1]);
  const find = (which: { readonly id: number } | { readonly dedupeKey: string }) =>
    hf().call("queue.find", { name, ...which, consistency: "serializable" }, { signal });
  const results = await Promise.all(
    [...keys, ...(Number.isSafeInteger(id) && id > 0 ? [{ id }] : [])].map(find),
  );
  // A successor waits for the run that it has superseded, so that run explains the wait.
  const runs = await Promise.all(
    results.flatMap(({ supersededId }) => (supersededId ? find({ id: supersededId }) : [])),
  );
  const items = [...runs, ...results].flatMap(({ item }) => item ?? []);
  return items.filter((item, at) => items.findIndex(one => one.id === item.id) === at);
}

export const FoundItems = ({ name, text }: { readonly name: string; readonly text: string }) => (
  <Card title="Search result">
    <Shown of={useRepeated(text, signal => findItems(name, text, signal))}>
      {items =>
        items.length > 0 ? (
          <ItemTable name={name} items={items} />
        ) : (
          <Empty>
            No item has exactly this dedupe key or ID. Completed items are not kept, and a key
            without a mode can expire once its item has been claimed.
          </Empty>
        )
      }
    </Shown>
  </Card>
);
