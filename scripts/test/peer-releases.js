// The earlier releases that the compatibility tests take from the git history.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { CHANGELOG, FORMATS, releasesOf } from "../release/history.js";
import { ROOT } from "./commands.js";

export const RELEASES = releasesOf(
  new Map([CHANGELOG, FORMATS].map(path => [path, readFileSync(join(ROOT, path), "utf8")])),
);
const [current, ...earlier] = RELEASES;

/** @param {number} behind */
const lastWithFormat = behind =>
  earlier.filter(({ format }) => format + behind === current?.format).slice(0, 1);

/** The last release with this version's log format. The list is empty if the format is new. */
const SAME_FORMAT = lastWithFormat(0);

/** The last release with the format before. */
export const PREVIOUS_FORMAT = lastWithFormat(1);

/** A cluster can move from these releases to this version, and return until it is finalized. */
export const PEER_RELEASES = [...SAME_FORMAT, ...PREVIOUS_FORMAT];
