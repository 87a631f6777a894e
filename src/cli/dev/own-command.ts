/** Determines what a user must type to run this program in another terminal. */
import { existsSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { isSea } from "node:sea";
import { shellWord } from "holdfast-protocol";

/** A user of the single executable may have no npx, and may not have put the file on the PATH. */
export function ownCommand(): string {
  if (!isSea()) return "npx holdfast";
  const { execPath, env } = process;
  const onPath = (env.PATH ?? "")
    .split(delimiter)
    .filter(directory => directory !== "")
    .map(directory => join(directory, "holdfast"))
    .find(path => existsSync(path));
  if (onPath !== undefined && realpathSync(onPath) === execPath) return "holdfast";
  return shellWord(execPath);
}
