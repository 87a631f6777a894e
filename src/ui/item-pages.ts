/** Reads one page of a queue's items, and keeps it up to date. */
import { isSearchedState, type WireParamsOf, type WireResultOf } from "holdfast-protocol";
import { hf } from "./connection.js";
import { useRead } from "./live.js";
import { type SlowReading, useRepeated } from "./slow-read.js";

export type ItemQuery = WireParamsOf<"queue.items"> & { readonly limit: number };
type Page = WireResultOf<"queue.items">;

/** The search of one call is limited, so a page can need several calls. */
async function searchPage(query: ItemQuery, signal: AbortSignal): Promise<Page> {
  const { afterId: _, ...rest } = query;
  const items: Page["items"][number][] = [];
  for (let params = query; ; ) {
    const limit = query.limit - items.length;
    const page = await hf().call(
      "queue.items",
      { ...params, limit, consistency: "serializable" },
      { signal },
    );
    items.push(...page.items);
    if (page.cursor === undefined || items.length === query.limit) return { ...page, items };
    params = { ...rest, cursor: page.cursor };
  }
}

/** The filter must not change for a mounted component, because it decides which hook is used. */
export const useItemPage = (query: ItemQuery): SlowReading<Page> =>
  (query.group ?? query.tenant) !== undefined || isSearchedState(query.state)
    ? useRepeated(query, signal => searchPage(query, signal))
    : useRead("queue.items", query);
