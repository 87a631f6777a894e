/** Describes a restore in the same words in findings, notifications and the command line. */
import { plural } from "./words.js";

const utcTime = (ms: number): string => {
  // biome-ignore lint/style/noRestrictedGlobals: this formats a time and reads no clock
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? "?" : date.toISOString().replace(/\.\d+Z$/, "Z");
};

export function restoreText(restore: {
  readonly atMs: number;
  readonly dataAtMs: number;
  readonly isForced?: boolean | undefined;
}): string {
  const source =
    restore.isForced === true
      ? "one member, whose last log entry is from"
      : "a backup that was taken at";
  return `The cluster was restored at ${utcTime(restore.atMs)} from ${source} ${utcTime(restore.dataAtMs)}.`;
}

export const jumpText = (sequences: number): string =>
  `${plural(sequences, "sequence")} will continue with numbers of 16 digits. To prevent that, run ` +
  "holdfast recovery hold-sequences before the quiet time ends.";
