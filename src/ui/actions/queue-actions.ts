/** Actions on work queues. */
import { LIMITS, type WireParamsOf, type WireResultOf } from "holdfast-protocol";
import { may } from "../access.js";
import { codeOf, hf } from "../connection.js";
import { asText, countText, shown, type Text } from "../words.js";
import type { Action, Field } from "./action.js";

type Queue = WireResultOf<"queue.inspect">;
type Item = WireResultOf<"queue.items">["items"][number];

const PAGE = 500;
/** The upper bounds of `maxAttempts` and `maxClaimed` in the protocol's schemas. */
const MAX_ATTEMPTS = 1_000;
export const MAX_CLAIMED = 1_000_000;

export const mayConfigure = (name: Text): boolean => may(["configure"], name);
/** Retrying and deleting items requires `write`. */
export const mayWork = (name: Text): boolean => may(["write"], name);

export const pauseQueue = (name: Text): Action => ({
  title: "Pause the queue",
  name,
  effects: [
    "Workers receive no new items until the queue is resumed. Items in progress are not interrupted.",
    "Items can still be added.",
  ],
  verb: "Pause",
  reason: "wanted",
  run: async ({ by, why }) => {
    await hf().call("queue.configure", { name: asText(name), paused: true, by, why });
    return "The queue is paused.";
  },
});

export const resumeQueue = (name: Text): Action => ({
  title: "Resume the queue",
  name,
  effects: ["Workers receive items again, oldest first."],
  verb: "Resume",
  run: async () => {
    await hf().call("queue.configure", { name: asText(name), paused: false });
    return "The queue was resumed.";
  },
});

const affects = (amount: string): string => `This affects ${amount}.`;
const itemsText = (count: number): string => countText(count, "item");

const inspect = (name: Text): Promise<Queue> =>
  hf().call("queue.inspect", { name: asText(name), consistency: "serializable" });

/**
 * Counts the items of a group or a tenant. The node's counts omit a group's scheduled items and a
 * tenant's items from before tenants were turned on, so `known` is only a lower bound. A single
 * page is read, because a listing contains the values.
 */
async function amountOf(filter: WireParamsOf<"queue.items">, known: number): Promise<string> {
  const { items, more } = await hf().call("queue.items", {
    ...filter,
    limit: PAGE,
    consistency: "serializable",
  });
  return more ? `at least ${itemsText(Math.max(items.length, known))}` : itemsText(items.length);
}

export const extentOfPart = (filter: WireParamsOf<"queue.items">, known: number) => async () =>
  affects(await amountOf(filter, known));

const SKIPS_HELD_KEYS = "An item stays dead if another item has taken its dedupe key.";

/** Retries the item `id`, or all dead items if `id` is omitted. */
export const requeue = (name: Text, id?: number): Action => ({
  title: id === undefined ? "Retry all dead items" : "Retry the item",
  name,
  ...(id === undefined && { extent: async () => affects(itemsText((await inspect(name)).dead)) }),
  effects: [
    id === undefined
      ? "Each dead item becomes ready again, and its attempt count is reset."
      : `Item ${id} becomes ready again, and its attempt count is reset.`,
    SKIPS_HELD_KEYS,
    "Items will fail again unless the cause of the failure has been fixed.",
  ],
  verb: "Retry",
  isBatched: id === undefined,
  run: async () => {
    const count = await hf()
      .queue(asText(name))
      .requeue(id === undefined ? "dead" : [id]);
    return `Requeued ${itemsText(count)}.${count === 0 ? ` ${SKIPS_HELD_KEYS}` : ""}`;
  },
});

/** The selected items, or all items in the state if `ids` is null. */
export interface Chosen {
  readonly name: string;
  readonly group: string | undefined;
  readonly tenant?: string | undefined;
  readonly state: "dead" | "delayed" | "waiting";
  readonly ids: readonly number[] | null;
  /** The number of items that the view has shown for the selection or the state. */
  readonly count: number;
  readonly onDone?: () => void;
}

/** Whether `count` is complete. It is not for a tenant, or for one of the two waiting states. */
const isCounted = ({ ids, state, tenant }: Chosen): boolean =>
  ids !== null || (state !== "waiting" && tenant === undefined);

