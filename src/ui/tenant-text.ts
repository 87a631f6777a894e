/** Formats the limits of tenants, and the commands that concern one tenant. */
import { formatDuration, parseDuration, shellWord, type WireResultOf } from "holdfast-protocol";
import { commandText, numberText, plainText } from "./words.js";

export type TenantListing = WireResultOf<"queue.tenants">;
export type Tenant = TenantListing["tenants"][number];
export type Limits = Tenant["limits"];
type LimitText = readonly [text: string, isException: boolean];

/** `formatDuration` rounds down, which would misstate a window such as 1.5 s. */
function windowText(ms: number): string {
  const text = formatDuration(ms);
  return parseDuration(text) === ms ? text : `${ms / 1000} s`;
}

/**
 * Describes each limit, and reports whether `exception` sets it. A limit that is off is omitted,
 * unless the exception has turned it off.
 */
export function limitTexts(limits: Limits, exception: Limits = {}): LimitText[] {
  const kinds = [
    ["maxClaimed", "in progress", "no concurrency limit"],
    ["rateLimit", `per ${windowText(limits.rateWindowMs ?? 0)}`, "no rate limit"],
    ["maxItems", limits.maxItems === 1 ? "item" : "items", "no item limit"],
  ] as const;
  return kinds.flatMap(([kind, unit, off]): LimitText[] => {
    const [limit, isException] = [limits[kind], exception[kind] !== undefined];
    if (limit) return [[`${numberText(limit)} ${unit}`, isException]];
    return isException ? [[off, true]] : [];
  });
}

/** Formats `holdfast queue VERB NAME --tenant TENANT`. Returns null if a name cannot be typed. */
export function tenantCommand(verb: string, name: string, tenant: string, rest = "") {
  const start = commandText("queue", verb, name);
  if (start === null || /[\t\n]/.test(tenant) || plainText(tenant) !== tenant) return null;
  // The equals sign keeps a name with a leading dash from looking like an option.
  return `${start} --tenant${tenant.startsWith("-") ? "=" : " "}${shellWord(tenant)}${rest}`;
}
