/**
 * Manages the files in the data directory that record crashed and skipped commands (see
 * `src/replica/host/skipping/records.ts`). Also formats the final message that a member prints when
 * a command crashes it.
 */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { APPLIED_BEFORE, type RecordKind, type SkipRecords } from "../replica/index.js";
import { type CommandFailure, entryOfSkipped } from "../state/index.js";
import { readAppliedIndex } from "./applied-index.js";
import { syncDirectory, writeDurably } from "./durable-file.js";

/** Each file lists one id per line. */
const FILES: Readonly<Record<RecordKind, string>> = {
  skipped: "skipped-commands",
  failed: "failed-commands",
  disputed: "disputed-commands",
};

/** Reads the files immediately, and throws if one of them cannot be read. */
export function skipRecordsIn(dataDirectory: string): SkipRecords {
  const pathOf = (kind: RecordKind): string => join(dataDirectory, FILES[kind]);
  const lists: Record<RecordKind, readonly string[]> = {
    skipped: readIds(pathOf("skipped")),
    failed: readIds(pathOf("failed")),
    disputed: readIds(pathOf("disputed")),
  };
  return {
    appliedBefore: readAppliedIndex(dataDirectory),
    read: kind => lists[kind],
    write: (kind, ids) => {
      if (ids.length > 0) writeDurably(pathOf(kind), `${ids.join("\n")}\n`);
      else {
        rmSync(pathOf(kind), { force: true });
        syncDirectory(dataDirectory);
      }
      lists[kind] = ids;
    },
  };
}

function readIds(path: string): readonly string[] {
  try {
    const lines = readFileSync(path, "latin1").split(/\r?\n/);
    return lines.filter(line => entryOfSkipped(line) !== null);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/**
 * Returns the message for a command that crashed this member.
 *
 * The advice must never tell the operator to set `--skip-command` on a member that is still
 * running. A running member may have applied the command successfully, and this member cannot know
 * whether the others have crashed too.
 */
export function failureText(failure: CommandFailure, appliedBefore: number): string {
  const what = `COMMAND_FAILED: ${failure.message}`;
  if (failure.index <= appliedBefore) return `${what}. ${APPLIED_BEFORE}`;
  return (
    `${what}. Leave the members that are still running as they are, and start this member again. ` +
    "If the crash followed an upgrade, start the previous version instead. If it crashes again " +
    "while a majority of the members is running, start it with the version that they run, or " +
    "replace it (holdfast member remove, then add it again with an empty data directory). Only if " +
    "this command has crashed a majority of the members, and no version has ever applied it, " +
    `start each crashed member with --skip-command=${failure.id} in its flags`
  );
}
