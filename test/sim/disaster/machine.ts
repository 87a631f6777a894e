/** A machine of a disaster run. It keeps its name, and may belong to several clusters in turn. */
import { NO_CLUSTER_ID } from "holdfast-protocol";
import type { Connection } from "../../../src/base/network.js";
import { randomStream } from "../../../src/base/random.js";
import {
  createEmbeddedLog,
  type InitialMember,
  type InitialState,
  restoreDirectory,
} from "../../../src/log/index.js";
import type { LogFailure, LogHost, ReplicatedLog } from "../../../src/log/port/index.js";
import { createReplica, type Replica } from "../../../src/replica/index.js";
import type { ReplicaCore } from "../../../src/replica/kernel/core.js";
import { nodeBytes, nodeChecksum } from "../../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT } from "../../../src/state/index.js";
import type { MemoryDisk } from "../../../src/testing/memory-disk.js";
import { quickSecrets } from "../../../src/testing/secrets.js";
import { CALL_PORT, ClientEndpoints, WEBSOCKET_PORT } from "../client-endpoints.js";
import { earlierFormat, keepFormat } from "../earlier-format.js";
import { ETCD_PORT } from "../etcd-endpoint.js";
import { checkingFingerprints, isAlarm } from "../fingerprints.js";
import { networkOf } from "../framing.js";
import { NodeDisk } from "../node-disk.js";
import { drawDrift, Process } from "../process.js";
import type { World } from "../world.js";
import { type Era, HASH_EVERY } from "./era.js";

const PEER_PORT = 2380;
const DIRECTORY = "/data";

export const memberOf = (name: string): InitialMember => ({
  name,
  peerUrls: [`http://${name}:${PEER_PORT}`],
});

/** The run that a machine belongs to. */
export interface MachineSite extends World {
  /** Checks the entries and the states of the current cluster. */
  readonly era: Pick<Era, "compare" | "fingerprinted" | "clusterIds"> & {
    committed(name: string, index: number, payload: Uint8Array, term: number): void;
  };
  /** Called when a node stops with an error. */
  stopped(machine: Machine, failure: LogFailure): void;
  /** Called when a node reports that the members' states differ. */
  alarmed(machine: Machine, message: string): void;
}

export class Machine {
  readonly name: string;
  readonly #site: MachineSite;
  readonly #disk: NodeDisk;
  #life = 0;
  #host: LogHost | null = null;
  #flags = { members: [] as readonly string[], joins: false };
  /** Its next process stands in for the previous release. */
  isOld = false;
  process: Process | null = null;
  log: ReplicatedLog | null = null;
  /** Null until the node has started. */
  replica: Replica | null = null;