const filterOf = ({ name, state, group, tenant }: Chosen) => ({
  name,
  state,
  ...(group && { group }),
  ...(tenant && { tenant }),
});

function extentOf(chosen: Chosen, sentence = affects): NonNullable<Action["extent"]> {
  const { name, ids, state, count } = chosen;
  if (ids !== null) return affects(`only item${count > 1 ? "s" : ""} ${ids.join(", ")}`);
  if (isCounted(chosen)) return sentence(itemsText(count));
  return async () => {
    if (state !== "waiting") return sentence(await amountOf(filterOf(chosen), count));
    const { ready, blocked } = await inspect(name);
    return sentence(itemsText(ready + blocked));
  };
}

/** Returns the selection that deletes an item only in this state, or null for a running item. */
export const purgedAs = (state: Item["state"]): Chosen["state"] | null =>
  state === "claimed" ? null : state === "ready" || state === "blocked" ? "waiting" : state;

/** The node rejects a batch if all of its items have left the state since they were read. */
export function noneLeft(error: unknown): number {
  if (codeOf(error) === "NO_SUCH_ITEM") return 0;
  throw error;
}

/**
 * Passes the chosen items to `change` in batches, and returns the number of changed items. Each
 * batch is read just before it is changed, so that items that have left the state are skipped.
 */
async function inBatches(
  chosen: Chosen,
  change: (ids: number[]) => Promise<number>,
  onlyFailed = false,
): Promise<number> {
  const { ids } = chosen;
  const count = isCounted(chosen) ? chosen.count : Number.POSITIVE_INFINITY;
  const lastId = ids === null ? Number.POSITIVE_INFINITY : Math.max(...ids);
  let afterId = ids === null ? 0 : Math.min(...ids) - 1;
  const filter = filterOf(chosen);
  let changed = 0;
  while (changed < count && afterId < lastId) {
    const { items, more } = await hf().call("queue.items", { ...filter, afterId, limit: PAGE });
    const batch = items
      .filter(({ id, attempt }) => ids?.includes(id) ?? (attempt > 0 || !onlyFailed))
      .map(({ id }) => id);
    if (batch.length > 0) changed += await change(batch.slice(0, count - changed)).catch(noneLeft);
    afterId = more ? (items.at(-1)?.id ?? lastId) : lastId;
  }
  return changed;
}

const partText = ({ group, tenant }: Chosen): string =>
  (group === undefined ? "" : ` of group ${shown(group)}`) +
  (tenant === undefined ? "" : ` of tenant ${shown(tenant)}`);

function chosenText(chosen: Chosen): string {
  const { count, state } = chosen;
  const which = isCounted(chosen) ? countText(count, `${state} item`) : `all ${state} items`;
  return which + partText(chosen);
}

/** Explains why an action has changed fewer items than the user had selected. */
function skippedText({ ids, state }: Chosen, changed: number, otherReason = ""): string {
  const skipped = (ids?.length ?? 0) - changed;
  if (skipped <= 0) return "";
  const were = skipped === 1 ? "was" : "were";
  return ` Skipped ${itemsText(skipped)} that ${were} no longer ${state}${otherReason}.`;
}

const UNFAILED: Field = {
  name: "unfailed",
  label: "Also release the items that have not failed, such as reminders and returned items",
  kind: "flag",
  value: "",
};

export function retryItems(chosen: Chosen): Action {
  const { name, state, ids } = chosen;
  // Retries share their state with the items that are scheduled for later, which must not run now.
  const isMixed = state === "delayed" && ids === null;
  return {
    title: `Retry ${isMixed ? `delayed items${partText(chosen)}` : chosenText(chosen)}`,
    name,
    extent: isMixed
      ? extentOf(
          chosen,
          amount => `This retries the failed items among ${amount}, or all if you tick the box.`,
        )
      : extentOf(chosen),
    effects: [
      state === "dead"
        ? `The items become ready now, and their attempt counts are reset. ${SKIPS_HELD_KEYS}`
        : "The items become ready now, before they are due.",
    ],
    fields: isMixed ? [UNFAILED] : [],
    verb: "Retry",
    isBatched: ids?.length !== 1,
    run: async ({ values }) => {
      const count = await inBatches(
        chosen,
        async batch => (await hf().call("queue.requeue", { name, ids: batch })).requeued,
        isMixed && !values[UNFAILED.name],
      );
      chosen.onDone?.();
      const otherReason = state === "dead" ? ", or whose dedupe key another item has taken" : "";
      return `Requeued ${itemsText(count)}.${skippedText(chosen, count, otherReason)}`;
    },
  };
}

