/**
 * Detects a data directory that is one level off. The systemd unit and the image keep their data in
 * `/var/lib/holdfast/data`, and other setups use `/var/lib/holdfast` itself. If a backup is restored
 * into one of these directories and the node starts on the other, the node would create an empty
 * cluster and report itself ready.
 *
 * Only a member with this node's name counts, so different members' directories may be nested.
 */
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { deriveNodeId } from "../log/index.js";
import { FILE_KIND, readHead, readIdentity } from "../storage/layout.js";
import { IDENTITY_NAME } from "../storage/names.js";
import { dataDirectoryOf } from "./configuration.js";
import { refuse } from "./configuration-error.js";
import type { Flags } from "./flags.js";
import { nodeBytes, nodeChecksum } from "./ports/index.js";

/** The ID of a member that was restored, or that founded its cluster, is derived from its name. */
function holdsMemberNamed(directory: string, name: string): boolean {
  const file = join(directory, IDENTITY_NAME);
  try {
    const head = readHead(file, readFileSync(file), FILE_KIND.identity, nodeChecksum);
    const { clusterId, nodeId } = readIdentity(file, head);
    return nodeId === deriveNodeId(clusterId, name, nodeBytes);
  } catch {
    // The directory is not this node's, so a missing or foreign file must not prevent a start.
    return false;
  }
}

/** Returns the directory above or below the data directory that contains this member, or null. */
export function memberNearby(flags: Flags): string | null {
  const dataDirectory = dataDirectoryOf(flags);
  const nearby = [dirname(resolve(dataDirectory)), resolve(dataDirectory, "data")];
  return nearby.find(directory => holdsMemberNamed(directory, flags.name ?? "default")) ?? null;
}

/** Throws ConfigurationError. Call this function only if the data directory has no member. */
export function rejectMisplacedMember(flags: Flags): void {
  const found = memberNearby(flags);
  if (found === null) return;
  refuse(
    "data-dir",
    `${dataDirectoryOf(flags)} contains no member, but ${found} contains this member's data, so ` +
      "the node would start empty. To use that data, set --data-dir or HOLDFAST_DATA_DIR to " +
      `${found}. To start without that data, move it away first`,
  );
}
