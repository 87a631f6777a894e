/** Actions on work queues. */
import type { WireResultOf } from "holdfast-protocol";
import { may } from "../access.js";
import { codeOf, hf } from "../connection.js";
import { asText, countText, shown, type Text } from "../words.js";
import type { Action, Field } from "./action.js";

type Queue = WireResultOf<"queue.inspect">;
type Item = WireResultOf<"queue.items">["items"][number];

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

/** Retries the item `id`, or all dead items if `id` is omitted. */
export const requeue = (name: Text, id?: number): Action => ({
  title: id === undefined ? "Retry all dead items" : "Retry the item",
  name,
  effects: [
    id === undefined
      ? "Each dead item becomes ready again, and its attempt count is reset."
      : `Item ${id} becomes ready again, and its attempt count is reset.`,
    "Items will fail again unless the cause of the failure has been fixed.",
  ],
  verb: "Retry",
  run: async () => {
    const count = await hf()
      .queue(asText(name))
      .requeue(id === undefined ? "dead" : [id]);
    return `Requeued ${countText(count, "item")}.`;
  },
});

/** The selected items, or all items in the state if `ids` is null. */
export interface Chosen {
  readonly name: string;
  readonly group: string | undefined;
  readonly tenant?: string | undefined;
  readonly state: "dead" | "delayed" | "waiting";
  readonly ids: readonly number[] | null;
  /** Infinity if the number of items is unknown. */
  readonly count: number;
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
  { name, group, tenant, state, ids, count }: Chosen,
  change: (ids: number[]) => Promise<number>,
): Promise<number> {
  const lastId = ids === null ? Number.POSITIVE_INFINITY : Math.max(...ids);
  let afterId = ids === null ? 0 : Math.min(...ids) - 1;
  const filter = { name, state, ...(group && { group }), ...(tenant && { tenant }) };
  let changed = 0;
  while (changed < count && afterId < lastId) {
    const { items, more } = await hf().call("queue.items", { ...filter, afterId, limit: 500 });
    const batch = items.map(({ id }) => id).filter(id => ids?.includes(id) ?? true);
    if (batch.length > 0) changed += await change(batch.slice(0, count - changed)).catch(noneLeft);
    afterId = more ? (items.at(-1)?.id ?? lastId) : lastId;
  }
  return changed;
}

const chosenText = ({ count, state, group, tenant }: Chosen): string =>
  (Number.isFinite(count) ? countText(count, `${state} item`) : `all ${state} items`) +
  (group === undefined ? "" : ` of group ${shown(group)}`) +
  (tenant === undefined ? "" : ` of tenant ${shown(tenant)}`);

export const retryItems = (chosen: Chosen): Action => ({
  title: `Retry ${chosenText(chosen)}`,
  name: chosen.name,
  effects: [
    chosen.state === "dead"
      ? "The items become ready now, and their attempt counts are reset."
      : "The items become ready now, before they are due.",
  ],
  verb: "Retry",
  run: async () => {
    const { name } = chosen;
    const count = await inBatches(
      chosen,
      async ids => (await hf().call("queue.requeue", { name, ids })).requeued,
    );
    return `Requeued ${countText(count, "item")}.`;
  },
});

export const deleteItems = (chosen: Chosen): Action => ({
  title: `Delete ${chosenText(chosen)}`,
  name: chosen.name,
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
  run: async ({ by, why }) => {
    const { name, state, ids, group, tenant } = chosen;
    const purge = async (batch: readonly number[]): Promise<number> =>
      (await hf().call("queue.purge", { name, state, ids: [...batch], by, why })).purged;
    const part = { ...(group && { group }), ...(tenant && { tenant }) };
    const count = await (ids !== null
      ? purge(ids).catch(noneLeft)
      : state === "waiting"
        ? hf()
            .queue(name)
            .purge(state, { ...part, by, why })
        : inBatches(chosen, purge));
    return `Deleted ${countText(count, "item")}.`;
  },
});

export const deleteGroup = (name: string, group: string): Action => ({
  title: `Delete all items of group ${shown(group)}`,
  name,
  effects: [
    "The group's items are deleted permanently, including delayed items and the item in progress.",
    "Other groups are not affected.",
  ],
  verb: "Delete",
  reason: "wanted",
  isDangerous: true,
  run: async ({ by, why }) => {
    const count = await hf().queue(name).purge("all", { group, by, why });
    return `Deleted ${countText(count, "item")}.`;
  },
});

const number = (name: string, label: string, value: number, hint?: string): Field => ({
  name,
  label,
  kind: "number",
  value: String(value),
  ...(hint === undefined ? {} : { hint }),
});

export const configureQueue = ({ name, settings }: Queue): Action => ({
  title: "Queue settings",
  name,
  effects: ["The settings apply immediately, including to items already in the queue."],
  verb: "Save",
  fields: [
    number(
      "maxAttempts",
      "Maximum attempts",
      settings.maxAttempts,
      "An item is marked as dead after this many failures.",
    ),
    number("retryMs", "Initial retry delay, in seconds", settings.retryMs / 1000),
    number("retryMaxMs", "Maximum retry delay, in seconds", settings.retryMaxMs / 1000),
    number("maxClaimed", "Maximum items in progress", settings.maxClaimed, "Use 0 for no limit."),
    {
      name: "blockOnDead",
      label: "A dead item blocks its group",
      kind: "flag",
      value: settings.blockOnDead ? "yes" : "",
    },
  ],
  run: async ({ values }) => {
    const count = (field: string): number => Math.round(Number(values[field]));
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
