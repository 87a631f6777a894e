/**
 * A node of the test cluster. It runs the real log, replica and client sessions on an in-memory
 * disk and network. The node can be killed and then restarted from its disk. It uses no real
 * sockets, and frames are transferred as written, without the WebSocket protocol.
 */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import { FieldCodec } from "../api/calls/byte-strings.js";
import { checkedOperations, type Operations } from "../api/calls/validation.js";
import { API_LIMITS } from "../api/limits.js";
import { Namespace } from "../api/namespace/namespace.js";
import { FairCalls } from "../api/overload/calls.js";
import { decodeMsgpack, encodeMsgpack } from "../api/websocket/msgpack.js";
import { FrameSession, type SessionContext } from "../api/websocket/session.js";
import { DEFAULT_ELECTION_TIMING, type ElectionTiming } from "../base/election-timing.js";
import type { Connection } from "../base/network.js";
import type { Random } from "../base/ports.js";
import { randomStream } from "../base/random.js";
import { createEmbeddedLog, DEFAULT_LOG_LIMITS, type LogLimits, withTiming } from "../log/index.js";
import type { LogFailure, ReplicatedLog } from "../log/port/index.js";
import type { Coordinator } from "../replica/coordinator/index.js";
import { createReplica, type Replica } from "../replica/index.js";
import { nodeBytes, nodeChecksum } from "../server/ports/index.js";
import { MemoryDisk } from "./memory-disk.js";
import type { MemoryNetwork } from "./memory-network.js";
import { Process } from "./process.js";
import { quickSecrets } from "./secrets.js";
import type { VirtualEventLoop } from "./virtual-loop.js";

export const CLIENT_PORT = 2379;
const PEER_PORT = 2380;

const LOG_LIMITS: LogLimits = {
  ...DEFAULT_LOG_LIMITS,
  // Segments are small, because they are kept in memory and zero-filled before use.
  storage: { ...DEFAULT_LOG_LIMITS.storage, segmentBytes: 512 * 1024, synchronousBytes: 0 },
};
/** Prevents the log of a long test from growing forever. */
const SNAPSHOT_AFTER_BYTES = 2 * 1024 * 1024;

/** The operations are compiled once for all clusters, because compiling them is slow. */
let operations: Operations | null = null;
const codec = new FieldCodec(nodeBytes, "msgpack");

export interface NodeEnvironment {
  readonly loop: VirtualEventLoop;
  readonly network: MemoryNetwork;
  readonly seed: number;
  /** The names of all members, including this node. */
  readonly names: readonly string[];
  /** The namespace of each client's host. These connections have no handshake with a path. */
  readonly namespaces?: ReadonlyMap<string, string>;
  readonly giveWayNeedsEvidence?: boolean;
  readonly timing?: ElectionTiming;
  /** Returns the time that this node's next sync takes. Other disk operations take no time. */
  syncMs?(name: string): number;
  /** Called if the node cannot continue. None of the test cluster's faults should cause this. */
  onFatal(message: string): void;
}

/** One run of the node, from start until it is killed. */
interface Instance {
  readonly process: Process;
  readonly log: ReplicatedLog;
  readonly replica: Replica;
}

export class TestNode {
  readonly name: string;
  readonly #environment: NodeEnvironment;
  readonly #disk: MemoryDisk;
  #instance: Instance | null = null;
  #starts = 0;
  #directory = "/data";

