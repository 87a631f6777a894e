/** A node of a fleet run: the product's log and replica with their default limits, on one core. */
import { randomStream } from "../../../src/base/random.js";
import { createEmbeddedLog, DEFAULT_LOG_LIMITS } from "../../../src/log/index.js";
import type { LogFailure, LogHost, ReplicatedLog } from "../../../src/log/port/index.js";
import { createReplica, type Replica } from "../../../src/replica/index.js";
import { REPLICA_LIMITS } from "../../../src/replica/kernel/limits.js";
import { nodeBytes, nodeChecksum } from "../../../src/server/ports/index.js";
import { MemoryDisk } from "../../../src/testing/memory-disk.js";
import { quickSecrets } from "../../../src/testing/secrets.js";
import { WEBSOCKET_PORT } from "../client-endpoints.js";
import { applyMs } from "../computing.js";
import { checkingFingerprints, FINGERPRINT_LIMITS } from "../fingerprints.js";
import { networkOf } from "../framing.js";
import type { FleetCluster } from "./cluster.js";
import { EventLoop } from "./event-loop.js";
import { Listener } from "./listener.js";

export const NODE_NAMES = ["n1", "n2", "n3"];
export const clientUrlOf = (name: string): string => `http://${name}:${WEBSOCKET_PORT}`;

const PEER_PORT = 2380;
const DISK_MS = 0.5;
/** Small segments save time, because the disk in memory allocates each segment in full. */
const STORAGE = { ...DEFAULT_LOG_LIMITS.storage, segmentBytes: 256 * 1024, synchronousBytes: 0 };

export class FleetNode {
  readonly name: string;
  readonly #cluster: FleetCluster;
  readonly #disk: MemoryDisk;
  #log: ReplicatedLog | null = null;
  #replica: Replica | null = null;
  #starts = 0;
  loop: EventLoop;
  /** Null while the kernel refuses connections. */
  listener: Listener | null = null;
  isRunning = false;
  /** True if not even the kernel responds. */
  hasVanished = false;

  constructor(cluster: FleetCluster, name: string) {
    this.#cluster = cluster;
    this.name = name;
    this.loop = new EventLoop(cluster.time);
    this.#disk = new MemoryDisk({
      random: randomStream(cluster.seed, `${name}/disk`),
      schedule: (_operation, complete) => {
        const { loop } = this;
        cluster.time.after(loop.aheadMs + DISK_MS, () => loop.enter(complete));
      },
    });
  }

  get serves(): boolean {
    return this.isRunning && this.#log?.leadership().serving === true;
  }

  get term(): number {
    return this.#log?.leadership().term ?? 0;
  }

  start(): void {
    const { name } = this;
    const cluster = this.#cluster;
    const life = `${name}/${++this.#starts}`;
    cluster.note(`${name} starts`);
    const random = (concern: string) => randomStream(cluster.seed, `${life}/${concern}`);
    const loop = new EventLoop(cluster.time);
    this.loop = loop;
    this.isRunning = true;
    const ports = { clock: loop, endOfTurn: loop, bytes: nodeBytes };
    const log = createEmbeddedLog({
      ...ports,
      disk: this.#disk.mount(),
      directory: "/data",
      network: networkOf(cluster.network.host(name), loop),
      random,
      checksum: nodeChecksum,
      listen: [{ host: name, port: PEER_PORT }],
      name,
      clientUrls: [clientUrlOf(name)],
      initialState: "new",
      initialCluster: NODE_NAMES.map(one => ({
        name: one,
        peerUrls: [`http://${one}:${PEER_PORT}`],
      })),
      token: "token",
      limits: { ...DEFAULT_LOG_LIMITS, storage: STORAGE },
      note: (level, message) => cluster.note(`${name} ${level}: ${message}`),
    });
    this.#log = log;
    const start = log.start.bind(log);
    log.start = (host, started) => start(this.#observed(host, log), started);
    const failed = ({ code, message }: LogFailure): void =>
      cluster.truth.fail(`${name} stops: ${code} ${message}`);
    const replica = createReplica({
      ...ports,
      log,
      random: random("replica"),
      secrets: quickSecrets(random("secrets")),
      version: "sim",
      onFatal: failed,
      limits: {
        ...FINGERPRINT_LIMITS,
        pacePerConnectionMs: REPLICA_LIMITS.pacePerConnectionMs * cluster.scale,
        crowdedKeepAlivesPerSecond: REPLICA_LIMITS.crowdedKeepAlivesPerSecond / cluster.scale,
      },
    });
    this.#replica = replica;
    replica.start(failure => {
      if (failure !== null) failed(failure);
      this.listener = new Listener(cluster, loop, replica.coordinator);
    });
  }

  /** Stops the process. Its kernel still accepts connections and data. */
  freeze(): void {
    this.isRunning = false;
    this.loop.stop();
  }

  /** The caller resets the connections of the node's clients. */
  kill(): void {
    this.freeze();
    this.listener = null;
    this.#disk.kill();
    this.#cluster.network.crash(this.name);
  }

  /** Passes each entry to the checks first, and charges it once for each real client. */
  #observed(host: LogHost, log: ReplicatedLog): LogHost {
    const cluster = this.#cluster;
    const { loop, name } = this;
    const checkFingerprints = checkingFingerprints(({ index, digest }) =>
      cluster.truth.hash(name, index, digest, "fingerprint"),
    );
    return {
      committed: (index, term, payload) => {
        cluster.committed(this, index, term, payload, log.leadership().term);
        host.committed(index, term, payload);
        const entryMs = applyMs(cluster.truth.workAt(index), payload.length);
        loop.spend(entryMs * cluster.scale * cluster.plan.slowness);
      },
      leadershipChanged: now => {
        const serves = now.serving ? " and serves" : "";
        cluster.note(`${name} sees term ${now.term} leader ${String(now.leader)}${serves}`);
        host.leadershipChanged(now);
      },
      restore: (source, done) => host.restore(source, done),
      mayApply: index => host.mayApply?.(index) !== false,
      isPaused: () => host.isPaused?.() === true,
      isBusy: () => host.isBusy?.() === true,
      idleUntilMs: () => host.idleUntilMs?.() ?? 0,
      turnEnded: () => {
        host.turnEnded();
        checkFingerprints(this.#replica);
      },
      onRequest: (from, question, answer) => host.onRequest(from, question, answer),
      snapshotWanted: () => host.snapshotWanted(),
      fatal: failure => host.fatal(failure),
    };
  }
}
