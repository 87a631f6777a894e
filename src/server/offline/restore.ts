/**
 * `holdfast backup restore FILE` creates the data directory of one member of a new cluster. The
 * operator restores every member from the same file and member list, and then starts them all.
 */
import { restoreDirectory } from "../../log/index.js";
import { ENTRY_FORMAT, longestHoldMs, SILENT } from "../../state/index.js";
import { type Configuration, ConfigurationError, configurationFrom } from "../configuration.js";
import { refuse } from "../configuration-error.js";
import { forgetConflict } from "../conflict-marker.js";
import { membersInDns } from "../discovery/index.js";
import { discoverySource } from "../discovery/settings.js";
import type { SrvResolver } from "../discovery/srv.js";
import { nodeDisk } from "../disk/index.js";
import { rejectEtcdData } from "../etcd-data.js";
import { type Flags, fieldOf } from "../flags.js";
import { noteForced } from "../forced-once.js";
import { memberNearby } from "../misplaced-member.js";
import { nodeBytes, nodeChecksum, nodeClock, nodeRandom } from "../ports/index.js";
import { readSources } from "../sources.js";
import { rejectWindows } from "../windows.js";
import {
  FORCED_WARNING,
  inheritedQuietMs,
  outdatedListWarning,
  shortQuietWarning,
} from "./own-settings.js";
import { type Backup, readBackup } from "./read-backup.js";
import { restoreEntry } from "./restore-entry.js";

/**
 * The flags of `serve` that identify a member. Their environment variables work too, so a restore
 * in a container needs no flags.
 */
export const MEMBER_FLAGS = [
  "data-dir",
  "name",
  "initial-cluster",
  "initial-cluster-token",
  "initial-advertise-peer-urls",
] as const;

/** The flags of `serve` for a recovery, which a restore reads from the node's settings too. */
export const RECOVERY_FLAGS = ["quiet-time", "hold-sequences", "force-new-cluster"] as const;

/** The discovery flags of `serve`, which a restore must not silently ignore. */
export const DISCOVERY_FLAGS = [
  "discovery",
  "discovery-endpoints",
  "discovery-token",
  "discovery-srv",
  "discovery-srv-name",
] as const;

export interface RestoreOptions {
  /**
   * How long the restored cluster grants no locks. Null means the longest TTL of any current or
   * former holder in the backup, but at least a minute and at least the node's setting.
   */
  readonly quietMs: number | null;
  readonly keepsSequences: boolean;
  /** Overrides the node's setting. */
  readonly holdsSequences?: boolean | undefined;
  /** If true, restores a single-member cluster, even if the backup comes from a larger cluster. */
  readonly isAlone?: boolean;
  /** True if the member list comes from the node's variables or file, and may be outdated. */
  readonly inheritsMembers?: boolean;
  /** The resolver for `--discovery-srv`. Defaults to the system's resolver. */
  readonly resolver?: SrvResolver;
  /** Receives problems that the operator should resolve before the members start. */
  readonly warn?: (message: string) => void;
}

export interface Restored {
  readonly name: string;
  readonly dataDir: string;
  readonly clusterId: string;
  /** The revision of the restored data. The revision jumps forward when the cluster starts. */
  readonly revision: number;
  readonly quietMs: number;
  readonly members: readonly string[];
  readonly isFromEtcd: boolean;
  readonly keepsLeases: boolean;
  /** What happens to the sequences, and how many of them the backup contains. */
  readonly sequences: "held" | "kept" | "jump";
  readonly sequenceCount: number;
}

const FIELDS: readonly string[] = [...MEMBER_FLAGS, ...RECOVERY_FLAGS].map(fieldOf);
const SLICE_BYTES = 256 * 1024;
const CLOCK_TOLERANCE_MS = 60_000;

/**
 * Rejects with ConfigurationError, BackupError, or an Error if the restore entry cannot be applied.
 */
export async function restore(
  file: string,
  flags: Flags,
  options: RestoreOptions,
): Promise<Restored> {
  rejectWindows("a restore");
  const given = await withMembers(readSources(flags).flags, options);
  const member = memberFrom(given);
  const { keepsSequences } = options;
  rejectEtcdData(member);
  const { name, dataDirectory, initialCluster, token } = member;
  const backup = await readBackup(file);
  if (given.initialCluster === undefined && options.isAlone !== true) checkAlone(backup);
  const { machine, header } = backup;
  warnOfMistakes(given, member, backup, options);
  const quietMs = options.quietMs ?? inheritedQuietMs(member, machine, options.warn);
  const isFromEtcd = header.etcdRevision !== undefined;
  // A migration skips the quiet time only if its copy contains every lock.
  const keepsLeases = isFromEtcd && quietMs === 0;
  const neededMs = longestHoldMs(machine.state);
  if (quietMs !== null && quietMs < neededMs && !keepsLeases)
    options.warn?.(shortQuietWarning(neededMs));
  // A copy of etcd has no sequences that could repeat a number.
  const holdsSequences =
    options.holdsSequences ?? member.holdsSequences ?? (isFromEtcd ? false : undefined);
  const choices = { quietMs, keepsSequences, holdsSequences };
  const entry = restoreEntry({
    ...choices,
    keepsLeases,
    isForced: header.isLocal === true,
    wallMs: header.wallMs,
    // A migration starts a new cluster, which has no earlier release to return to.
    ...(isFromEtcd ? { format: ENTRY_FORMAT } : {}),
  });
  const stop = machine.apply(machine.appliedIndex + 1, entry, SILENT);
  if (stop !== null) throw new Error(stop.message);
  if (!machine.awaitsJump)
    throw new ConfigurationError(
      `${file} has been restored too many times; no revision numbers are left`,
    );
  const view = machine.snapshot();
  const result = await new Promise<Parameters<Parameters<typeof restoreDirectory>[2]>[0]>(done =>
    restoreDirectory(
      {
        disk: nodeDisk,
        directory: dataDirectory,
        clock: nodeClock,
        bytes: nodeBytes,
        checksum: nodeChecksum,
        random: nodeRandom,
        name,
        initialCluster,
        token: tokenWith(token, backup, choices),
      },
      { index: view.appliedIndex, next: () => view.next(SLICE_BYTES) },
      done,
    ),
  );
  if ("code" in result) throw new ConfigurationError(result.message);
  forgetConflict(dataDirectory);
  // A flag that is left over from a takeover would make this member a cluster of its own.
  if (member.forceNewCluster) {
    noteForced(dataDirectory, true);
    options.warn?.(FORCED_WARNING);
  }
  return {
    name,
    dataDir: dataDirectory,
    clusterId: result.clusterId,
    revision: machine.revision,
    quietMs: machine.quietForMs,
    members: initialCluster.map(member => member.name),
    isFromEtcd,
    keepsLeases,
    sequences: machine.state.restore?.holdsSequences ? "held" : keepsSequences ? "kept" : "jump",
    sequenceCount: machine.state.sequences.records.size,
  };
}

