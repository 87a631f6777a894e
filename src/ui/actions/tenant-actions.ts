/** Actions on the tenants of a work queue. */
import { LIMITS } from "holdfast-protocol";
import { codeOf, hf } from "../connection.js";
import type { Limits, Tenant, TenantListing } from "../tenant-text.js";
import { countText, shown } from "../words.js";
import type { Action, Field, Said } from "./action.js";
import { extentOfPart, MAX_CLAIMED, noneLeft } from "./queue-actions.js";

const COUNTS = [
  ["maxClaimed", "Maximum items in progress", MAX_CLAIMED],
  ["maxItems", "Maximum items, including dead items", LIMITS.queueItems],
  ["rateLimit", "Maximum claims per rate window", LIMITS.queueRateLimit],
] as const;
/** The node's limit on the items of one change. */
const BATCH = 1_000;

const limitFields = (limits: Limits): Field[] => [
  ...COUNTS.map(
    ([name, label, max]): Field => ({
      name,
      label,
      kind: "limit",
      value: String(limits[name] ?? ""),
      range: [0, max],
    }),
  ),
  {
    name: "window",
    label: "Rate window, in seconds",
    kind: "number",
    range: [0.001, LIMITS.queueDelayMaxMs / 1000],
    value: String((limits.rateWindowMs ?? 60_000) / 1000),
    hint: "Applies only if the field above contains a limit.",
  },
];

/** Omits the empty fields. */
function enteredLimits(values: Said["values"]): Limits {
  const limits: { -readonly [Name in keyof Limits]: Limits[Name] } = {};
  for (const [name] of COUNTS) if (values[name]) limits[name] = Number(values[name]);
  if (limits.rateLimit) limits.rateWindowMs = Math.round(Number(values["window"]) * 1000);
  return limits;
}

export const configureTenants = (
  name: string,
  settings: NonNullable<TenantListing["tenantSettings"]>,
): Action => ({
  title: "Default limits of each tenant",
  name,
  effects: [
    "The limits apply immediately to each tenant, unless the tenant has an exception.",
    "Leave a field empty for no limit.",
  ],
  verb: "Save",
  fields: [
    ...limitFields(settings),
    {
      name: "returnDelays",
      label: "An item that is returned with a delay makes its tenant wait",
      kind: "flag",
      value: settings.returnDelaysTenant ? "yes" : "",
    },
  ],
  run: async ({ values }) => {
    // Without the label, the call cannot turn tenants on again if they were turned off meanwhile.
    await hf().call("queue.configuretenants", {
      name,
      maxClaimed: 0,
      maxItems: 0,
      rateLimit: 0,
      ...enteredLimits(values),
      returnDelaysTenant: values["returnDelays"] === "yes",
    });
    return "The default limits were saved.";
  },
});

export const limitTenant = (name: string, { tenant, limits, exception }: Tenant): Action => ({
  title: `Limits of tenant ${shown(tenant)}`,
  name,
  effects: [
    "The limits apply immediately. Items in progress are not interrupted.",
    "Leave a field empty to follow the default. Use 0 for no limit.",
  ],
  verb: "Save",
  fields: limitFields({ rateWindowMs: limits.rateWindowMs ?? 60_000, ...exception }),
  run: async ({ values }) => {
    await hf().call("queue.limittenant", { name, tenant, clear: true, ...enteredLimits(values) });
    return "The tenant's limits were saved.";
  },
});

export const clearLimits = (name: string, tenant: string): Action => ({
  title: `Clear the limits of tenant ${shown(tenant)}`,
  name,
  effects: ["The tenant follows the default limits again. A paused tenant stays paused."],
  verb: "Clear",
  run: async () => {
    await hf().call("queue.limittenant", { name, tenant, clear: true });
    return "The tenant follows the default limits.";
  },
});

export const pauseTenant = (name: string, tenant: string): Action => ({
  title: `Pause tenant ${shown(tenant)}`,
  name,
  effects: [
    "Workers receive none of the tenant's items until the tenant is resumed.",
    "Items in progress are not interrupted, and items can still be added.",
    "Items that were pushed before tenants were turned on are not paused.",
  ],
  verb: "Pause",
  reason: "wanted",
  run: async ({ by, why }) => {
    await hf().call("queue.limittenant", { name, tenant, paused: true, by, why });
    return "The tenant is paused.";
  },
});

export const resumeTenant = (name: string, tenant: string): Action => ({
  title: `Resume tenant ${shown(tenant)}`,
  name,
  effects: ["Workers receive the tenant's items again, within its limits."],
  verb: "Resume",
  run: async () => {
    await hf().call("queue.limittenant", { name, tenant, paused: false });
    return "The tenant was resumed.";
  },
});

async function idsOf(name: string, tenant: string): Promise<number[]> {
  const [others, blocked]: [number[], number[]] = [[], []];
  for (let afterId = 0; ; ) {
    const { items, more } = await hf().call("queue.items", { name, tenant, afterId });
    for (const { id, state } of items) (state === "blocked" ? blocked : others).push(id);
    // A group must be deleted from back to front, or workers would claim items from its middle.
    if (!more) return others.concat(blocked).reverse();
    afterId = items.at(-1)?.id ?? afterId;
  }
}

async function hasItems(name: string, tenant: string): Promise<boolean> {
  try {
    return (await hf().call("queue.items", { name, tenant, limit: 1 })).items.length > 0;
  } catch (error) {
    // After tenants are turned off, the queue forgets the label with its last tenant.
    if (codeOf(error) === "INVALID_PARAMETER") return false;
    throw error;
  }
}

export const deleteTenant = (
  name: string,
  { tenant, ready, blocked, delayed, claimed, dead }: Tenant,
): Action => ({
  title: `Delete all items of tenant ${shown(tenant)}`,
  name,
  extent: extentOfPart({ name, tenant }, ready + blocked + delayed + claimed + dead),
  effects: [
    "The tenant's items are deleted permanently, including delayed items and items in progress.",
    "This includes items with the tenant's label from before tenants were turned on.",
    "The tenant keeps its limits and its pause. Other tenants are not affected.",
  ],
  verb: "Delete",
  reason: "wanted",
  isDangerous: true,
  isBatched: true,
  run: async ({ by, why }) => {
    // All pages are listed first, because a deletion can make the queue forget the label.
    const listed = await idsOf(name, tenant);
    let count = 0;
    for (let at = 0; at < listed.length; at += BATCH)
      count += await hf()
        .call("queue.purge", { name, ids: listed.slice(at, at + BATCH), by, why })
        .then(({ purged }) => purged, noneLeft);
    const done = `Deleted ${countText(count, "item")}`;
    if (!(await hasItems(name, tenant))) return `${done}.`;
    throw new Error(`${done}, but new items have arrived. Stop the producers, and delete again.`);
  },
});
