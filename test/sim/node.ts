/**
 * A node of the simulated cluster: the product's log, replica and WebSocket sessions over a disk
 * and a network in memory, in one process that can crash, stall and restart. Everything its log
 * delivers is checked against the truth first.
 *
 * A node that fails to write its log must stop by the next event-loop iteration. No node may stop
 * without a cause, or report a damaged file on a healthy disk.
 */

import { NO_CLUSTER_ID } from "holdfast-protocol";
import { DEFAULT_ELECTION_TIMING, type ElectionTiming } from "../../src/base/election-timing.js";
import type { Connection } from "../../src/base/network.js";
import { randomStream } from "../../src/base/random.js";
import { createEmbeddedLog, withTiming } from "../../src/log/index.js";
import type { LogFailure, LogHost, ReplicatedLog } from "../../src/log/port/index.js";
import {
  createReplica,
  type Replica,
  type ReplicaLimits,
  type ReplicaOptions,
  recordsInMemory,
} from "../../src/replica/index.js";
import type { ReplicaCore } from "../../src/replica/kernel/core.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT, CommandFailure, StateMachine } from "../../src/state/index.js";
import { quickSecrets } from "../../src/testing/secrets.js";
import { ADMIN_TOKEN, CALL_PORT, ClientEndpoints, WEBSOCKET_PORT } from "./client-endpoints.js";
import type { SimCluster } from "./cluster.js";
import { applyMs } from "./computing.js";
import { sometimes } from "./coverage.js";
import { keepFormat } from "./earlier-format.js";
import { ETCD_PORT } from "./etcd-endpoint.js";
import { checkingFingerprints, isAlarm } from "./fingerprints.js";
import { networkOf, type Taps } from "./framing.js";
import { FaultyConnection } from "./message-faults.js";
import { NodeCoverage } from "./node-coverage.js";
import { NodeDisk } from "./node-disk.js";
import { observed } from "./observed-log.js";
import { raiseNodeLimits, raiseStateLimits } from "./ordinary-limits.js";
import { drawDrift, Process } from "./process.js";
import { Replay, type ReplayOptions } from "./replay.js";
import type { NodeLimits } from "./settings.js";
import type { Trap } from "./trap.js";

/**
 * A slice of a half-applied entry takes this long, so that faults and input arrive between
 * slices.
 */
const SLICE_MS = 2;
/** The duration of a slice while a scenario prolongs the entry. */
const LONG_SLICE_MS = 10;
/** Comparing the state after every sliced entry would make the simulator too slow. */
const SLICED_HASH_EVERY = 8;

const PEER_PORT = 2380;

export class SimNode {
  readonly name: string;
  readonly disk: NodeDisk;
  readonly #cluster: SimCluster;
  #process: Process | null = null;
  #replica: Replica | null = null;
  #host: LogHost | null = null;
  #log: ReplicatedLog | null = null;
  #endpoints: ClientEndpoints | null = null;
  #coverage: NodeCoverage | null = null;
  /**
   * The names in its initial configuration: all first members, or the members it asks for its
   * identity.
   */
  #initial: readonly string[];
  /** It was added, or will be: it asks others for its identity. */
  #joins: boolean;
  /** By its last announcement; null: its disk is empty as far as is known. */
  #memberId: number | null = null;
  /** Its member id on a disk that was wiped. */
  #formerId: number | null = null;
  /** When this process started, the node was no member any more, or not yet. */
  #wasRemoved = false;
  #wasUnknown = false;
  #life = 0;
  /** Error codes with which this process may fail, because of a disk fault. */
  #excused = new Set<string>();
  stopping = false;
  /** Its next process runs a future version. */
  isLater = false;
  /** Its next process stands in for the previous release. */
  isOld = false;
  /** The last time at which it ran the current release, or infinity while it does. */
  upgradedUntilMs = Number.NEGATIVE_INFINITY;
  starts = 0;
  /** Present damage: a process that starts on it may stop with these codes. */
  readonly damages = new Set<string>();
  /** Commands that this process was started to skip. */
  #skipCommands: readonly string[] = [];
  #skipRecords = recordsInMemory();
  /** A node may have to try a command once before it skips it, but never twice. */
  readonly #crashedBy = new Set<string>();
  /** The pending crash. */
  trap: Trap | null = null;
  /** The limits of the next process, if not the cluster's own. */
  limits: NodeLimits;
  #limitsInUse: NodeLimits | null = null;
  timing: ElectionTiming = DEFAULT_ELECTION_TIMING;
  preference: { isPreferred: boolean; limits?: Partial<ReplicaLimits> } = { isPreferred: false };
  /** When this node last began to serve as the leader. */
  electedMs = 0;
  onInfo: (message: string) => void = () => {};
  onWarning: (message: string) => void = () => {};
  /** How far its machine's wall clock is ahead. */
  wallAheadMs = 0;
  /** The node stopped by itself, for a reason that a fault caused. */
  onFailed: () => void = () => {};

