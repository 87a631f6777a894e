/** Wait times, hold times and end reasons of locks, grouped by the first segment of the name. */
import type { FieldCodec } from "../api/calls/byte-strings.js";
import { encodeBytes } from "../api/http/path.js";
import type { LockGroupMetrics } from "../replica/coordinator/index.js";
import { counter, type Family, histogram } from "./family.js";
import { totalOf } from "./histogram.js";

const SCOPE = "Reported by the leader, and grouped by the first segment of the lock name.";

/**
 * All groups after the first hundred (null) share the empty label. A group never contains a slash,
 * so a group that is empty or not UTF-8 gets a unique label from a slash and its URL encoding: "/"
 * for the lock "/a", and "/%E9" for the byte 0xE9.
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
  // The series for expiries starts at 0, because Prometheus sees no increase in a first sample.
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
