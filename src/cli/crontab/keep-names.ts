/**
 * Lets each line of a repeated command keep the job that it already has. Numbering in file order
 * alone would rename a line when another line is deleted or moved, and hosts with different
 * versions of the file would then run that line under two names.
 */
import { unnumbered } from "./names.js";

export interface NamedLine {
  /** The name from a comment, or else the derived name as numbered in file order. */
  readonly job: string;
  readonly hasGivenName: boolean;
  readonly schedule: { readonly cron?: string | undefined; readonly tz?: string | undefined };
}

export interface StoredJob {
  readonly job: string;
  readonly schedule: NamedLine["schedule"];
  /** Whether the job is paused because its line was removed. */
  readonly isRemoved: boolean;
}

/** Returns `lines` in the same order, with the names under which they must run. */
export function keepNames<T extends NamedLine>(
  lines: readonly T[],
  stored: readonly StoredJob[],
): T[] {
  const given = new Set(lines.filter(line => line.hasGivenName).map(({ job }) => job));
  const derived = lines.filter(line => !line.hasGivenName);
  const available = stored.filter(({ job }) => !given.has(job));
  const storedByCommand = byCommand(available);
  const names = new Map<NamedLine, string>();
  for (const [command, repeats] of byCommand(derived))
    for (const [line, name] of namesOf(repeats, storedByCommand.get(command) ?? []))
      names.set(line, name);
  return lines.map(line => ({ ...line, job: names.get(line) ?? line.job }));
}

function byCommand<T extends { readonly job: string }>(items: readonly T[]): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const command = unnumbered(item.job);
    groups.set(command, [...(groups.get(command) ?? []), item]);
  }
  return groups;
}

/** Assigns distinct names to the lines of one command. */
function namesOf(
  lines: readonly NamedLine[],
  stored: readonly StoredJob[],
): Map<NamedLine, string> {
  const schedules = new Map(stored.map(({ job, schedule }) => [job, schedule]));
  const active = new Set(stored.filter(({ isRemoved }) => !isRemoved).map(({ job }) => job));
  const numbered = lines.map(({ job }) => job);
  // Active jobs come first, so that a line whose time was edited keeps its job too.
  const free = new Set([
    ...numbered.filter(job => active.has(job)),
    ...active,
    ...numbered,
    ...schedules.keys(),
  ]);
  const names = new Map<NamedLine, string>();
  const take = (line: NamedLine, fits: (job: string) => boolean): void => {
    const name = names.has(line) ? undefined : [...free].find(fits);
    if (name === undefined) return;
    free.delete(name);
    names.set(line, name);
  };
  for (const line of lines) {
    const { cron, tz } = line.schedule;
    take(line, job => schedules.get(job)?.cron === cron && schedules.get(job)?.tz === tz);
  }
  for (const line of lines) take(line, () => true);
  return names;
}
