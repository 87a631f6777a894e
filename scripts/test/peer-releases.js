// The earlier releases that the compatibility tests take from the git history.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BASE_FORMAT, CHANGELOG, FORMATS, releasesOf } from "../release/history.js";
import { ROOT } from "./commands.js";

export const RELEASES = releasesOf(
  new Map([CHANGELOG, FORMATS].map(path => [path, readFileSync(join(ROOT, path), "utf8")])),
);
const [, ...earlier] = RELEASES;

/**
 * The last release of each log format that a cluster can keep, newest first. A cluster can move
 * from these releases to this version, and return until it is finalized.
 */
export const PEER_RELEASES = earlier.filter(
  ({ format }, at) => format >= BASE_FORMAT && format !== earlier[at - 1]?.format,
);
