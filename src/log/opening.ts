/**
 * Opens the log in a directory. Opening recovers the existing data, or initialises the directory if
 * it is empty, and then determines this node's identity. Existing data takes precedence over the
 * flags, which apply only until the log contains a configuration. Called once, when the embedded
 * log starts.
 */
import type { NodeId } from "../base/ids.js";
import type { Address } from "../base/network.js";
import type { Random } from "../base/ports.js";
import { addressOf, type Joined } from "../peer/index.js";
import { type Configuration, DecodeError, decodeConfiguration } from "../raft/message/index.js";
import type { Identity, Recovered, Storage, StorageFailure } from "../storage/contract.js";
import { openStorage } from "../storage/open.js";
import { deriveCluster, type InitialCluster, initialConfiguration } from "./cluster.js";
import { clusterMismatch, fromStorage, LOG_FAILURE } from "./failure.js";
import { forceNewCluster, newestConfiguration, nothingToForce } from "./force-new-cluster.js";
import { contradictedAlone } from "./lone-directory.js";
import type { EmbeddedLogOptions } from "./options.js";
import type { LogFailure } from "./port/index.js";

export interface OpenedLog {
  readonly storage: Storage;
  readonly recovered: Recovered;
  readonly identity: Identity;
  /** The configuration before the first entry that follows the snapshot. */
  readonly base: Configuration;
}

export type OpenedResult =
  | { readonly ok: true; readonly opened: OpenedLog }
  | { readonly ok: false; readonly failure: LogFailure };

/**
 * Asks the other members for this node's identity. Calls `done` once, with the reply or a failure.
 */
export type RequestIdentity = (
  addresses: readonly Address[],
  incarnation: string,
  done: (answer: Joined | LogFailure) => void,
) => void;

/** Calls `done` once, in a later event-loop iteration. `onFatal` reports later storage failures. */
export function openLog(
  options: EmbeddedLogOptions,
  join: RequestIdentity,
  onFatal: (failure: StorageFailure) => void,
  done: (result: OpenedResult) => void,
): void {
  const { disk, directory, clock, bytes, checksum, random, limits } = options;
  openStorage(
    {
      disk,
      directory,
      clock,
      bytes,
      checksum,
      random: random("storage"),
      limits: limits.storage,
      tailBytes: limits.raft.tailBytes,
      hasLostPeers: (options.forceNewCluster ?? null) !== null,
      onFatal,
      onNote: message => options.note("warn", message, {}),
    },
    result => {
      if (!result.ok) {
        done({ ok: false, failure: fromStorage(result.failure) });
        return;
      }
      const { storage, recovered } = result;
      for (const note of recovered.notes) options.note("warn", note, { directory });
      const end = (outcome: OpenedResult): void => {
        if (outcome.ok) done(outcome);
        else storage.close(() => done(outcome));
      };
      const { forceNewCluster: forced = null, note } = options;
      const settled = (self: Self | LogFailure): void => {
        settle(storage, recovered, self, outcome => {
          if (!outcome.ok || forced === null) end(outcome);
          else forceNewCluster(outcome.opened, forced, note, end);
        });
      };
      const isKnown = recoveredConfiguration(recovered) !== null;
      if (forced !== null && !isKnown) end({ ok: false, failure: nothingToForce() });
      else if (isKnown || options.initialState === "new") settled(whoAmI(options, recovered));
      else requestIdentity(options, recovered, join, settled);
    },
  );
}

type Self = Pick<OpenedLog, "identity" | "base">;

/** Initialises an empty directory for this node. */
function settle(
  storage: Storage,
  recovered: Recovered,
  self: Self | LogFailure,
  done: (result: OpenedResult) => void,
): void {
  if ("code" in self) {
    done({ ok: false, failure: self });
    return;
  }
  const { identity, base } = self;
  const opened: OpenedLog = { storage, recovered, identity, base };
  if (recovered.identity !== null) {
    done({ ok: true, opened });
    return;
  }
  storage.initialize(identity, failure => {
    if (failure === null) done({ ok: true, opened });
    else done({ ok: false, failure: fromStorage(failure) });
  });
}

/**
 * Asks the cluster for the identity of a newly added node that has no configuration yet. The reply
 * includes a configuration, which the node uses until it receives its first snapshot. Until then,
 * the node repeats this request every time it starts.
 */
