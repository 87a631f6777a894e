/**
 * Lock metrics: wait times, hold times and the reasons why grants ended. Locks are grouped by the
 * first segment of their name.
 */
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import type { LockGroupMetrics } from "../replica/coordinator/index.js";
import { counter, type Family, histogram } from "./family.js";
import { totalOf } from "./histogram.js";

const SCOPE = "Reported by the leader, and grouped by the first segment of the lock name.";

/**
 * Returns the `prefix` label of a lock group. All groups after the first hundred are passed as null
 * and share the empty label.
 *
 * If a group's name is empty or not UTF-8, the label is a slash followed by the URL-encoded name.
 * For example, the lock "/a" is in the group with the empty name and gets "/", and the byte 0xE9
 * gets "/%E9". These labels cannot collide with the label of another group, because a group's name
 * never contains a slash.
 */
function prefixOf(group: string | null, codec: FieldCodec): string {
  if (group === null) return "";
  return (group === "" ? null : codec.textOf(group)) ?? `/${encodeBytes(group)}`;
}

export function lockMetrics(tallies: readonly LockGroupMetrics[], codec: FieldCodec): Family[] {
  const groups = tallies.map(tally => ({ ...tally, prefix: prefixOf(tally.group, codec) }));
  const durations = (name: string, help: string, field: "waited" | "held"): Family => {
    const used = groups.filter(group => totalOf(group[field]) > 0);
    const series = used.map(group => [{ prefix: group.prefix }, group[field]] as const);
    return histogram(name, `${help} ${SCOPE}`, series);
  };
  // Report the `expired` series from the start, with the value 0. Prometheus does not count the
  // first sample of a series as an increase. If the series began with the value 1, Prometheus would
  // miss the first expiry.
  const ends = groups.flatMap(({ prefix, ends }) =>
    [...new Map([["expired", 0], ...ends])].map(([reason, value]) => ({
      labels: { prefix, reason },
      value,
    })),
  );
  return [
    durations(
      "holdfast_lock_wait_seconds",
      "The time that lock requests waited before they were granted.",
      "waited",
    ),
    durations("holdfast_lock_hold_seconds", "The time for which locks were held.", "held"),
    counter("holdfast_lock_ends_total", `Ended grants by reason. ${SCOPE}`, ends),
  ];
}
