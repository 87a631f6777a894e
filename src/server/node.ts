/**
 * Creates a node from its configuration. The ports, the log, the replica and the API are created in
 * this order, and are stopped in reverse order. The exception is the API, which is drained before
 * the replica stops but closed only afterwards. Programs embed a node with `startNode`.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import { buildVersion } from "holdfast-protocol";
import type { DiskError } from "../base/disk.js";
import { DEFAULT_ELECTION_TIMING } from "../base/election-timing.js";
import type { Network } from "../base/network.js";
import type { Random } from "../base/ports.js";
import { createEmbeddedLog, DEFAULT_LOG_LIMITS, withMemory, withTiming } from "../log/index.js";
import type { LogFailure, ReplicatedLog } from "../log/port/index.js";
import {
  createReplica,
  RECONNECT_MS,
  type Replica,
  type ReplicaOptions,
} from "../replica/index.js";
import { BLOCKING_STORAGE_LIMITS } from "../storage/contract.js";
import { IDENTITY_NAME } from "../storage/names.js";
import { hostOf, listenAddresses } from "./addresses.js";
import { AppliedIndexRecord } from "./applied-index.js";
import { openAuditLog } from "./audit-log.js";
import { BackupTimesFile } from "./backup-times-file.js";
import { clientMemory } from "./client-memory.js";
import { clientSockets } from "./client-sockets.js";
import {
  type Configuration,
  ConfigurationError,
  type Endpoint,
  isSecure,
} from "./configuration.js";
import { recordConflict, recordedConflict } from "./conflict-marker.js";
import { nodeDisk } from "./disk/index.js";
import { DataPresence } from "./disk/presence.js";
import { DiskSpace } from "./disk/space.js";
import { type ObserveSync, timedDisk } from "./disk/timed.js";
import { withDualStack } from "./dual-stack.js";
import { rejectEtcdData } from "./etcd-data.js";
import { refuseIfExpected } from "./expected-member.js";
import { isForcedNow, wasForced } from "./forced-once.js";
import { healthOf, MemoryShortage } from "./health.js";
import {
  containerAdvice,
  HeapMeter,
  heapAdvice,
  heapBytes,
  memoryBesideHeap,
  oldGeneration,
} from "./heap.js";
import { type Api, type ApiTls, Durations, startApi } from "./listeners/index.js";
import { drawLocalAdminToken } from "./local-admin.js";
import type { NodeLogger } from "./logger.js";
import { memoryLimit } from "./memory-limit.js";
import { restoreEntry } from "./offline/restore-entry.js";
import { portOwner } from "./port-owner.js";
import {
  nodeBytes,
  nodeChecksum,
  nodeClock,
  nodeEndOfTurn,
  nodeRandom,
  nodeSecrets,
} from "./ports/index.js";
import { skipRecordsIn } from "./skipped-commands.js";
import { noteStart } from "./start-files.js";
import type { Certificates } from "./tls/certificates.js";
import { clientCertificates } from "./tls/client-port.js";
import { expiryReports } from "./tls/expiry-reports.js";
import { peerNetwork } from "./tls/peer-port.js";
import { rejectWindows } from "./windows.js";
import { setUpZoneRules } from "./zone-rules.js";

/** An error that explains why a node cannot start or continue. Its message says what to do. */
export class NodeFailure extends Error {
  override readonly name = "NodeFailure";
  readonly code: string;
  constructor(failure: LogFailure) {
    super(failure.message);
    this.code = failure.code;
  }
}

export interface RunningNode {
  /** The URLs for clients, with the actual ports. */
  readonly clientUrls: readonly string[];
  /**
   * Resolves when the node cannot continue, because of damaged data, a disk error, or the
   * replacement or removal of this member.
   */
  readonly failed: Promise<NodeFailure>;
  /** Transfers the leadership, and closes all connections and files. May be called repeatedly. */
  stop(): Promise<void>;
}

