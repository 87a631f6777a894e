/**
 * `holdfast backup restore FILE`: the data directory of one member of a new cluster. Every member
 * gets one, from the same file and with the same flags, and then all are started.
 */
import { restoreDirectory } from "../../log/index.js";
import { SILENT } from "../../state/index.js";
import { type Configuration, ConfigurationError, configurationFrom } from "../configuration.js";
import { refuse } from "../configuration-error.js";
import { membersInDns } from "../discovery/index.js";
import { discoverySource } from "../discovery/settings.js";
import type { SrvResolver } from "../discovery/srv.js";
import { nodeDisk } from "../disk/index.js";
import { rejectEtcdData } from "../etcd-data.js";
import { type Flags, fieldOf } from "../flags.js";
import { nodeBytes, nodeChecksum, nodeClock, nodeRandom } from "../ports/index.js";
import { readSources } from "../sources.js";
import { type Backup, readBackup } from "./read-backup.js";
import { restoreEntry } from "./restore-entry.js";

/** Those of `serve` that make a member; with their variables, so that a container needs none. */
export const MEMBER_FLAGS = [
  "data-dir",
  "name",
  "initial-cluster",
  "initial-cluster-token",
  "initial-advertise-peer-urls",
] as const;

/** Those by which `serve` finds the other members: a restore must not overlook them. */
export const DISCOVERY_FLAGS = [
  "discovery",
  "discovery-endpoints",
  "discovery-token",
  "discovery-srv",
  "discovery-srv-name",
] as const;

export interface RestoreOptions {
  /** Null: as long as the longest lease of a lock or item in the backup, and a minute at least. */
  readonly quietMs: number | null;
  readonly keepsSequences: boolean;
  /** The new cluster has this member only, whatever the backup and the other flags say. */
  readonly isAlone?: boolean;
  /** For `--discovery-srv`; absent: the system's. */
  readonly resolver?: SrvResolver;
}

export interface Restored {
  readonly name: string;
  readonly dataDir: string;
  readonly clusterId: string;
  readonly revision: number;
  readonly quietMs: number;
  readonly members: readonly string[];
}

const FIELDS: readonly string[] = MEMBER_FLAGS.map(fieldOf);
const SLICE_BYTES = 256 * 1024;

/** Rejects with ConfigurationError, BackupError, or an Error that says what storage refused. */
export async function restore(
  file: string,
  flags: Flags,
  options: RestoreOptions,
): Promise<Restored> {
  const { quietMs, keepsSequences } = options;
  const given = await withMembers(readSources(flags).flags, options);
  const member = memberFrom(given);
  rejectEtcdData(member);
  const { name, dataDirectory, initialCluster, token } = member;
  const backup = await readBackup(file);
  if (given.initialCluster === undefined && options.isAlone !== true) checkAlone(backup);
  const { machine, header } = backup;
  const entry = restoreEntry({ quietMs, keepsSequences, wallMs: header.wallMs });
  const revisionBefore = machine.revision;
  const stop = machine.apply(machine.appliedIndex + 1, entry, SILENT);
  if (stop !== null) throw new Error(stop.message);
  if (machine.revision === revisionBefore)
    throw new ConfigurationError(`${file} has been restored too often: no revisions are left`);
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
        token: tokenWith(token, backup, { quietMs, keepsSequences }),
      },
      { index: view.appliedIndex, next: () => view.next(SLICE_BYTES) },
      done,
    ),
  );
  if ("code" in result) throw new ConfigurationError(result.message);
  return {
    name,
    dataDir: dataDirectory,
    clusterId: result.clusterId,
    revision: machine.revision,
    quietMs: machine.quietForMs,
    members: initialCluster.map(member => member.name),
  };
}

/**
 * Members whose states differ must never form a cluster: whatever the state is made of is in the
 * cluster's id.
 */
function tokenWith(token: string, { crc32, sizeBytes }: Backup, options: RestoreOptions): string {
  return JSON.stringify([token, crc32, sizeBytes, options.quietMs, options.keepsSequences]);
}

/** Finds the members where the flags say how. Rejects if only a running node could find them. */
async function withMembers(flags: Flags, options: RestoreOptions): Promise<Flags> {
  const { isAlone = false, resolver } = options;
  if (flags.initialCluster !== undefined) {
    if (isAlone) refuse("alone", "cannot be given with --initial-cluster, which names the members");
    return flags;
  }
  const source = discoverySource(flags);
  if (source === null) return flags;
  const flag = DISCOVERY_FLAGS.find(one => Object.hasOwn(flags, fieldOf(one))) ?? "discovery";
  if (isAlone) refuse("alone", `cannot be given with --${flag}: there are other members`);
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
    `only new clusters find their members by it. Name those of this one: ${AN_EXAMPLE}`,
  );
}

const AN_EXAMPLE = "--initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,…";

/**
 * Without `--initial-cluster` each member would become a cluster of its own, and all of them would
 * grant the same locks.
 */
function checkAlone({ header }: Backup): void {
  if (header.members.length <= 1) return;
  const names = header.members.map(({ name }) => name).sort();
  refuse(
    "initial-cluster",
    `is missing, and the backup is of a cluster of ${names.length}: ${names.join(", ")}. Name the ` +
      `members of the new one, the same for each: ${AN_EXAMPLE} (--alone: it has this member only)`,
  );
}

/** As `serve` reads the same flags, but for those about ports. */
function memberFrom(given: Flags): Configuration {
  const all = Object.entries(given);
  // The others of a configuration file are for `serve`.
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
