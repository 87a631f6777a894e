/** The notice about new items that escape the tenants' limits because they lack the label. */
import { formatDuration, plural } from "holdfast-protocol";
import type { ReadonlyState } from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";

export function missingTenant(state: ReadonlyState, moment: Moment, name: string): Finding[] {
  const queue = state.workQueues.get(name);
  if (queue?.tenantConfig?.isOn !== true) return [];
  const { nowMs, tenantHints } = moment;
  const found = tenantHints?.unlabelledOf(queue.number, queue.tenantConfig.label, nowMs);
  if (!found) return [];
  const { label, count, firstMs, lastMs, names } = found;
  const others = names.length === 0 ? "no labels" : `labels that include ${names.join(", ")}`;
  const labels = names.includes(label) ? "an empty value for that label" : others;
  const finding: Finding = {
    kind: "queue",
    name,
    code: "tenant-missing",
    severity: "notice",
    ...stated(
      `Items were pushed without the label "${label}", so no tenant's limit or pause applies to them.`,
      `This node has counted ${plural(count, "such item")}. The last was pushed ${formatDuration(Math.max(0, nowMs - lastMs))} ago, with ${labels}.`,
    ),
    sinceMs: Math.max(0, nowMs - firstMs),
    waitingCount: 0,
    advice:
      "Unless this is intended, set the label in every producer, and check its spelling. In a batch, an item's own labels replace the labels of the batch.",
    ...command(moment, "queue", "tenants", name),
  };
  return [finding];
}