export const VERSION: string = buildVersion(
  readFileSync(new URL("../../package.json", import.meta.url), "utf8"),
);

/**
 * Rejects unsupported platforms. Only the nodes of `holdfast dev` may run on Windows. Deno reports
 * file errors differently, and Bun's server does not accept connections from etcd clients.
 */
export function checkPlatform(
  { platform, versions }: Pick<NodeJS.Process, "platform" | "versions">,
  isForDevelopment = false,
): void {
  for (const [runtime, name] of Object.entries({ bun: "Bun", deno: "Deno" }))
    if (runtime in versions)
      throw new ConfigurationError(
        `the server requires Node.js and cannot run on ${name}; the client and the other ` +
          "commands work on both",
      );
  // The `holdfast` command also checks the Node version, but a program that embeds a node skips
  // that check.
  if (versions.node.startsWith("22.7."))
    throw new ConfigurationError("Node 22.7 encodes strings incorrectly; use Node 22.8 or later");
  if (!isForDevelopment) rejectWindows("a node", platform);
}

async function prepareDirectory(configuration: Configuration): Promise<void> {
  rejectEtcdData(configuration);
  const conflict = recordedConflict(configuration);
  if (conflict !== null) throw new NodeFailure(conflict);
  const path = configuration.dataDirectory;
  const error = await new Promise<DiskError | null>(resolve => {
    nodeDisk.makeDirectory(path, failed => {
      // An existing directory may be unreadable, for example after root has restored a backup.
      if (failed === null) nodeDisk.list(path, resolve);
      else resolve(failed);
    });
  });
  if (error === null) return;
  throw new ConfigurationError(
    `--data-dir: ${path} cannot be used as a directory: ${error.message}. Specify a ` +
      "directory that this process can write to, such as a mounted volume. If another user " +
      "created the directory, change its owner with chown -R",
  );
}

/**
 * The histogram buckets for disk syncs. A sync takes 0.1 ms with a power-protected cache, and 10 ms
 * or more on a spinning disk.
 */
const SYNC_BOUNDS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500];

function makeLog(
  configuration: Configuration,
  network: Network,
  logger: NodeLogger,
  observeSync: ObserveSync,
) {
  const { dataDirectory, initialClusterState, quietMs, holdsSequences } = configuration;
  const isForced = isForcedNow(dataDirectory, configuration.forceNewCluster, logger);
  if (holdsSequences === true && !isForced)
    logger.warn(
      "--hold-sequences is ignored, because this start forces no new cluster; in the quiet time " +
        "after a restore, run holdfast recovery hold-sequences instead",
    );
  if (isForced && quietMs !== null)
    logger.warn(
      "--quiet-time replaces the default, which is the longest recorded TTL of a lock or item; " +
        "a holder with a longer TTL may still be working when its lock is granted again",
    );
  const sized = withMemory(DEFAULT_LOG_LIMITS, memoryBesideHeap());
  const limits = withTiming(sized, configuration.timing ?? DEFAULT_ELECTION_TIMING);
  return createEmbeddedLog({
    disk: timedDisk(nodeDisk, nodeClock, observeSync),
    directory: dataDirectory,
    network,
    clock: nodeClock,
    random: (): Random => nodeRandom,
    bytes: nodeBytes,
    checksum: nodeChecksum,
    endOfTurn: nodeEndOfTurn,
    name: configuration.name,
    listen: configuration.listenPeer.map(({ host, port }) => ({ host, port })),
    clientUrls: configuration.advertiseClientUrls,
    initialCluster: configuration.initialCluster,
    initialState: initialClusterState,
    token: configuration.token,
    forceNewCluster: isForced ? restoreEntry({ quietMs, holdsSequences, isForced }) : null,
    limits:
      configuration.blockingWrites === true
        ? { ...limits, storage: BLOCKING_STORAGE_LIMITS }
        : limits,
    note: (level, message, details) => logger[level](details, message),
  });
}