  /** `initial`: the first members of the cluster; empty for a node that joins later. */
  constructor(cluster: SimCluster, name: string, initial: readonly string[]) {
    this.#cluster = cluster;
    this.#initial = initial;
    this.#joins = initial.length === 0;
    this.name = name;
    this.limits = cluster.settings;
    const node = this;
    this.disk = new NodeDisk({
      name,
      seed: cluster.seed,
      get running() {
        return node.#process;
      },
      get trap() {
        return node.trap;
      },
      after: (delayMs, callback) => cluster.loop.after(delayMs, callback),
    });
  }

  /** From now on this process may fail with `code`. */
  excuse(code: string): void {
    this.#excused.add(code);
  }

  /** Its next start finds an empty directory. Only while it is down. */
  loseDisk(): void {
    this.disk.lose(this.#life);
  }

  /**
   * Its next start finds an empty directory, for good: it asks others for its identity. While down.
   */
  wipe(asks: readonly string[]): void {
    this.disk.wipe(this.#life);
    this.#skipRecords = recordsInMemory();
    this.#crashedBy.clear();
    this.#formerId = this.#memberId ?? this.#formerId;
    this.#memberId = null;
    this.#initial = asks;
    this.#joins = true;
    this.isLater = false;
  }

  /** Until this time, a half-applied entry makes no progress, as if its command were very large. */
  pausesUntilMs = 0;

  get memberId(): number | null {
    return this.#memberId;
  }

  /** It has no identity, and none of the nodes it would ask is a member any more. */
  get asksInVain(): boolean {
    if (!this.#joins || this.#memberId !== null) return false;
    const { members } = this.#cluster.membership;
    return !members.some(({ name }) => name !== this.name && this.#initial.includes(name));
  }

  /** As an operator who restarts it would, passes it the names of the present members. */
  askMembers(): void {
    this.#initial = [
      ...new Set([...this.#cluster.membership.members.map(one => one.name), this.name]),
    ];
  }

  get isForgetful(): boolean {
    return this.disk.isLost;
  }

  get isUp(): boolean {
    return this.#process !== null;
  }

  /** It is running the current release. */
  get isUpgraded(): boolean {
    return this.upgradedUntilMs === Number.POSITIVE_INFINITY;
  }

  /** How long it is still busy: what it does takes effect after that time. */
  get aheadMs(): number {
    return this.#process?.aheadMs ?? 0;
  }

  get process(): Process {
    if (this.#process === null) throw new Error(`${this.name} is down`);
    return this.#process;
  }

  get replica(): Replica | null {
    return this.#replica;
  }

  get log(): ReplicatedLog | null {
    return this.#log;
  }

  /** It was elected; it may not serve yet. */
  get leads(): boolean {
    const log = this.#log;
    return log !== null && log.leadership().leader === log.status().nodeId;
  }

  get serves(): boolean {
    return this.#log?.leadership().serving === true;
  }

  start(replayOptions: ReplayOptions = {}): void {
    const cluster = this.#cluster;
    this.#life += 1;
    this.starts += 1;
    this.#skipCommands = [...cluster.skipCommands];
    this.stopping = false;
    this.#excused = new Set(this.damages);
    const { membership } = cluster;
    this.#wasRemoved = membership.wasRemoved(this.#memberId);
    this.#wasUnknown = this.#joins && membership.members.every(({ name }) => name !== this.name);
    const run = `${this.name}/${this.#life}`;
    const random = randomStream(cluster.seed, `process/${run}`);
    const slices = randomStream(cluster.seed, `${run}/slices`);
    const earlyPercent = [0, 5, 50][slices.below(3)] as number;
    const process = new Process({
      loop: cluster.loop,
      name: this.name,
      originMs: random.below(1_000_000_000),
      driftPpm: drawDrift(random),
      wallAheadMs: this.wallAheadMs,
      slowness: cluster.drawn.slowness,
      endsSlice: () => slices.below(100) < earlyPercent,
      onLongEvent: () => {
        if (cluster.truth.isCalm)
          cluster.truth.fail(`${this.name} computes for too long in one event`, "bound");
      },
      onRun: () => {},
    });
    this.#process = process;
    if (!this.isOld) this.upgradedUntilMs = Number.POSITIVE_INFINITY;
    const network = networkOf(cluster.network.host(this.name), process, this.#taps(process));
    const logLimits = withTiming(this.limits.logLimits, this.timing);
    const log = createEmbeddedLog({
      disk: this.disk.present.mount(),
      directory: "/data",
      network,
      clock: process,
      random: concern => randomStream(cluster.seed, `${run}/${concern}`),
      bytes: nodeBytes,
      checksum: nodeChecksum,
      endOfTurn: process,
      listen: [{ host: this.name, port: PEER_PORT }],
      name: this.name,
      clientUrls: [`http://${this.name}:${WEBSOCKET_PORT}`],
      initialState: this.#joins ? "existing" : "new",
      initialCluster: this.#initial.map(name => ({
        name,
        peerUrls: [`http://${name}:${PEER_PORT}`],
      })),
      token: "token",
      limits: logLimits,
      note: (level, message) => {
        cluster.note(`${this.name} ${level}: ${message}`);
        const mayBeDamaged = this.#excused.has("WAL_DAMAGED") || this.#excused.has("DISK_FAILED");
        if (message.includes("is replacing it") && !mayBeDamaged)
          cluster.truth.fail(`${this.name} reports damage on a healthy disk: ${message}`);
      },
    });
    this.#log = log;
    const replay = new Replay(process, log, replayOptions);
    const replica: Replica = createReplica({
      log: observed(log, {
        host: host => this.#observer(host, log, process, replay),
        hash: () => replica.hash().hash,
        cluster,
        name: this.name,
      }),
      clock: process,
      random,
      bytes: nodeBytes,
      secrets: quickSecrets(randomStream(cluster.seed, `${run}/secrets`)),
      localAdminToken: ADMIN_TOKEN,
      endOfTurn: process,
      version: "sim",
      onFatal: failure => this.#failed(process, failure),
      ...this.#replicaSettings(),
      machine: new StateMachine(nodeBytes, cluster.settings.stateLimits),
      skipCommands: this.#skipCommands,
      skipRecords: this.isForgetful ? recordsInMemory() : this.#skipRecords,
    });
    if (this.isOld) keepFormat(replica.internals as ReplicaCore, this.#cluster.format.previous);
    this.#replica = replica;
    this.#limitsInUse = { logLimits, replicaLimits: replica.internals.limits };
    replica.start(failure => {
      replay.end();
      if (failure !== null) this.#failed(process, failure);
      else if (process.isAlive) this.#began(log);
    });
    if (process.isAlive) this.#listen(process, replica);
  }

  raiseLimits(): void {
    raiseNodeLimits(this.limits);
    if (this.#limitsInUse !== null) raiseNodeLimits(this.#limitsInUse);
  }

  #replicaSettings(): Partial<ReplicaOptions> {
    return {
      limits: { ...this.limits.replicaLimits, ...this.preference.limits },
      ...(this.isOld ? { newestFormat: BASE_ENTRY_FORMAT } : {}),
      electionTimeoutMs: this.timing.electionTimeoutMs,
      isPreferredLeader: this.preference.isPreferred,
      onInfo: message => this.onInfo(message),
      onWarning: message => {
        const { truth } = this.#cluster;
        if (truth.comparesStates && isAlarm(message))
          truth.fail(`${this.name} raises a false alarm: ${message}`);
        this.onWarning(message);
      },
    };
  }

  /** It has its identity. */
  #began(log: ReplicatedLog): void {
    const { nodeId } = log.status();
    if (this.isForgetful || nodeId === this.#memberId) return;
    this.#memberId = nodeId;
    if (!this.#joins) return;
    this.#cluster.note(`${this.name} is member ${nodeId}`);
    if (this.#wasUnknown) sometimes("a node joined before it was added");
    if (this.#formerId !== null && this.#formerId !== nodeId)
      sometimes("a wiped member returned with a new identity");
  }

  /** It cannot continue: the process ends at once, as the product's does. */
  #failed(process: Process, failure: LogFailure): void {
    if (!process.isAlive) return;
    const { truth } = this.#cluster;
    if (this.isForgetful && failure.code === "MEMBER_REPLACED") {
      sometimes("empty disk refused");
      this.#cluster.note(`${this.name} stops: ${failure.code}`);
      this.kill();
      return;
    }
    if (failure.code === "MEMBER_REMOVED") {
      this.#toldRemoved();
      return;
    }
    // A lagging member may not know yet that the former one was removed: then it asks again later.
    const isAsking = this.#formerId !== null && this.#memberId === null;
    if (isAsking && failure.code === "MEMBER_REPLACED") this.excuse(failure.code);
    // It was started before the operator knew the id, and has stopped before the command.
    if (failure.message.includes("was about to apply")) this.excuse(failure.code);
    if (!this.#excused.has(failure.code))
      truth.fail(`${this.name} stops: ${failure.code} ${failure.message}`);
    this.#cluster.note(`${this.name} stops as it should: ${failure.code} ${failure.message}`);
    truth.count(`stopped ${failure.code}`);
    this.kill();
    this.onFailed();
  }

  /** False: a command has ended the process. Others are started with its id from now on. */
  #applies(apply: () => void): boolean {
    const { skipCommands, truth } = this.#cluster;
    try {
      apply();
      return true;
    } catch (error) {
      if (!(error instanceof CommandFailure)) throw error;
      if (this.#crashedBy.has(error.id) || this.#skipRecords.read("skipped").includes(error.id))
        truth.fail(`${this.name} ends by ${error.id}, which it was to skip`);
      if (skipCommands.has(error.id)) sometimes("a command ended a second member");
      skipCommands.add(error.id);
      if (!this.isForgetful) this.#crashedBy.add(error.id);
      this.#cluster.note(`${this.name} stops: ${error.message}`);
      this.kill();
      this.onFailed();
      return false;
    }
  }

  /** The removal must be true in the end; the node stays down until it is restarted. */
  #toldRemoved(): void {
    const { membership, truth } = this.#cluster;
    const id = this.#memberId ?? this.#log?.status().nodeId ?? 0;
    if (this.#wasRemoved) sometimes("a removed member was notified when it came back");
    truth.count("stopped MEMBER_REMOVED");
    this.#cluster.note(`${this.name} stops: it is removed`);
    membership.toldRemoved(this.name, id);
    this.kill();
  }

  #taps(process: Process): Taps {
    const { messageFaultsHost } = this.#cluster;
    return {
      sending: () => {
        this.trap?.reached("before send");
        return process.isAlive;
      },
      sent: () => {
        this.trap?.reached("after send");
      },
      opened: (connection, port) =>
        port === PEER_PORT
          ? new FaultyConnection(connection, this.name, messageFaultsHost, this.isLater)
          : connection,
    };
  }

  /**
   * The host of the log, which passes everything to the checks first. A dead process reports
   * nothing.
   */
  #observer(host: LogHost, log: ReplicatedLog, process: Process, replay: Replay): LogHost {
    const { truth, consensus, settings, membership, format } = this.#cluster;
    const coverage = new NodeCoverage(this.#cluster, this);
    this.#coverage = coverage;
    this.#host = host;
    // A log that is stopping still delivers entries, but reports no term any more.
    let seenTerm = 0;
    const compare = (why: string): void => {
      const state = host.isMidEntry?.() === true ? undefined : this.#replica?.hash();
      if (state !== undefined) truth.hash(this.name, state.index, state.hash, why);
    };
    const checkFingerprints = checkingFingerprints(({ index, digest }) => {
      truth.count("fingerprints");
      truth.hash(this.name, index, digest, "fingerprint");
    });
    return {
      restore: (source, done) => {
        truth.count("restores");
        const old = this.#replica?.internals.machine;
        host.restore(source, () => {
          if (old?.isHalfApplied === true) sometimes("a state was discarded for a snapshot");
          compare("restored");
          coverage.restored(source.index);
          if (this.#joins) sometimes("a new member started from a snapshot");
          done();
        });
      },
      committed: (index, term, payload) => {
        if (!process.isAlive) return;
        seenTerm = Math.max(seenTerm, log.leadership().term);
        truth.committed(this.name, index, term, payload, seenTerm);
        membership.committed(this, index, term, payload.length === 0);
        format.committed(index, term, payload);
        coverage.committed(index, term);
        if (index === truth.ordinaryFromIndex && this.#replica !== null)
          raiseStateLimits(this.#replica.internals.machine);
        if (!this.#applies(() => host.committed(index, term, payload))) return;
        process.spend(applyMs(truth.workAt(index), payload.length));
        replay.applied();
        if (index % settings.hashEvery === 0) compare("applied");
      },
      isMidEntry: () => process.isAlive && host.isMidEntry?.() === true,
      continueEntry: () => {
        if (process.isAlive && this.#cluster.nowMs < this.pausesUntilMs) {
          process.waitFor(LONG_SLICE_MS);
          return;
        }
        if (!process.isAlive || !this.#applies(() => host.continueEntry?.())) return;
        truth.count("slices of paused entries");
        process.waitFor(SLICE_MS);
        if (log.status().appliedIndex % SLICED_HASH_EVERY === 0) compare("applied in slices");
      },
      mayApply: index => !process.isAlive || host.mayApply?.(index) !== false,
      isPaused: () => process.isAlive && host.isPaused?.() === true,
      isBusy: () => host.isBusy?.() === true,
      idleUntilMs: () => host.idleUntilMs?.() ?? 0,
      turnEnded: () => {
        if (process.isAlive) host.turnEnded();
        if (process.isAlive) checkFingerprints(this.#replica);
        if (process.isAlive) this.#cluster.clusterIds.check(this.name, this.#replica);
      },
      leadershipChanged: now => {
        if (!process.isAlive) return;
        this.#cluster.leadership(this.name, now);
        const { term, leader } = now;
        seenTerm = Math.max(seenTerm, term);
        const { nodeId, lastIndex } = log.status();
        if (leader !== null) consensus.leads(term, leader);
        if (leader === nodeId) consensus.won(this.name, term, lastIndex);
        if (now.serving) this.electedMs = this.#cluster.nowMs;
        coverage.leadershipChanged(now);
        host.leadershipChanged(now);
      },
      onRequest: (from, question, answer) => {
        const rejection = replay.rejection(question);
        if (rejection === null) host.onRequest(from, question, answer);
        else answer(rejection);
      },
      snapshotWanted: () => host.snapshotWanted(),
      fatal: failure => host.fatal(failure),
    };
  }

  /** Compares the present state with that of other nodes at this index. */
  compare(): void {
    const state = this.#host?.isMidEntry?.() === true ? undefined : this.#replica?.hash();
    if (state !== undefined)
      this.#cluster.truth.hash(this.name, state.index, state.hash, "compared");
  }

  // Endpoints for clients.

  #listen(process: Process, replica: Replica): void {
    const network = networkOf(this.#cluster.network.host(this.name), process);
    const open = (port: number, accepted: (connection: Connection) => void): void =>
      network.listen({ host: this.name, port }, accepted, () => {});
    const endpoints = new ClientEndpoints(this.#cluster, process, replica.coordinator);
    this.#endpoints = endpoints;
    open(WEBSOCKET_PORT, connection => {
      if (this.stopping || replica.coordinator.status().clusterId === NO_CLUSTER_ID) {
        connection.start({ received: () => {}, drained: () => {}, closed: () => {} });
        connection.destroy();
      } else endpoints.serveSession(connection);
    });
    open(CALL_PORT, connection => endpoints.serveCall(connection, this.#cluster.hasUsers));
    open(ETCD_PORT, connection => endpoints.serveEtcd(connection));
  }

  checkLimiter(): void {
    if (this.#endpoints?.calls.isStalled === true)
      this.#cluster.truth.fail(
        `${this.name} queues writes, but runs no expensive call`,
        "liveness",
      );
  }

  // Ways in which the process ends.

  /** The process is killed; what it wrote stays in the page cache. */
  kill(): void {
    this.#end();
    this.disk.present.kill();
    this.#cluster.network.crash(this.name);
  }

  /**
   * Power failure: what was not synced may be lost or torn; peers may not even see a disconnect.
   */
  crash(silently: boolean): void {
    this.#end();
    this.disk.present.crash();
    if (silently) this.#cluster.network.vanish(this.name);
    else this.#cluster.network.crash(this.name);
  }

  #end(): void {
    this.#coverage?.ended();
    if (this.isUpgraded) this.upgradedUntilMs = this.#cluster.nowMs;
    this.#process?.end();
    this.#process = null;
    this.trap = null;
    this.#replica = null;
    this.#log = null;
    this.#endpoints = null;
  }

  /** Orderly stop: sessions are notified, leadership is transferred, files are closed. */
  stop(done: () => void): void {
    const { process, replica } = this;
    this.stopping = true;
    process.enter(() => {
      this.#endpoints?.stopSessions();
      replica?.stop(() => {
        if (this.#process !== process) return;
        this.kill();
        done();
      });
    });
  }

  counters(): Readonly<Record<string, number>> {
    return this.#replica?.coordinator.status().counters ?? {};
  }

  describe(): string {
    if (this.#log === null) return `${this.name}: down`;
    const { term, leader, commitIndex, appliedIndex, lastIndex, snapshotIndex, waitingFor } =
      this.#log.status();
    return (
      `${this.name}: term ${term} leader ${leader} commit ${commitIndex} applied ${appliedIndex} ` +
      `last ${lastIndex} snapshot ${snapshotIndex} ${waitingFor ?? ""}`
    );
  }
}
