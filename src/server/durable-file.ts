/** Small files that are written once and read at later starts. */
import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/**
 * After a crash of the machine there is the whole file, or the former one: the content is on disk
 * before it gets its name, and the name when this returns. Only the node's own user can read it.
 */
export function writeDurably(path: string, content: string): void {
  const part = `${path}.new`;
  writeFileSync(part, content, { mode: 0o600, flush: true });
  renameSync(part, path);
  syncDirectory(dirname(path));
}

/** Makes the creation, renaming or removal of a file in that directory durable. */
export function syncDirectory(path: string): void {
  const directory = openSync(path, "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