const apiTls = ({ clientTls }: Configuration, { current }: Certificates): ApiTls => ({
  certificates: current,
  requiresClientCertificate: clientTls?.trustedCaFile != null,
});

/**
 * Converts Node's listen error to a message that names the flag. If the port is in use, the message
 * also names the process that uses it.
 */
function listenFailure(error: unknown, configuration: Configuration): unknown {
  const { code, syscall, port } = error as NodeJS.ErrnoException & { port?: number };
  if (code === undefined || syscall === undefined) return error;
  const metrics = configuration.listenMetrics?.filter(endpoint => endpoint.port === port) ?? [];
  const flag = metrics.length > 0 ? "--listen-metrics-urls" : "--listen-client-urls";
  const endpoints = metrics.length > 0 ? metrics : configuration.listenClient;
  if (code !== "EADDRINUSE" || port === undefined) {
    const urls = endpoints.map(({ url }) => url).join(", ");
    return new ConfigurationError(`${flag}: ${urls}: ${(error as Error).message}`);
  }
  const owner = portOwner(port) ?? "another process";
  const url = endpoints.find(endpoint => endpoint.port === port)?.url ?? "";
  return taken(flag, url, owner);
}

/**
 * Like `listenFailure`, but for the peer port. The replicated log reports failures of that port.
 */
function peerListenFailure(error: unknown, configuration: Configuration): unknown {
  if (!(error instanceof NodeFailure) || error.code !== "LISTEN_FAILED") return error;
  for (const { url, port } of configuration.listenPeer) {
    const owner = portOwner(port);
    if (owner !== null) return taken("--listen-peer-urls", url, owner);
  }
  return error;
}

function taken(flag: string, url: string, owner: string): ConfigurationError {
  return new ConfigurationError(
    `${flag}: ${url} is taken by ${owner}; stop it or choose another port`,
  );
}

/**
 * Prepares the certificates of the client port, and the peer network. Rejects if this node would
 * start a new cluster at an address where an existing cluster expects a member.
 */
async function openNetworks(configuration: Configuration, logger: NodeLogger) {
  const certificates = clientCertificates(configuration, logger);
  const peers = peerNetwork(configuration, logger);
  try {
    const holdsMember = existsSync(join(configuration.dataDirectory, IDENTITY_NAME));
    await refuseIfExpected(configuration, peers.network, holdsMember);
  } catch (error) {
    certificates?.stop();
    peers.certificates?.stop();
    throw error;
  }
  return { certificates, peers };
}

/**
 * Starts the replica. `failed` may resolve before the replica has started, if its snapshot or log
 * cannot be read.
 */
function startReplica(replica: Replica, { failed, fail }: FailureSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    void failed.then(reject);
    replica.start(failure => (failure === null ? resolve() : fail(failure)));
  });
}

interface FailureSignal {
  readonly failed: Promise<NodeFailure>;
  readonly fail: (failure: LogFailure) => void;
}

function failureSignal({ dataDirectory }: Configuration): FailureSignal {
  let fail: FailureSignal["fail"] = () => {};
  const failed = new Promise<NodeFailure>(resolve => {
    fail = failure => resolve(new NodeFailure(recordConflict(dataDirectory, failure)));
  });
  return { failed, fail };
}

/**
 * Starts a node. Resolves when the node has started, although it may still be waiting for other
 * members (see `/readyz`). If the node joins an existing cluster, the promise resolves only after a
 * member has recognized the node. On failure, closes everything and rejects with ConfigurationError
 * or {@link NodeFailure}.
 */
