/**
 * The replica hosts the log. The log's callbacks enter here, and are passed to the parts that
 * assembly.ts creates.
 */
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import type { Leadership, LogFailure, LogHost, SnapshotSource } from "../log/port/index.js";
import { assemble } from "./assembly.js";
import type { Life, ReplicaCore } from "./core.js";
import { countersOf } from "./counters.js";
import { Entries } from "./entries.js";
import { NEVER_MEASURED } from "./fitting-state.js";
import type { FlushScheduler } from "./flush-scheduler.js";
import { HealthChecks } from "./health-checks.js";
import type { LeaderDuties } from "./leader-duties.js";
import { NodeCoordinator } from "./node-coordinator.js";
import type { Replica, ReplicaOptions } from "./options.js";
import type { EntryBatcher } from "./proposals/entry-batcher.js";
import type { ForwardingServer } from "./proposals/forwarding-server.js";
import { readSnapshot } from "./restoring.js";
import type { PeerRpc } from "./rpc/peer-rpc.js";
import { Shutdown } from "./shutdown.js";
import { recordsInMemory } from "./skipping/records.js";
import { SkippedCommands } from "./skipping/skipped-commands.js";
import { Snapshots } from "./snapshots.js";
import { StateLimits } from "./state-limits.js";
import { Turns } from "./turns.js";
import { PostponedGrants } from "./waits/postponed-grants.js";

class Running implements Replica, LogHost {
  readonly coordinator: NodeCoordinator;
  readonly #life: Life;
  readonly #core: ReplicaCore;
  readonly #scheduler: FlushScheduler;
  readonly #rpc: PeerRpc;
  readonly #batcher: EntryBatcher;
  readonly #forwardingServer: ForwardingServer;
  readonly #leader: LeaderDuties;
  readonly #snapshots: Snapshots;
  readonly #entries: Entries;
  readonly #skipped: SkippedCommands;
  readonly #stateLimits: StateLimits;
  readonly #shutdown: Shutdown;
  readonly #turns: Turns;

