/**
 * Finds the commands of a `holdfast` that runs inside another one's command. Only the nested
 * `holdfast` may signal these commands. Otherwise it would not know that a command was interrupted,
 * and would record an exit code of 0 as a success.
 */
import type { ProcessEntry } from "./process-table.js";

/** The title contains neither "holdfast" nor "node", so that killing those by name spares it. */
export const WATCHDOG_TITLE = "hf-watchdog";

/**
 * Returns the IDs of the members that a nested `holdfast` or its watchdog is responsible for. A
 * `holdfast` is recognized by its watchdog, because its command may have cleared its environment.
 */
export function nestedAmong(
  members: readonly ProcessEntry[],
  hasNestedMark: (member: ProcessEntry) => boolean,
): ReadonlySet<number> {
  const watchdogs = members.filter(({ name, isZombie }) => name === WATCHDOG_TITLE && !isZombie);
  const nested = new Set<number>();
  if (watchdogs.length === 0) return nested;
  const hosts = new Set(watchdogs.map(({ parent }) => parent));
  const isNested = (member: ProcessEntry): boolean =>
    (hosts.has(member.parent) && members.some(({ pid }) => pid === member.parent)) ||
    [member.parent, member.group, member.session ?? 0].some(id => nested.has(id)) ||
    hasNestedMark(member);
  for (let size = -1; size < nested.size; ) {
    size = nested.size;
    for (const member of members)
      if (!nested.has(member.pid) && isNested(member)) nested.add(member.pid);
  }
  return nested;
}
