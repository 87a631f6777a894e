/**
 * Compares the members' rules for a time zone with each other and with their zone files. Every
 * member counts, because any of them can become the leader.
 */
import { type Difference, differences, isOlderRelease, type Offsets } from "../../../cron/index.js";
import type { ZoneOffsets, ZoneReport } from "./zone-report.js";

export interface ReportingMember {
  readonly name: string;
  /** Absent if the replica was given no way to read the rules. */
  readonly zoneRules: ZoneReport | undefined;
}

export interface RuleSource {
  /** A phrase such as "the zone files on n1 (2026b)". */
  readonly text: string;
  readonly offsets: Offsets;
}

export interface ZoneConflict {
  readonly sources: readonly [RuleSource, RuleSource];
  readonly differences: readonly Difference[];
  readonly consequence: string;
  readonly advice: string;
  /** True if the runs follow the newer rules, so that their times are probably right. */
  readonly isHarmless: boolean;
}

/** Returns a zone's conflicts, the most serious first. */
export type ZoneConflicts = (tz: string) => readonly ZoneConflict[];

type Suspicion = Omit<ZoneConflict, "differences" | "isHarmless"> & { readonly isHarmless?: true };
type Member = ZoneReport & ZoneOffsets & { readonly name: string };

const MOVED_RUN = "If the leader changes, the job can gain or lose a run.";
const WRONG_TIME = "The job may run at the wrong local time.";
const RESTART = "one at a time, the leader last.";
const USE_FILES = `Update the package tzdata on all nodes, and restart the nodes with --zone-dir /usr/share/zoneinfo, ${RESTART}`;
const RESTART_ALL = `Update the zone files on all nodes, and restart the nodes ${RESTART}`;

const withRelease = (text: string, release: string): string =>
  release === "" ? text : `${text} (${release})`;

const builtInOf = ({ name, builtInRelease, builtIn }: Member): RuleSource => ({
  text: withRelease(`the rules built into ${name}`, builtInRelease),
  offsets: builtIn,
});

const usedBy = (member: Member): RuleSource =>
  member.usesFiles && member.file !== null
    ? { text: `the zone files that ${member.name} has loaded`, offsets: member.used }
    : { ...builtInOf(member), offsets: member.used };

function betweenMembers(first: Member, other: Member): Suspicion {
  const isSetUp = [first, other].every(({ usesFiles }) => usesFiles);
  const advice = isSetUp ? RESTART_ALL : USE_FILES;
  return { sources: [usedBy(first), usedBy(other)], consequence: MOVED_RUN, advice };
}

function withFiles(member: Member): Suspicion[] {
  const { name, usesFiles, file, filesRelease, builtInRelease } = member;
  if (file === null) return [];
  const files = { text: withRelease(`the zone files on ${name}`, filesRelease), offsets: file };
  const sources = [usedBy(member), files] as const;
  const areOld = isOlderRelease(filesRelease, builtInRelease);
  if (usesFiles) {
    const outdated = { consequence: WRONG_TIME, advice: RESTART_ALL };
    const newer = areOld ? [[usedBy(member), builtInOf(member)] as const] : [];
    return [sources, ...newer].map(pair => ({ ...outdated, sources: pair }));
  }
  if (!areOld) return [{ sources, consequence: WRONG_TIME, advice: USE_FILES }];
  const consequence = "The job follows the built-in rules, which are newer.";
  return [
    { sources, consequence, advice: `Update the package tzdata on ${name}.`, isHarmless: true },
  ];
}

function conflictsIn(tz: string, all: readonly ReportingMember[], nowMs: number): ZoneConflict[] {
  const members = all.flatMap(({ name, zoneRules }): Member[] => {
    const offsets = zoneRules?.zones.get(tz);
    return zoneRules === undefined || offsets === undefined
      ? []
      : [{ name, ...zoneRules, ...offsets }];
  });
  const [first, ...others] = members;
  if (first === undefined) return [];
  return [...others.map(other => betweenMembers(first, other)), ...members.flatMap(withFiles)]
    .map(one => ({
      ...one,
      isHarmless: one.isHarmless === true,
      differences: differences(one.sources[0].offsets, one.sources[1].offsets, nowMs),
    }))
    .filter(one => one.differences.length > 0);
}

/** `members` are those that have replied, the leader first. Each zone is compared only once. */
export function zoneConflicts(members: readonly ReportingMember[], wallMs: number): ZoneConflicts {
  const found = new Map<string, readonly ZoneConflict[]>();
  return tz => {
    const conflicts = found.get(tz) ?? conflictsIn(tz, members, wallMs);
    found.set(tz, conflicts);
    return conflicts;
  };
}
