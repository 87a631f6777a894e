// The earlier releases that the compatibility tests take from the git history.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { CHANGELOG, FORMATS, releasesOf } from "../release/history.js";
import { ROOT } from "./commands.js";

export const RELEASES = releasesOf(
  new Map([CHANGELOG, FORMATS].map(path => [path, readFileSync(join(ROOT, path), "utf8")])),
);
const [current, ...earlier] = RELEASES;
const BASE_FORMAT = (current?.format ?? 0) - 1;

/**
 * The last release of the base format, preceded by the previous release if that has the newest
 * format. A cluster can move from these releases to this version, and return until it is finalized.
 */
export const PEER_RELEASES = earlier.filter(
  ({ format }, at) => format >= BASE_FORMAT && format !== earlier[at - 1]?.format,
);

/** The newest release that cannot share a cluster with this version. */
export const TOO_OLD_RELEASE = earlier.find(({ format }) => format < BASE_FORMAT);
