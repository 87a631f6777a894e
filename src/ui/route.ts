/**
 * The URL identifies the current view, so that links can be shared and the back button works.
 * Examples are `/ui?lock=jobs/import` and `/ui?list=locks&search=web`. The node ignores the query
 * string.
 */
import { signal } from "@preact/signals";
import { fromHex, type Text, toHex } from "./words.js";

export const THINGS = ["lock", "election", "key", "queue", "job", "set"] as const;
export type Thing = (typeof THINGS)[number];
export const LISTS = [
  "locks",
  "queues",
  "jobs",
  "sets",
  "sequences",
  "elections",
  "clients",
  "members",
  "keys",
] as const;
export type List = (typeof LISTS)[number];

export const QUEUE_TABS = [
  "claimed",
  "ready",
  "blocked",
  "delayed",
  "dead",
  "all",
  "priorities",
  "tenants",
  "groups",
  "workers",
] as const;
export type QueueTab = (typeof QUEUE_TABS)[number];

export type Place =
  | { readonly view: "overview" }
  | {
      readonly view: Thing;
      readonly name: Text;
      readonly group?: string;
      readonly tenant?: string;
      readonly item?: number;
      readonly tab?: QueueTab;
      /** The dedupe key or the ID of an item. */
      readonly find?: string;
    }
  | ListPlace;

export interface ListPlace {
  readonly view: List;
  readonly search: string;
  readonly skip: number;
  /** The last name of the previous page. */
  readonly after?: Text;
  /** Whether the list of keys includes the keys of locks. */
  readonly showsLocks?: boolean;
}

export const OVERVIEW: Place = { view: "overview" };

export const listOf = (view: List, search = "", skip = 0): ListPlace => ({ view, search, skip });
/** Returns the view for a named resource. */
export const thing = (kind: string, name: Text): Place =>
  kind === "member" || kind === "cluster"
    ? listOf("members")
    : { view: kind === "partitions" ? "set" : (THINGS.find(one => one === kind) ?? "lock"), name };

function parse(query: string): Place {
  const fields = new URLSearchParams(query);
  for (const view of THINGS) {
    const name = fields.get(view);
    const item = Number(fields.get("item"));
    if (name && Number.isSafeInteger(item) && item > 0) return { view, name, item };
    const tenant = fields.get("tenant");
    if (name && tenant) return { view, name, tenant };
    const [find, tab] = [fields.get("find"), QUEUE_TABS.find(one => one === fields.get("tab"))];
    if (name && find) return { view, name, find };
    if (name && tab) return { view, name, tab };
    if (name) return { view, name, group: fields.get("group") ?? "" };
    const bytes = fields.get(`${view}-hex`);
    if (bytes) return { view, name: fromHex(bytes) };
  }
  const view = LISTS.find(one => one === fields.get("list"));
  if (view === undefined) return OVERVIEW;
  const skip = Math.min(Math.max(Math.trunc(Number(fields.get("skip"))) || 0, 0), 1_000_000);
  const afterBytes = fields.get("after-hex");
  const after = afterBytes ? fromHex(afterBytes) : (fields.get("after") ?? "");
  return { view, search: fields.get("search") ?? "", skip, after, showsLocks: fields.has("locks") };
}

const LONE_SURROGATE = /\p{Surrogate}/gu;

/**
 * Encodes text for a query string. `/`, `:`, `@` and `,` are valid there, so they are left
 * unescaped for readability.
 */
const encoded = (text: string): string =>
  encodeURIComponent(text.replace(LONE_SURROGATE, "\ufffd")).replace(
    /%(2F|3A|40|2C)/g,
    decodeURIComponent,
  );

const fieldOf = (name: string, text: Text): string =>
  typeof text === "string" ? `${name}=${encoded(text)}` : `${name}-hex=${toHex(text)}`;

export function urlOf(place: Place): string {
  if (place.view === "overview") return location.pathname;
  if ("name" in place) {
    const { view, name, group, tenant, item, tab, find } = place;
    const field = fieldOf(view, name);
    const part = Object.entries({ item, tenant, group, find, tab }).find(([, value]) => value);
    return `${location.pathname}?${field}${part ? `&${part[0]}=${encoded(`${part[1]}`)}` : ""}`;
  }
  const search = place.search === "" ? "" : `&search=${encoded(place.search)}`;
  const skip = place.skip === 0 ? "" : `&skip=${place.skip}`;
  const after = place.after ? `&${fieldOf("after", place.after)}` : "";
  const locks = place.showsLocks ? "&locks" : "";
  return `${location.pathname}?list=${place.view}${search}${skip}${after}${locks}`;
}

export const place = signal<Place>(parse(location.search));

addEventListener("popstate", () => {
  place.value = parse(location.search);
});

/**
 * Navigates to `next`. If `replaces` is true, the current history entry is overwritten, which is
 * useful while the user is typing.
 */
export function go(next: Place, replaces = false): void {
  const url = urlOf(next);
  if (replaces) history.replaceState(null, "", url);
  else history.pushState(null, "", url);
  place.value = next;
  // A tab or a search replaces only the lower part of its page.
  if (!(replaces || "tab" in next || "find" in next)) scrollTo(0, 0);
}
