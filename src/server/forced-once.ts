/**
 * Limits `--force-new-cluster` to one start. An operator may leave the flag in a systemd unit or
 * Compose file by mistake. At the next restart, the flag would then remove all members that were
 * added in the meantime. The first start with the flag therefore creates a marker file, and the
 * flag is ignored while that file exists. A start without the flag removes the file.
 *
 * The file is written after this member has become the only member, and before other members can be
 * added. If the node crashes before the file is written, there are no new members to lose, so
 * applying the flag again is harmless.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { writeDurably } from "./durable-file.js";
import type { NodeLogger } from "./logger.js";

const FILE = "forced-new-cluster";

/** Whether the previous start had the flag. */
export const wasForced = (dataDirectory: string): boolean => existsSync(join(dataDirectory, FILE));

/** Whether the flag applies to this start. Logs a warning if the flag is set but ignored. */
export function isForcedNow(
  dataDirectory: string,
  hasFlag: boolean,
  logger: Pick<NodeLogger, "warn">,
): boolean {
  if (!hasFlag || !wasForced(dataDirectory)) return hasFlag;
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
