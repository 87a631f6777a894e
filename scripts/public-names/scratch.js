import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Runs `task` with a temporary directory, and then removes the directory.
 * @type {<T>(task: (scratch: string) => Promise<T>) => Promise<T>}
 */
export async function inScratch(task) {
  const scratch = mkdtempSync(join(tmpdir(), "holdfast-names-"));
  try {
    return await task(scratch);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
