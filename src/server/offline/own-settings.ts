/**
 * Checks the settings that a restore inherits from a node's variables or configuration file. They
 * were written for the node's earlier life, and often differ between the members.
 */
import { formatDuration } from "holdfast-protocol";
import type { BackupHeader } from "../../base/backup-format.js";
import { longestHoldMs, type StateMachine } from "../../state/index.js";
import type { Configuration } from "../configuration.js";
import { QUIET_MS } from "./restore-entry.js";

const namesOf = (members: readonly { readonly name: string }[]): string =>
  members
    .map(({ name }) => name)
    .sort()
    .join(", ");

/**
 * Returns a warning if the member list is probably outdated, otherwise null. A node keeps the list
 * with which it was added. The restore cannot see the other nodes' lists, so it cannot be certain.
 */
export function outdatedListWarning(
  { initialCluster }: Configuration,
  { members, etcdRevision }: BackupHeader,
): string | null {
  const [listed, saved] = [namesOf(initialCluster), namesOf(members)];
  if (listed === saved || etcdRevision !== undefined) return null;
  return (
    `the members in this node's settings (${listed}) differ from the members in the backup ` +
    `(${saved}). That is expected for a standby, which is added again later. Every member ` +
    "needs the same --initial-cluster, and the cluster starts only when " +
    "all listed members are running. If the list is outdated, correct it, move the restored " +
    "directory away and restore again"
  );
}

/**
 * Returns the node's quiet time, or null for the default. A short time may be left from a takeover,
 * and would let the restored cluster grant a lock whose old holder is still working.
 */
export function inheritedQuietMs(
  { quietMs }: Configuration,
  machine: StateMachine,
  warn?: (message: string) => void,
): number | null {
  const defaultMs = Math.max(QUIET_MS, machine.quietForMs, longestHoldMs(machine.state));
  if (quietMs === null || quietMs >= defaultMs) return quietMs;
  warn?.(
    `the quiet time of ${formatDuration(quietMs)} in this node's settings is ignored, because old ` +
      `holders may work for ${formatDuration(defaultMs)}. To shorten it, use the flag --quiet-time`,
  );
  return null;
}

export const shortQuietWarning = (neededMs: number): string =>
  `--quiet-time is shorter than the TTL of ${formatDuration(neededMs)} that a lock or item has ` +
  "used, so an old holder may still be working when its lock is granted again; unless " +
  "all old holders have stopped, delete the restored directories, and restore without the flag";

export const FORCED_WARNING: string =
  "this node's settings contain --force-new-cluster, which would split the restored cluster. The " +
  "node will ignore the flag; remove it from the settings";
