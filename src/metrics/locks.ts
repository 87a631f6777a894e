/** The coordinator's lock metrics, in Prometheus' text format. */

import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import type { LockGroupMetrics } from "../replica/coordinator/index.js";
import { histogramLines, labelValue, totalOf } from "./histogram.js";

const WAIT = "holdfast_lock_wait_seconds";
const HOLD = "holdfast_lock_hold_seconds";
const ENDS = "holdfast_lock_ends_total";

/** The label of all groups beyond the first hundred together. */
const REST = "";

/**
 * A group is the first segment of a name, so its text never holds a slash. One that is empty or no
 * UTF-8 is therefore spelled as in a URL behind a slash, which no other group's label can equal:
 * "/" for the lock "/a", "/%E9" for the byte 0xE9.
 */
function prefixOf(group: string | null, codec: FieldCodec): string {
  if (group === null) return REST;
  return (group === "" ? null : codec.textOf(group)) ?? `/${encodeBytes(group)}`;
}

export function lockMetrics(tallies: readonly LockGroupMetrics[], codec: FieldCodec): string {
  const waits = head(WAIT, "histogram", "How long granted lock requests had waited.");
  const holds = head(HOLD, "histogram", "How long ended grants had lasted.");
  const ends = head(ENDS, "counter", "Ended grants by reason.");
  for (const tally of tallies) {
    const { group, waited, held } = tally;
    const label = `prefix="${labelValue(prefixOf(group, codec))}"`;
    if (totalOf(waited) > 0) waits.push(...histogramLines(WAIT, label, waited));
    if (totalOf(held) > 0) holds.push(...histogramLines(HOLD, label, held));
    // Expiries count from 0 on: Prometheus sees no increase in a series that begins with its value.
    for (const [reason, count] of new Map([["expired", 0], ...tally.ends]))
      ends.push(`${ENDS}{${label},reason="${reason}"} ${count}`);
  }
  return `${[...waits, ...holds, ...ends].join("\n")}\n`;
}

const head = (metric: string, type: "histogram" | "counter", help: string): string[] => [
  `# HELP ${metric} ${help} By the first segment of its name; by the node that leads.`,
  `# TYPE ${metric} ${type}`,
];