  constructor(options: ReplicaOptions) {
    this.#life = { phase: "starting", counters: () => this.#counters() };
    const assembly = assemble(options, this.#life);
    const { core, clock, scheduler, rpc, batcher, forwardingServer, leader } = assembly;
    this.#core = core;
    this.#scheduler = scheduler;
    this.#rpc = rpc;
    this.#batcher = batcher;
    this.#forwardingServer = forwardingServer;
    this.#leader = leader;
    const { log, limits, time } = core;
    const health = new HealthChecks(core);
    this.coordinator = new NodeCoordinator(core, health);
    this.#snapshots = new Snapshots(
      log,
      limits,
      () => core.machine,
      () => this.#stateLimits.isCrowded,
      () => time.nowMs(),
    );
    const grants = new PostponedGrants(core, leader.leaseClock, () => scheduler.schedule());
    this.#skipped = new SkippedCommands({
      log,
      rpc,
      clock,
      machine: () => core.machine,
      requested: options.skipCommands ?? [],
      records: options.skipRecords ?? recordsInMemory(),
      warn: options.onWarning ?? (() => {}),
      fatal: failure => this.fatal(failure),
    });
    core.machine.skip(this.#skipped.ids);
    this.#entries = new Entries(assembly, grants, this.#skipped, this.fatal.bind(this));
    const { liveHeap = () => NEVER_MEASURED } = options;
    this.#stateLimits = new StateLimits(core, liveHeap, this.#snapshots);
    this.#shutdown = new Shutdown(assembly, this.#snapshots, this.#skipped, options.onFatal);
    this.#turns = new Turns(assembly, {
      entries: this.#entries,
      grants,
      health,
      snapshots: this.#snapshots,
      stateLimits: this.#stateLimits,
      shutdown: this.#shutdown,
    });
  }

  start(done: (failure: LogFailure | null) => void): void {
    this.#core.log.start(this, failure => {
      if (failure !== null) {
        this.#skipped.stop();
        this.#shutdown.startFailed();
        done(failure);
        return;
      }
      this.#skipped.started(() => {
        if (this.#life.phase === "starting") this.#life.phase = "running";
        this.#forwardingServer.leadershipChanged(this.#core.log.leadership());
        this.#turns.startTicks();
        done(null);
      });
    });
  }

  prepareStop(done: () => void): void {
    this.#shutdown.prepareStop(done);
  }

  stop(done: () => void): void {
    this.#shutdown.stop(done);
  }

  hash(): { readonly index: number; readonly hash: string } {
    const { machine } = this.#core;
    return { index: machine.appliedIndex, hash: machine.hash() };
  }

  restore(source: SnapshotSource, done: () => void): void {
    this.#core.gate.run(() => this.#restore(source, done));
  }

  #restore(source: SnapshotSource, done: () => void): void {
    this.#snapshots.abort();
    this.#stateLimits.loading();
    const isFirst = this.#core.machine.appliedIndex === 0;
    readSnapshot(
      source,
      this.#core.bytes,
      () => isFirst || !this.#stateLimits.isCrowded,
      machine => {
        const before = this.#core.machine;
        this.#skipped.restored();
        machine.skip(this.#skipped.ids);
        this.#core.machine = machine;
        this.#stateLimits.loaded();
        this.#core.clusterTime.applied(machine.clusterTimeMs);
        // A node that installs a snapshot is not the leader, so this append is rejected and the
        // current batch is emptied. That must happen before the batch's commands are requeued
        // below.
        this.#batcher.appendNow();
        this.#core.proposals.restored();
        // Recheck before anything is sent, because the skipped entries may have revoked
        // permissions.
        this.#core.rechecks.permissionsRevoked(null);
        this.#core.waits.restored();
        this.#core.itemWaits.restored();
        this.#core.runWaits.restored();
        this.#core.runWaits.checkLeases();
        this.#core.grantEnds.restored();
        this.#core.watches.restored();
        this.#core.activity.restored();
        this.#core.subscriptions.restored(before, machine);
        this.#scheduler.schedule();
        done();
      },
      failure => this.fatal(failure),
    );
  }

  mayApply(index: LogIndex): boolean {
    return !this.#core.machine.isPaused && this.#skipped.mayApply(index);
  }

  committed(index: LogIndex, term: Term, payload: Uint8Array): void {
    if (!this.#shutdown.isOver) this.#entries.committed(index, term, payload);
  }

  isMidEntry(): boolean {
    return this.#core.machine.isPaused && !this.#shutdown.isOver;
  }

  continueEntry(): void {
    if (!this.#shutdown.isOver) this.#entries.resume();
  }

  isBusy(): boolean {
    return this.#entries.isBusy;
  }

  turnEnded(): void {
    this.#turns.turnEnded();
  }

  idleUntilMs(): number {
    return this.#turns.idleUntilMs();
  }

  leadershipChanged(now: Leadership): void {
    if (this.#core.gate.isClosed) this.#core.keepAlives.leadershipChanged();
    this.#core.gate.run(() => this.#leadershipChanged(now));
  }

  #leadershipChanged(now: Leadership): void {
    this.#skipped.leadershipChanged();
    const begins = this.#leader.leadershipChanged(now);
    this.#batcher.leadershipChanged();
    this.#scheduler.schedule();
    this.#forwardingServer.leadershipChanged(now);
    this.#core.proposals.leadershipChanged(now);
    this.#core.keepAlives.leadershipChanged();
    this.#core.remaining.leadershipChanged();
    this.#core.reads.leadershipChanged();
    if (begins) this.#stateLimits.begin(now.term);
  }

  onRequest(_from: NodeId, request: Uint8Array, answer: (bytes: Uint8Array) => void): void {
    this.#core.reads.callArrived();
    this.#rpc.received(request, answer);
  }

  snapshotWanted(): void {
    this.#core.gate.run(() => this.#snapshots.want());
  }

  fatal(failure: LogFailure): void {
    this.#shutdown.fatal(failure);
  }

  #counters(): Readonly<Record<string, number>> {
    return countersOf({
      core: this.#core,
      batcher: this.#batcher,
      leader: this.#leader,
      snapshots: this.#snapshots,
      connections: this.coordinator.connections,
      entries: this.#entries.applied,
    });
  }
}

export function createReplica(options: ReplicaOptions): Replica {
  return new Running(options);
}