export async function startNode(
  configuration: Configuration,
  logger: NodeLogger,
): Promise<RunningNode> {
  checkPlatform(process, configuration.supervised);
  const { failed, fail } = failureSignal(configuration);
  const describeZones = setUpZoneRules(configuration.zoneDirectory ?? null);
  await prepareDirectory(configuration);
  const bound = await withBoundHosts(configuration);
  const { certificates, peers } = await openNetworks(bound, logger);
  const [diskSyncs, shortage] = [new Durations(SYNC_BOUNDS_MS), new MemoryShortage()];
  const log: ReplicatedLog = makeLog(bound, peers.network, logger, diskSyncs.add);
  const heap = heapToUse(logger);
  const heapMeter = new HeapMeter(heap, message => logger.warn(message));
  const data = new DataPresence(configuration.dataDirectory, logger);
  const stopFollowing = (): void => {
    for (const one of [certificates, peers.certificates, heapMeter, data]) one?.stop();
  };
  const { audit, applied, stores, closeFiles } = filesOf(configuration, logger, stopFollowing);
  const [localAdminToken, space] = [drawLocalAdminToken(), new DiskSpace(bound.dataDirectory)];
  const expiries = expiryReports(certificates, peers.certificates);
  const replica = createReplica({
    log,
    clock: nodeClock,
    random: nodeRandom,
    bytes: nodeBytes,
    endOfTurn: nodeEndOfTurn,
    secrets: nodeSecrets,
    localAdminToken,
    onAudit: event => audit.write(event),
    version: VERSION,
    ...stores,
    ...replicaSettings(configuration, heapMeter, certificates !== null, logger),
    health: healthOf(() => space.last(), expiries.health, describeZones, shortage, data),
    measureDisk: space.measure,
    onFatal: fail,
    onObserverError: message => logger.error(message),
  });
  const listen = await listenersOf(bound);
  let api: Api;
  try {
    api = await startApi({
      coordinator: replica.coordinator,
      memoryBytes: clientMemory(heapMeter, nodeClock, replica, () => api?.memoryBytes() ?? 0),
      onMemoryRefusal: shortage.record,
      clock: nodeClock,
      endOfTurn: nodeEndOfTurn,
      bytes: nodeBytes,
      logger,
      version: VERSION,
      ...clientSockets(configuration, listen.flat().length, logger),
      listen: listen.flat(),
      tls: certificates === null ? undefined : apiTls(configuration, certificates),
      certificateExpiries: expiries.metrics,
      freeDiskBytes: () => space.last().freeDiskBytes ?? null,
      diskSyncs,
      allowedOrigins: configuration.allowedOrigins,
      allowedHosts: hostsOf(configuration),
    });
  } catch (error) {
    stopFollowing();
    await audit.close();
    throw listenFailure(error, configuration);
  }
  certificates?.follow(api.setCertificates);
  let stopping: Promise<void> | null = null;
  const stop = (): Promise<void> => {
    stopFollowing();
    stopping ??= Promise.all([applied.stop(), stopInOrder(api, replica)]).then(closeFiles);
    return stopping;
  };
  try {
    await startReplica(replica, { failed, fail });
    applied.start(() => log.status().appliedIndex);
    data.start();
    const full = await noteStart(configuration, localAdminToken);
    if (full !== null) throw new NodeFailure(full);
  } catch (error) {
    await stop();
    throw peerListenFailure(error, configuration);
  }
  return { clientUrls: clientUrlsOf(configuration, listen, api), failed, stop };
}

function replicaSettings(
  configuration: Configuration,
  { heapBytes, live, collect }: HeapMeter,
  usesTls: boolean,
  logger: NodeLogger,
): Partial<ReplicaOptions> {
  const { snapshotAfterBytes, historyBytes, historyRevisions } = configuration;
  const reconnectMs = usesTls ? RECONNECT_MS.tls : RECONNECT_MS.plain;
  return {
    electionTimeoutMs: (configuration.timing ?? DEFAULT_ELECTION_TIMING).electionTimeoutMs,
    onInfo: message => logger.info(message),
    expectsAccessControl: configuration.expectAccessControl === true,
    ignoredForce: configuration.forceNewCluster && wasForced(configuration.dataDirectory),
    isPreferredLeader: configuration.preferredLeader === true,
    giveWayNeedsEvidence: configuration.giveWayNeedsEvidence === true,
    liveHeap: live,
    collectGarbage: collect,
    usedHeapBytes: () => oldGeneration().usedBytes,
    limits: { snapshotAfterBytes, historyBytes, historyRevisions, heapBytes, reconnectMs },
  };
}

