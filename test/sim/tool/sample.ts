/**
 * The injected bugs that CI hunts. A short hunt misses some bugs by chance, so the sample is judged
 * as a whole. It shows that the simulator still finds bugs; the release check must find each bug.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import type { Bug } from "../plant/bug.js";

const BUGS_PER_COMMIT = 12;
/** About four bugs in five are found within this many seeds. */
const SEEDS_PER_BUG = 4;
/** Even if only 70 % of the bugs were found that soon, one sample in 5,000 would fall short. */
export const MIN_FOUND = 3;

/** Returns the checked-out commit, or an empty string outside a git repository. */
export const currentCommit = (): string =>
  spawnSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" }).stdout?.trim() ?? "";

export function sampleOf(bugs: readonly Bug[], commit: string): readonly Bug[] {
  const rankOf = ({ name }: Bug): number =>
    createHash("sha256").update(`${commit} ${name}`).digest().readUInt32BE();
  return bugs
    .map(bug => ({ bug, rank: rankOf(bug) }))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, BUGS_PER_COMMIT)
    .map(({ bug }) => ({ ...bug, withinSeeds: SEEDS_PER_BUG }));
}