function warnOfMistakes(
  given: Flags,
  member: Configuration,
  { header }: Backup,
  { warn, inheritsMembers = false }: RestoreOptions,
): void {
  const nearby = memberNearby(given);
  if (nearby !== null)
    warn?.(
      `${nearby} also contains data of ${member.name}. Make sure that the node starts with ` +
        `--data-dir ${member.dataDirectory}`,
    );
  if (header.wallMs > nodeClock.wallMs() + CLOCK_TOLERANCE_MS)
    warn?.(
      "this machine's clock is earlier than the time at which the backup was taken. New fencing " +
        "tokens are derived from the clock, so check it on every member before you start them",
    );
  const isInherited = inheritsMembers && given.initialCluster !== undefined;
  const outdated = isInherited ? outdatedListWarning(member, header) : null;
  if (outdated !== null) warn?.(outdated);
}

/**
 * Adds everything that determines the restored state to the cluster token, from which the cluster
 * ID is derived. Members that were restored to different states thus get different cluster IDs and
 * cannot form a cluster. That includes members that were restored to different log formats.
 */
function tokenWith(
  token: string,
  { crc32, sizeBytes, machine }: Backup,
  options: RestoreOptions,
): string {
  const { quietMs, keepsSequences } = options;
  const choices = [quietMs, keepsSequences, machine.state.restore?.holdsSequences];
  return JSON.stringify([token, crc32, sizeBytes, ...choices, machine.entryFormat]);
}

/**
 * Resolves `--discovery-srv` to a member list. Rejects for other kinds of discovery, which need a
 * running node.
 */
async function withMembers(flags: Flags, options: RestoreOptions): Promise<Flags> {
  const { isAlone = false, resolver } = options;
  if (flags.initialCluster !== undefined) {
    if (isAlone) refuse("alone", "cannot be used with --initial-cluster, which lists the members");
    return flags;
  }
  const source = discoverySource(flags);
  if (source === null) return flags;
  const flag = DISCOVERY_FLAGS.find(one => Object.hasOwn(flags, fieldOf(one))) ?? "discovery";
  if (isAlone) refuse("alone", `cannot be used with --${flag}, which implies other members`);
  if (source.kind === "srv") {
    const found = membersInDns(source, flags.name, resolver);
    const { initialCluster, ownUrl } = await found.catch((error: Error) => {
      if (error instanceof ConfigurationError) throw error;
      return refuse(flag, error.message);
    });
    return { initialAdvertisePeerUrls: ownUrl, ...flags, initialCluster };
  }
  return refuse(
    flag,
    "this kind of discovery cannot be used for a restore. List the members instead: " +
      `${AN_EXAMPLE}`,
  );
}

const AN_EXAMPLE = "--initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,…";

/**
 * Guards against a forgotten `--initial-cluster`. Without that flag, each member would become a
 * separate cluster, and all of those clusters would grant the same locks.
 */
function checkAlone({ header }: Backup): void {
  if (header.members.length <= 1) return;
  const names = header.members.map(({ name }) => name).sort();
  refuse(
    "initial-cluster",
    `is required because the backup comes from a cluster of ${names.length} ` +
      `(${names.join(", ")}). List the members of the new cluster, identically on each member: ` +
      `${AN_EXAMPLE} (or use --alone for a cluster of one)`,
  );
}

/** Builds the configuration as `serve` would, but only from the flags that a restore reads. */
function memberFrom(given: Flags): Configuration {
  const all = Object.entries(given);
  // The other settings in a configuration file apply only to `serve`.
  const flags: Flags = Object.fromEntries(all.filter(([field]) => FIELDS.includes(field)));
  const { name = "default", initialAdvertisePeerUrls: advertised, initialCluster = "" } = flags;
  const own = initialCluster
    .split(",")
    .map(part => part.trim())
    .filter(part => part.startsWith(`${name}=`))
    .map(part => part.slice(name.length + 1));
  const urls = advertised ?? (own.length > 0 ? own.join(",") : undefined);
  return configurationFrom({
    ...flags,
    insecure: true,
    ...(urls === undefined ? {} : { initialAdvertisePeerUrls: urls }),
  });
}