export const deleteItems = (chosen: Chosen): Action => ({
  title: `Delete ${chosenText(chosen)}`,
  name: chosen.name,
  extent: extentOf(chosen),
  effects: [
    `The items are deleted permanently, unless they are no longer ${chosen.state}.`,
    ...(chosen.state !== "waiting"
      ? []
      : chosen.ids === null
        ? [
            "This includes the ready items and the items waiting in a group. Items in progress, delayed items and dead items stay.",
          ]
        : ["Later items of their groups run without them."]),
  ],
  verb: "Delete",
  reason: "wanted",
  isDangerous: true,
  isBatched: chosen.ids === null,
  run: async ({ by, why }) => {
    const { ids } = chosen;
    const { name, state, ...part } = filterOf(chosen);
    const purge = async (batch: readonly number[]): Promise<number> =>
      (await hf().call("queue.purge", { name, state, ids: [...batch], by, why })).purged;
    const count = await (ids !== null
      ? purge(ids).catch(noneLeft)
      : state === "waiting"
        ? hf()
            .queue(name)
            .purge(state, { ...part, by, reason: why })
        : inBatches(chosen, purge));
    chosen.onDone?.();
    return `Deleted ${itemsText(count)}.${skippedText(chosen, count)}`;
  },
});

export const deleteGroup = (name: string, group: string, known: number): Action => ({
  title: `Delete all items of group ${shown(group)}`,
  name,
  extent: extentOfPart({ name, group }, known),
  effects: [
    "The group's items are deleted permanently, including delayed items and the item in progress.",
    "Other groups are not affected.",
  ],
  verb: "Delete",
  reason: "wanted",
  isDangerous: true,
  isBatched: true,
  run: async ({ by, why }) => {
    const count = await hf().queue(name).purge("all", { group, by, reason: why });
    return `Deleted ${itemsText(count)}.`;
  },
});

const seconds = (name: string, label: string, ms: number): Field => ({
  name,
  label: `${label}, in seconds`,
  kind: "number",
  value: String(ms / 1000),
  range: [0, LIMITS.queueDelayMaxMs / 1000],
});

export const configureQueue = ({ name, settings }: Queue): Action => ({
  title: "Queue settings",
  name,
  effects: ["The settings apply immediately, including to items already in the queue."],
  verb: "Save",
  fields: [
    {
      name: "maxAttempts",
      label: "Maximum attempts",
      kind: "count",
      value: String(settings.maxAttempts),
      range: [1, MAX_ATTEMPTS],
      hint: "An item is marked as dead after this many failures.",
    },
    seconds("retryMs", "Initial retry delay", settings.retryMs),
    seconds("retryMaxMs", "Maximum retry delay", settings.retryMaxMs),
    {
      name: "maxClaimed",
      label: "Maximum items in progress",
      kind: "count",
      value: String(settings.maxClaimed),
      range: [0, MAX_CLAIMED],
      hint: "Use 0 for no limit.",
    },
    {
      name: "blockOnDead",
      label: "A dead item blocks its group",
      kind: "flag",
      value: settings.blockOnDead ? "yes" : "",
    },
  ],
  run: async ({ values }) => {
    const count = (field: string): number => Number(values[field]);
    const ms = (field: string): number => Math.round(Number(values[field]) * 1000);
    await hf().call("queue.configure", {
      name,
      maxAttempts: count("maxAttempts"),
      retryMs: ms("retryMs"),
      retryMaxMs: ms("retryMaxMs"),
      maxClaimed: count("maxClaimed"),
      blockOnDead: values["blockOnDead"] === "yes",
    });
    return "The settings were saved.";
  },
});