function requestIdentity(
  options: EmbeddedLogOptions,
  recovered: Recovered,
  join: RequestIdentity,
  done: (self: Self | LogFailure) => void,
): void {
  const others = options.initialCluster.filter(({ name }) => name !== options.name);
  const urls = others.flatMap(({ peerUrls }) => peerUrls);
  const addresses = urls.map(addressOf).filter((at): at is Address => at !== null);
  if (addresses.length === 0) {
    const message =
      "--initial-cluster names no other member; list the existing members, because a node that " +
      "joins a cluster gets its id from one of them. If the only member has lost its data, use " +
      "holdfast backup restore";
    done({ code: LOG_FAILURE.configuration, message });
    return;
  }
  const incarnation =
    recovered.identity?.incarnation ?? drawIncarnation(options.random("incarnation"));
  join(addresses, incarnation, answer => {
    done("code" in answer ? answer : checkReply(options, recovered, incarnation, answer));
  });
}

/** Checks that a member's reply is consistent with the data in this node's directory. */
function checkReply(
  { directory }: EmbeddedLogOptions,
  recovered: Recovered,
  incarnation: string,
  { clusterId, nodeId, configuration }: Joined,
): Self | LogFailure {
  const known = recovered.identity;
  if (known !== null && (known.clusterId !== clusterId || known.nodeId !== nodeId)) {
    return clusterMismatch(`${directory} was created for another node or another cluster`);
  }
  const base = decoded(configuration);
  if (base === null || base.members.every(({ id }) => id !== nodeId)) {
    return clusterMismatch("A member sent a member list that does not include this node");
  }
  return { identity: { clusterId, nodeId, incarnation }, base };
}

/** Returns null if the configuration cannot be decoded. */
function decoded(configuration: Uint8Array): Configuration | null {
  try {
    return decodeConfiguration(configuration);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

function whoAmI(options: EmbeddedLogOptions, recovered: Recovered): Self | LogFailure {
  const known = recoveredConfiguration(recovered);
  if (recovered.identity !== null && known !== null) {
    const { identity } = recovered;
    const newest = newestConfiguration({ recovered, base: known });
    const failure = misnamed(options, identity, newest) ?? contradictedAlone(options, recovered);
    return failure ?? { identity, base: known };
  }
  const cluster = derive(options);
  if ("code" in cluster) return cluster;
  const { clusterId, members } = cluster;
  const self = members.find(member => member.name === options.name);
  if (self === undefined) {
    const names = members.map(member => member.name).join(", ");
    const message = `--name ${options.name} is not in --initial-cluster, which names ${names}`;
    return { code: LOG_FAILURE.configuration, message };
  }
  const base = initialConfiguration(cluster);
  if (recovered.identity !== null) {
    const failure = mismatch(options, recovered.identity, cluster, self.id);
    return failure ?? { identity: recovered.identity, base };
  }
  const incarnation = drawIncarnation(options.random("incarnation"));
  return { identity: { clusterId, nodeId: self.id, incarnation }, base };
}

function derive(options: EmbeddedLogOptions): InitialCluster | LogFailure {
  const { initialCluster, token, bytes } = options;
  const cluster = deriveCluster(initialCluster, token, bytes);
  if (typeof cluster !== "string") return cluster;
  return { code: LOG_FAILURE.configuration, message: `--initial-cluster: ${cluster}` };
}

function mismatch(
  options: EmbeddedLogOptions,
  identity: Identity,
  cluster: InitialCluster,
  self: NodeId,
): LogFailure | null {
  if (identity.clusterId === cluster.clusterId && identity.nodeId === self) return null;
  return clusterMismatch(
    `${options.directory} was created for another node or another initial cluster ` +
      `(cluster ${identity.clusterId}; the flags describe ${cluster.clusterId}), and that cluster ` +
      "has not agreed on its members yet",
  );
}

/**
 * Checks that this node's name matches the name stored in its directory. A member's name never
 * changes once it is set, so a different name means that the directory belongs to another member.
 * This node would then vote in that member's place, possibly while that member is running.
 */
function misnamed(
  { directory, name }: EmbeddedLogOptions,
  identity: Identity,
  known: Configuration,
): LogFailure | null {
  const own = known.members.find(({ id }) => id === identity.nodeId);
  if (own === undefined || own.name === "" || own.name === name) return null;
  const message =
    `${directory} holds the data of member ${own.name}, but --name is ${name}: ` +
    "give each member its own directory, and never a copy of another's";
  return { code: LOG_FAILURE.configuration, message };
}

/**
 * Returns the configuration that applied at the snapshot's index. Without a snapshot, that
 * configuration is the initial cluster, which is not stored. The first configuration in the log is
 * returned instead, because it has the same voters.
 */
function recoveredConfiguration({ snapshot, configurations }: Recovered): Configuration | null {
  if (snapshot !== null) return snapshot.configuration;
  const [entry] = configurations;
  return entry === undefined ? null : decodeConfiguration(entry.payload);
}

/** Generates an incarnation: 64 random bits as 16 hex digits. */
export function drawIncarnation(random: Random): string {
  let digits = "";
  for (let part = 0; part < 4; part++) {
    digits += random.below(0x1_0000).toString(16).padStart(4, "0");
  }
  return digits;
}
