/** Says what became of a tenant's claims, and which advice follows from that. */
import { formatDuration, plural } from "holdfast-protocol";
import type { ClaimOutcome, NamedTenant, QueueItem, ReadonlyState } from "../../../state/index.js";
import { type Outcomes, shortError } from "../../features/queues/tenant-hints.js";
import type { Moment } from "../findings/finding.js";
import { shownText } from "../findings/words.js";

type Setback = Exclude<ClaimOutcome, "succeeded">;

const SETBACK_ADVICE: Readonly<Record<Setback, string>> = {
  failed: "Find out why the tenant's items fail, and fix the cause.",
  returned: "Find out why the workers return the tenant's items.",
  expired:
    "Find out why the tenant's items exceed maxRunMs, and check that their handlers stop at that limit.",
  crashed: "Check the workers' logs for crashes. Any item of a worker can have caused its crash.",
};

export const RAISE_LIMIT =
  "If the wait is too long, raise the tenant's limit, or push fewer of its items.";

export const outcomesOf = ({ tenantHints }: Moment, tenant: number): Outcomes | null =>
  tenantHints?.outcomesOf(tenant) ?? null;

export const quoted = ({ bytes }: Moment, { name }: { readonly name: string }): string =>
  `"${shownText(bytes, name)}"`;

/** Returns ` of tenant "acme"`, or "" if the item has no tenant. */
export function ofTenant(state: ReadonlyState, moment: Moment, item: QueueItem): string {
  const tenant = state.workQueues.tenants.get(item.tenant ?? 0);
  return tenant === undefined ? "" : ` of tenant ${quoted(moment, tenant.record)}`;
}

/** Omits absent and repeated tenants. */
export const distinct = (...tenants: readonly (NamedTenant | null)[]): NamedTenant[] =>
  tenants
    .filter(one => one !== null)
    .filter((one, at, all) => all.findIndex(({ name }) => name === one.name) === at);

function verbOf(outcome: string, count: number): string {
  if (outcome === "returned") return count === 1 ? "was returned" : "were returned";
  if (outcome === "expired") return "expired at maxRunMs";
  return outcome === "crashed" ? "ended when a worker crashed or lost its lease" : outcome;
}

/** Returns sentences to append after the tenant's name, or "" if the node knows no outcome. */
export function outcomesText(
  moment: Moment,
  tenant: number,
  whose = "Its",
  toldError = "",
): string {
  const outcomes = outcomesOf(moment, tenant);
  if (outcomes === null) return "";
  const { counts, total, last, error } = outcomes;
  const parts = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([outcome, count]) => `${count} ${verbOf(outcome, count)}`);
  const claims = total === 1 ? "last claim" : `last ${total} claims`;
  const text =
    parts.length === 1
      ? `${whose} ${claims} ${verbOf(last, total)}`
      : `Among ${whose.toLowerCase()} ${claims}, ${parts.slice(0, -1).join(", ")} and ${parts.at(-1)}`;
  const isTold = error === "" || error === shortError(toldError);
  return ` ${text}.${isTold ? "" : ` Last error: "${shownText(moment.bytes, error)}".`}`;
}

/** Like `outcomesText`, but includes the claims in progress. */
export function claimsText(moment: Moment, { number, claimed, overdueMs }: NamedTenant): string {
  const ended = outcomesText(moment, number);
  if (claimed === 0) return ended;
  const still = overdueMs > 0 ? `, and none has finished for ${formatDuration(overdueMs)}` : "";
  return `${ended} ${plural(claimed, "claim")} ${claimed === 1 ? "is" : "are"} still running${still}.`;
}

/** Returns null unless at least half of the known claims did not succeed. */
export function setbackAdvice(outcomes: Outcomes | null): string | null {
  if (outcomes === null || outcomes.counts.succeeded > outcomes.total / 2) return null;
  const { counts } = outcomes;
  const setbacks = Object.keys(SETBACK_ADVICE) as Setback[];
  return SETBACK_ADVICE[setbacks.reduce((a, b) => (counts[b] > counts[a] ? b : a))];
}

/** A higher limit for claims that do not succeed would only occupy more workers. */
export function limitAdvice(moment: Moment, { number, overdueMs }: NamedTenant): string {
  if (overdueMs > 0)
    return "Check whether the tenant's items hang or their worker has died. If such durations are normal, declare them with holdfast expect and --hold.";
  const outcomes = outcomesOf(moment, number);
  if (outcomes === null)
    return "Check that the tenant's items succeed before you change its limit. This node knows no outcome of its claims.";
  const { last } = outcomes;
  return setbackAdvice(outcomes) ?? (last === "succeeded" ? RAISE_LIMIT : SETBACK_ADVICE[last]);
}