  constructor(site: MachineSite, name: string) {
    this.#site = site;
    this.name = name;
    const machine = this;
    this.#disk = new NodeDisk({
      name,
      seed: site.seed,
      get running() {
        return machine.process;
      },
      trap: null,
      after: (delayMs, callback) => site.loop.after(delayMs, callback),
    });
    site.timeDisk(this.#disk);
  }

  get disk(): MemoryDisk {
    return this.#disk.present;
  }

  get isUp(): boolean {
    return this.log !== null;
  }

  get serves(): boolean {
    return this.log?.leadership().serving === true;
  }

  /** Whether the node has applied all of the entry at `index`, and no later entry. */
  isAt(index: number): boolean {
    return this.log?.status().appliedIndex === index && this.#host?.isMidEntry?.() !== true;
  }

  /** Gives the machine an empty disk, and the flags of a new member. */
  install(members: readonly string[], joins: boolean): void {
    this.#disk.wipe(++this.#life);
    this.#flags = { members, joins };
  }

  /** Writes the data directory as `holdfast backup restore` does. */
  restore(state: InitialState, token: string, done: () => void): void {
    const process = this.#newProcess();
    const options = {
      disk: this.#disk.present.mount(),
      directory: DIRECTORY,
      clock: process,
      bytes: nodeBytes,
      checksum: nodeChecksum,
      random: this.#random("restore"),
      name: this.name,
      initialCluster: this.#flags.members.map(memberOf),
      token,
    };
    restoreDirectory(options, state, result => {
      if ("code" in result) this.#site.stopped(this, result);
      process.end();
      done();
    });
  }

  /** `forceNewCluster` is the entry that the flag of that name appends. */
  start(forceNewCluster: Uint8Array | null = null): void {
    const { name } = this;
    const site = this.#site;
    site.note(`${name} starts`);
    const process = this.#newProcess();
    const network = networkOf(site.network.host(name), process);
    const ports = { clock: process, endOfTurn: process, bytes: nodeBytes };
    const log = createEmbeddedLog({
      ...ports,
      disk: this.#disk.present.mount(),
      directory: DIRECTORY,
      network,
      random: concern => this.#random(concern),
      checksum: nodeChecksum,
      listen: [{ host: name, port: PEER_PORT }],
      name,
      clientUrls: [`http://${name}:${WEBSOCKET_PORT}`],
      initialState: this.#flags.joins ? "existing" : "new",
      initialCluster: this.#flags.members.map(memberOf),
      token: "token",
      forceNewCluster,
      limits: site.settings.logLimits,
      note: (level, message) => site.note(`${name} ${level}: ${message}`),
    });
    this.log = log;
    const start = log.start.bind(log);
    log.start = (host, started) => start(this.#observed(host), started);
    const replica = createReplica({
      ...ports,
      log,
      random: this.#random("replica"),
      secrets: quickSecrets(this.#random("secrets")),
      version: "sim",
      ...(this.isOld ? { newestFormat: BASE_ENTRY_FORMAT } : {}),
      limits: site.settings.replicaLimits,
      onFatal: failure => site.stopped(this, failure),
      onWarning: message => {
        site.note(`${name} warn: ${message}`);
        if (isAlarm(message)) site.alarmed(this, message);
      },
    });
    if (this.isOld) keepFormat(replica.internals as ReplicaCore, earlierFormat(site.seed));
    replica.start(failure => {
      if (failure !== null) return site.stopped(this, failure);
      this.replica = replica;
      const open = (port: number, accepted: (connection: Connection) => void): void =>
        network.listen({ host: name, port }, accepted, () => {});
      const endpoints = new ClientEndpoints(site, process, replica.coordinator);
      open(WEBSOCKET_PORT, one => {
        if (replica.coordinator.status().clusterId !== NO_CLUSTER_ID) endpoints.serveSession(one);
        else {
          one.start({ received: () => {}, drained: () => {}, closed: () => {} });
          one.destroy();
        }
      });
      open(ETCD_PORT, one => endpoints.serveEtcd(one));
      open(CALL_PORT, one => endpoints.serveCall(one, false));
    });
  }

  /** A power failure. If it is silent, the machine's connections stay open at their other ends. */
  crash(isSilent: boolean): void {
    const site = this.#site;
    site.note(`${this.name} ${isSilent ? "vanishes" : "crashes"}`);
    this.process?.end();
    this.process = null;
    this.log = null;
    this.replica = null;
    this.#disk.present.crash();
    if (isSilent) site.network.vanish(this.name);
    else site.network.crash(this.name);
  }

  #newProcess(): Process {
    this.#life += 1;
    const random = this.#random("process");
    this.process = new Process({
      loop: this.#site.loop,
      name: this.name,
      originMs: random.below(1_000_000_000),
      driftPpm: drawDrift(random),
      onRun: () => {},
    });
    return this.process;
  }

  #random(concern: string) {
    return randomStream(this.#site.seed, `${this.name}/${this.#life}/${concern}`);
  }

  /** Passes each entry to the checks first. */
  #observed(host: LogHost): LogHost {
    const { name } = this;
    const site = this.#site;
    const { era } = site;
    this.#host = host;
    const isMidEntry = (): boolean => host.isMidEntry?.() === true;
    const checkFingerprints = checkingFingerprints(one => era.fingerprinted(name, one));
    return {
      committed: (index, term, payload) => {
        era.committed(name, index, payload, term);
        host.committed(index, term, payload);
        if (index % HASH_EVERY === 0 && !isMidEntry() && this.replica !== null)
          era.compare(name, this.replica.hash());
      },
      leadershipChanged: now => {
        if (now.serving) site.note(`${name} serves in term ${now.term}`);
        host.leadershipChanged(now);
      },
      isMidEntry,
      continueEntry: () => host.continueEntry?.(),
      restore: (source, done) => host.restore(source, done),
      mayApply: index => host.mayApply?.(index) !== false,
      isPaused: () => host.isPaused?.() === true,
      isBusy: () => host.isBusy?.() === true,
      idleUntilMs: () => host.idleUntilMs?.() ?? 0,
      turnEnded: () => {
        host.turnEnded();
        checkFingerprints(this.replica);
        era.clusterIds.check(name, this.replica);
      },
      onRequest: (from, question, answer) => host.onRequest(from, question, answer),
      snapshotWanted: () => host.snapshotWanted(),
      fatal: failure => host.fatal(failure),
    };
  }
}
