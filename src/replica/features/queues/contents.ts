/** Lists the items and the groups of a work queue. */
import { isSearchedState, type ParamsOf, type ResultOf, withoutStack } from "holdfast-protocol";
import {
  findItem,
  type GroupView,
  type IssuedNumbers,
  type ItemState,
  itemById,
  listGroups,
  NO_TENANT_LABEL,
  partOf,
  priorityOf,
  type QueueItem,
  type Refusal,
  runToEnd,
  searchItems,
  stateOf,
  viewGroup,
  viewPriorities,
} from "../../../state/index.js";
import { type Handler, type PendingCall, readInSteps, reading } from "../../kernel/calls/call.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { given } from "../../kernel/results/given.js";

const DEFAULT_ITEMS = 1_000;
/** One call with a cursor examines at most 40,000 items. */
const MAX_STEPS = 10;
const DEFAULT_GROUPS = 100;

type Item = ResultOf<"queue.items">["items"][number];
type Group = ResultOf<"queue.groups">["groups"][number];

/**
 * A caller that pages with `afterId` continues after the page's last item, and cannot get past an
 * empty page. Such a call therefore searches until its page is full. Other calls get a cursor.
 */
const usesCursor = ({ state, newestFirst, cursor }: ParamsOf<"queue.items">): boolean =>
  isSearchedState(state) || newestFirst === true || cursor !== undefined;

export const items: Handler<"queue.items"> = (call, params) => {
  const isSearch = (params.group ?? params.tenant) !== undefined || isSearchedState(params.state);
  if (isSearch) readInSteps(call, pageOfItems(call));
  else indexedItems(call, params);
};

const indexedItems = reading<"queue.items">(call => runToEnd(pageOfItems(call)));

function* pageOfItems({
  core,
  params,
}: PendingCall<"queue.items">): Generator<void, ResultOf<"queue.items"> | Refusal, undefined> {
  const { name, state: only, newestFirst = false, limit = DEFAULT_ITEMS, cursor } = params;
  const { state } = core.machine;
  const part = partOf(state, params);
  if (part === null) return NO_TENANT_LABEL;

  const [afterMs = 0, afterId = params.afterId ?? 0] = cursor?.split("-").map(Number) ?? [];
  const hasCursor = usesCursor(params);
  const maxSteps = hasCursor ? MAX_STEPS : Number.POSITIVE_INFINITY;
  const query = { name, ...part, only, newestFirst, afterId, afterMs, limit, maxSteps };
  const { items, more, next } = yield* searchItems(state, query);
  const place = hasCursor && next !== undefined ? { cursor: `${next.sinceMs}-${next.id}` } : {};
  return { items: items.map(itemViewer(core, name)), more, ...place };
}

export const find = reading<"queue.find">(({ core }, { name, id = 0, dedupeKey }) => {
  const { state } = core.machine;
  const item =
    dedupeKey === undefined ? itemById(state, name, id) : findItem(state, name, dedupeKey);
  if (item === undefined) return {};
  const key = state.workQueues.takenKey(state.workQueues.get(name), item.dedupeKey);
  const { supersededId = 0 } = key?.id === item.id ? key : {};
  return {
    item: { ...itemViewer(core, name)(item), ...given({ dedupeKey }) },
    ...(supersededId === 0 || supersededId === item.id ? {} : { supersededId }),
  };
});

/** Adds the fields that depend on the item's queue. */
function itemViewer(core: ReplicaCore, name: string): (item: QueueItem) => Item {
  const { state } = core.machine;
  const queue = state.workQueues.get(name);
  const hasPriorities = viewPriorities(state, name) !== null;
  return item => {
    const { id, dedupeKey } = item;
    const key = dedupeKey === "" ? undefined : state.workQueues.takenKey(queue, dedupeKey);
    // A program may push a listed item's fields again, and a key without a mode would make that
    // push a duplicate. Only keys with a mode are therefore listed.
    const hasKey = key !== undefined && [key.id, key.supersededId, key.earlierId].includes(id);
    const isListed = hasKey && key.untilFinished === true;
    const isSuperseded =
      key?.supersededId === id ||
      (item.dead && key?.untilFinished && !key.isReclaimed && key.id > id && !hasKey) ||
      state.observed.superseded.has(item);
    return Object.assign(
      itemView(core, item),
      isListed ? { dedupeKey } : {},
      isSuperseded ? { superseded: true } : {},
      hasPriorities ? { priority: priorityOf(item) } : {},
    );
  };
}

const numbersView = ({ sequence, first, last }: IssuedNumbers) => ({ name: sequence, first, last });

function itemView(core: ReplicaCore, item: QueueItem): Item {
  const nowMs = core.clusterNowMs();
  const { id, value, group, labels, attempt, error, dueMs, atMs, numbers } = item;
  const owner = ownerOf(core, item);
  return {
    id,
    state: stateOf(item),
    value,
    ...(group === "" ? {} : { group }),
    ...(labels === null ? {} : { labels }),
    attempt,
    ...(error === "" ? {} : { error }),
    ...(item.crashes === 0 ? {} : { crashes: item.crashes }),
    ...(owner === "" ? {} : { owner }),
    ageMs: Math.max(0, nowMs - item.pushedMs),
    sinceMs: Math.max(0, nowMs - item.sinceMs),
    ...(dueMs === 0 ? {} : { dueInMs: Math.max(0, dueMs - nowMs) }),
    ...(atMs === 0 ? {} : { atMs, dueInMs: Math.max(0, atMs - core.wall.nowMs()) }),
    ...(numbers.length === 0 ? {} : { numbers: numbers.map(numbersView) }),
  };
}

const ownerOf = (core: ReplicaCore, { lease }: QueueItem): string =>
  lease === "" ? "" : (core.machine.state.leases.get(lease)?.owner ?? "");

export const groups: Handler<"queue.groups"> = call => readInSteps(call, findGroups(call));

function* findGroups({
  core,
  params,
}: PendingCall<"queue.groups">): Generator<void, ResultOf<"queue.groups">, undefined> {
  const { name, group, limit = DEFAULT_GROUPS } = params;
  const { state } = core.machine;
  if (group !== undefined) {
    const view = viewGroup(state, name, group);
    return view === null ? { groups: [], total: 0 } : { groups: [groupView(core, view)], total: 1 };
  }
  const found = yield* listGroups(state, name, limit);
  return { groups: found.groups.map(view => groupView(core, view)), total: found.total };
}

/** The state of a group, by the state of its first item. */
const GROUP_STATES: Readonly<Record<ItemState, Group["state"]>> = {
  ready: "ready",
  claimed: "claimed",
  delayed: "retrying",
  dead: "blocked",
  blocked: "blocked",
};

function groupView(core: ReplicaCore, view: GroupView): Group {
  const { name: group, head, backlog, sinceMs } = view;
  const error = withoutStack(view.error);
  const state = head === undefined ? "idle" : GROUP_STATES[stateOf(head)];
  const dead = view.dead?.count ?? 0;
  const summary = { group, state, backlog, dead, ...(error === "" ? {} : { error }) };
  if (head === undefined) return summary;
  const nowMs = core.clusterNowMs();
  const owner = ownerOf(core, head);
  return {
    ...summary,
    ageMs: Math.max(0, nowMs - sinceMs),
    itemId: head.id,
    attempt: head.attempt,
    ...(owner === "" ? {} : { owner }),
    ...(state === "retrying" ? { dueInMs: Math.max(0, head.dueMs - nowMs) } : {}),
  };
}
