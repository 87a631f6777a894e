/**
 * `--force-new-cluster` applies to one start, but may be left in a systemd unit or Compose file. At
 * the next restart it would remove all members that were added in the meantime. So a marker file
 * exists from the first start with the flag until a start without it, and the flag is ignored while
 * the file exists.
 *
 * The file is written after this member has become the only one and before others can be added.
 * After a crash in between, applying the flag again is harmless.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { writeDurably } from "./durable-file.js";
import type { NodeLogger } from "./logger.js";

const FILE = "forced-new-cluster";

/** Whether the flag applies to this start. Logs a warning if the flag is set but ignored. */
export function isForcedNow(
  dataDirectory: string,
  hasFlag: boolean,
  logger: Pick<NodeLogger, "warn">,
): boolean {
  if (!hasFlag || !existsSync(join(dataDirectory, FILE))) return hasFlag;
  logger.warn(
    "--force-new-cluster is ignored because an earlier start already applied it; remove the " +
      "flag. If the quorum is lost again, start this node once without the flag " +
      "and then with it",
  );
  return false;
}

/** Creates or removes the marker file. The caller must hold the lock on the data directory. */
export function noteForced(dataDirectory: string, hasFlag: boolean): void {
  const path = join(dataDirectory, FILE);
  if (!hasFlag) rmSync(path, { force: true });
  else if (!existsSync(path)) writeDurably(path, "");
}