/** Returns the configuration with the hosts that the listeners bind. The URLs stay as given. */
async function withBoundHosts(configuration: Configuration): Promise<Configuration> {
  const { listenPeer, listenClient, listenMetrics = [] } = configuration;
  const all = [...listenPeer, ...listenClient, ...listenMetrics];
  return {
    ...configuration,
    listenPeer: await withDualStack(listenPeer, all),
    listenClient: await withDualStack(listenClient, all),
    listenMetrics: await withDualStack(listenMetrics, all),
  };
}

/** The client URLs with their actual ports. Each URL may have resolved to several addresses. */
function clientUrlsOf(
  { listenClient }: Configuration,
  listen: readonly (readonly unknown[])[],
  { addresses }: Api,
): string[] {
  return listenClient.map((endpoint, at) =>
    urlOf(endpoint, addresses[listen.slice(0, at).flat().length]?.port ?? 0),
  );
}

/**
 * Opens the records of skipped commands and backups, and the audit log. On failure, calls
 * `refused` and rethrows the error.
 */
function filesOf(configuration: Configuration, logger: NodeLogger, refused: () => void) {
  try {
    const stores = {
      backupTimes: new BackupTimesFile(configuration.dataDirectory),
      skipCommands: configuration.skipCommands ?? [],
      skipRecords: skipRecordsIn(configuration.dataDirectory),
      onWarning: (message: string): void => logger.warn(message),
    };
    const applied = new AppliedIndexRecord(configuration.dataDirectory);
    const audit = openAuditLog(configuration, logger);
    const closeFiles = () => stores.backupTimes.flushed().then(() => audit.close());
    return { stores, applied, audit, closeFiles };
  } catch (error) {
    refused();
    throw error;
  }
}

function heapToUse(logger: NodeLogger): number {
  const heap = heapBytes();
  const advice = heapAdvice(heap);
  if (advice !== null) logger.info({ heapBytes: heap }, advice);
  const danger = containerAdvice(getHeapStatistics().heap_size_limit, memoryLimit());
  if (danger !== null) logger.warn(danger);
  return heap;
}

/** The addresses to listen on for each client URL, and then for each metrics URL. */
async function listenersOf({ listenClient, listenMetrics = [] }: Configuration) {
  const endpoints = [...listenClient, ...listenMetrics];
  const found = await listenAddresses(endpoints);
  return found.map((addresses, at) => {
    const endpoint = endpoints[at];
    const requiresTls = endpoint !== undefined && isSecure(endpoint);
    const requiresAccessControl = endpoint?.requiresAccessControl === true;
    const onlyMetrics = at >= listenClient.length;
    return addresses.map(address => ({
      ...address,
      requiresTls,
      requiresAccessControl,
      onlyMetrics,
    }));
  });
}

/**
 * Stops the replica and the API. The final snapshot is written while requests are still being
 * served. The API is closed after the replica, so that the last results still reach their callers.
 */
async function stopInOrder(api: Api, replica: Replica): Promise<void> {
  await new Promise<void>(resolve => replica.prepareStop(resolve));
  await api.drain();
  await new Promise<void>(resolve => replica.stop(resolve));
  await api.stop();
}

const hostsOf = (configuration: Configuration): string[] => [
  ...configuration.allowedHosts,
  ...configuration.advertiseClientUrls.map(hostOf),
  ...configuration.listenClient.map(({ host }) => host),
];

const urlOf = (endpoint: Endpoint, port: number): string => {
  const { host } = endpoint;
  const scheme = isSecure(endpoint) ? "https" : "http";
  return `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`;
};