  constructor(name: string, environment: NodeEnvironment) {
    this.name = name;
    this.#environment = environment;
    const { loop } = environment;
    this.#disk = new MemoryDisk({
      random: this.#random("disk"),
      schedule: ({ kind }, complete) => {
        const process = this.#instance?.process;
        const isSync = kind === "sync" || kind === "writeAndSync";
        loop.after(isSync ? (environment.syncMs?.(name) ?? 0) : 0, () => process?.enter(complete));
      },
    });
  }

  /** Whether the node is the leader and can serve requests. */
  get serves(): boolean {
    return this.#instance?.log.leadership().serving === true;
  }

  /** Whether the node has started and knows the leader. */
  get knowsLeader(): boolean {
    return this.#instance?.replica.coordinator.status().state === "ready";
  }

  /** The last applied log index. */
  get appliedIndex(): number {
    return this.#instance?.log.status().appliedIndex ?? 0;
  }

  /** `forceNewCluster` is the first entry of a cluster that this node continues alone. */
  start(forceNewCluster: Uint8Array | null = null): void {
    const { loop, network } = this.#environment;
    this.#starts += 1;
    const process = new Process(loop);
    const log = this.#makeLog(process, forceNewCluster);
    const replica = createReplica({
      log,
      clock: process,
      random: this.#random(`${this.#starts}/replica`),
      bytes: nodeBytes,
      secrets: quickSecrets(this.#random(`${this.#starts}/secrets`)),
      endOfTurn: process,
      version: "testing",
      electionTimeoutMs: this.#timing.electionTimeoutMs,
      areMembersAlike: true,
      giveWayNeedsEvidence: this.#environment.giveWayNeedsEvidence === true,
      onFatal: failure => this.#failed(process, failure),
      limits: { snapshotAfterBytes: SNAPSHOT_AFTER_BYTES },
    });
    this.#instance = { process, log, replica };
    replica.start(failure => {
      if (failure !== null) this.#failed(process, failure);
    });
    const { namespaces } = this.#environment;
    const sessions = sessionContext(process, replica.coordinator);
    network.host(this.name).listen(
      { host: this.name, port: CLIENT_PORT },
      connection => accept(connection, sessions, namespaces?.get(connection.remote.host)),
      () => {},
    );
  }

  /**
   * Kills the node's process. Its disk keeps all writes, and its peers see their connections close.
   */
  kill(): void {
    this.#instance?.process.end();
    this.#instance = null;
    this.#disk.kill();
    this.#environment.network.crash(this.name);
  }

  /** Makes the next start use an empty data directory. */
  loseData(): void {
    this.#directory = `/data${this.#starts}`;
  }

  #makeLog(process: Process, forceNewCluster: Uint8Array | null): ReplicatedLog {
    const { network, names } = this.#environment;
    const start = this.#starts;
    return createEmbeddedLog({
      disk: this.#disk.mount(),
      directory: this.#directory,
      network: network.host(this.name),
      clock: process,
      random: concern => this.#random(`${start}/${concern}`),
      bytes: nodeBytes,
      checksum: nodeChecksum,
      endOfTurn: process,
      listen: [{ host: this.name, port: PEER_PORT }],
      name: this.name,
      clientUrls: [clientUrl(this.name)],
      initialState: "new",
      initialCluster: names.map(name => ({ name, peerUrls: [`http://${name}:${PEER_PORT}`] })),
      token: "testing",
      forceNewCluster,
      limits: withTiming(LOG_LIMITS, this.#timing),
      note: () => {},
    });
  }

  get #timing(): ElectionTiming {
    return this.#environment.timing ?? DEFAULT_ELECTION_TIMING;
  }

  #random(concern: string): Random {
    return randomStream(this.#environment.seed, `${this.name}/${concern}`);
  }

  #failed(process: Process, failure: LogFailure): void {
    if (!process.isAlive) return;
    this.kill();
    this.#environment.onFatal(`${this.name} stopped: ${failure.code}: ${failure.message}`);
  }
}

export const clientUrl = (name: string): string => `http://${name}:${CLIENT_PORT}`;

function sessionContext(process: Process, coordinator: Coordinator): SessionContext {
  operations ??= checkedOperations();
  let requests = 0;
  return {
    coordinator,
    operations,
    codec,
    clock: process,
    endOfTurn: process,
    limits: API_LIMITS,
    calls: new FairCalls({ clock: process, coordinator }),
    observe: () => {},
    nextRequestId: () => `${++requests}`,
  };
}

function accept(connection: Connection, context: SessionContext, namespace = ""): void {
  // A real node rejects the handshake until it knows its cluster's ID.
  if (context.coordinator.status().clusterId === NO_CLUSTER_ID) {
    connection.start({ received: () => {}, drained: () => {}, closed: () => {} });
    connection.destroy();
    return;
  }
  const session: FrameSession = new FrameSession(context, {
    send: messages => void connection.write([encodeMsgpack(messages)]),
    bufferedBytes: () => connection.bufferedBytes,
    close: () => connection.close(),
    namespace: namespace === "" ? null : new Namespace(namespace),
  });
  connection.start({
    // Each chunk is one complete frame, because this network delivers data exactly as it was
    // written.
    received: frame => session.receive(decodeMsgpack(frame)),
    drained: () => session.drained(),
    closed: () => session.closed(),
  });
}
