/**
 * The replica hosts the log and implements the coordinator. Calls, committed entries and ticks all
 * enter here, and are passed to the parts that assembly.ts creates.
 */
import type { PushedEvent } from "holdfast-protocol";
import type { LogIndex, NodeId, Term } from "../base/ids.js";
import type { Clock } from "../base/ports.js";
import type { Leadership, LogFailure, LogHost, SnapshotSource } from "../log/port/index.js";
import { denialOfCaller } from "./access/authorize.js";
import { UNKNOWN } from "./access/caller.js";
import { assemble } from "./assembly.js";
import { ClientConnection, type Dispatcher } from "./connection.js";
import type {
  Caller,
  Connection,
  ConnectOptions,
  Coordinator,
  CoordinatorStatus,
  Failure,
  KeyRange,
  KeyspaceCopy,
  LockGroupMetrics,
  Position,
  Proof,
  StateCopy,
} from "./coordinator/index.js";
import type { Life, ReplicaCore } from "./core.js";
import { countersOf } from "./counters.js";
import { Entries } from "./entries.js";
import { shuttingDown, starting } from "./failure.js";
import { NEVER_MEASURED } from "./fitting-state.js";
import type { FlushScheduler } from "./flush-scheduler.js";
import { HealthChecks } from "./health-checks.js";
import { jobMetrics } from "./jobs/metrics.js";
import { copyKeyspace } from "./keyspace-copy.js";
import type { LeaderDuties } from "./leader-duties.js";
import { nextDueMs } from "./next-due.js";
import { dispatcher } from "./operations/dispatcher.js";
import { keysIn } from "./operations/kv.js";
import { queueMetrics } from "./operations/queue.js";
import type { Replica, ReplicaOptions } from "./options.js";
import { Probe } from "./probe.js";
import type { EntryBatcher } from "./proposals/entry-batcher.js";
import type { ForwardingServer } from "./proposals/forwarding-server.js";
import { RequestNumbers } from "./request-numbers.js";
import { readSnapshot } from "./restoring.js";
import type { PeerRpc } from "./rpc/peer-rpc.js";
import { recordsInMemory } from "./skipping/records.js";
import { SkippedCommands } from "./skipping/skipped-commands.js";
import { Snapshots } from "./snapshots.js";
import { CopyState } from "./state-copy.js";
import { StateLimits } from "./state-limits.js";
import { statusOf } from "./status.js";
import { PostponedGrants } from "./waits/postponed-grants.js";

/** A tick may run once this fraction of the tick interval has passed since the previous tick. */
const EARLIEST_TICK = 0.8;
/** After this many missed ticks from the log, the replica uses its own timer. */
const TICKS_OF_SILENCE = 10;
/** The log wakes from a sleep within this time, so the replica's own timer is not needed. */
const MAX_SLEEP_MS = 1_000;
/** The interval, in ticks, between checks for whether a snapshot is due. */
const SNAPSHOT_TICKS = 10;
/**
 * The number of callers whose session is checked per tick. Only users and tokens with open streams
 * or waits are checked.
 */
const USERS_PER_TICK = 100;

class Running implements Replica, Coordinator, LogHost {
  readonly coordinator: Coordinator = this;
  readonly #clock: Clock;
  readonly #onFatal: (failure: LogFailure) => void;
  readonly #life: Life;
  readonly #core: ReplicaCore;
  readonly #scheduler: FlushScheduler;
  readonly #rpc: PeerRpc;
  readonly #batcher: EntryBatcher;
  readonly #forwardingServer: ForwardingServer;
  readonly #leader: LeaderDuties;
  readonly #dispatcher: Dispatcher;
  readonly #snapshots: Snapshots;
  readonly #entries: Entries;
  readonly #health: HealthChecks;
  readonly #grants: PostponedGrants;
  readonly #skipped: SkippedCommands;
  readonly #stateLimits: StateLimits;
  /** The steps of a shutdown that a paused entry can hold up. A failure runs them at once. */
  readonly #stopSteps = new Set<() => void>();
  #ticks = 0;
  #connections = 0;
  #failed = false;
  /** The time of the last tick, or Infinity until the replica has started. */
  #tickedMs = Number.POSITIVE_INFINITY;
  /** True if the flush phases have run since the last tick. */
  #wasActive = false;
  /** True if the log may be sleeping, because it has called `idleUntilMs` since its last pass. */
  #isAsleep = false;

  constructor(options: ReplicaOptions) {
    this.#onFatal = options.onFatal;
    this.#life = { phase: "starting", counters: () => this.#counters() };
    const assembly = assemble(options, this.#life);
    const { core, clock, scheduler, rpc, batcher, forwardingServer, leader } = assembly;
    this.#clock = clock;
    this.#core = core;
    this.#scheduler = scheduler;
    this.#rpc = rpc;
    this.#batcher = batcher;
    this.#forwardingServer = forwardingServer;
    this.#leader = leader;
    const { log, limits, time } = core;
    this.#dispatcher = dispatcher(core);
    this.#health = new HealthChecks(core);
    this.#snapshots = new Snapshots(
      log,
      limits,
      () => core.machine,
      () => this.#stateLimits.isCrowded,
      () => time.nowMs(),
    );
    this.#grants = new PostponedGrants(core, leader.leaseClock, () => scheduler.schedule());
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
    this.#entries = new Entries(assembly, this.#grants, this.#skipped, this.fatal.bind(this));
    const { liveHeap = () => NEVER_MEASURED } = options;
    this.#stateLimits = new StateLimits(core, liveHeap, this.#snapshots);
    this.#defineTurn();
  }

  connect(
    onEvent: ((event: PushedEvent) => void) | null,
    { numbersRequests = false }: ConnectOptions = {},
  ): Connection {
    this.#connections++;
    const onClose = () => {
      this.#connections--;
    };
    const numbers = numbersRequests ? new RequestNumbers(this.#core.random) : null;
    return new ClientConnection(this.#core, this.#dispatcher, onEvent, onClose, numbers);
  }

  identify(proof: Proof | null, address: string, done: (caller: Caller) => void): void {
    this.#core.identification.identify(proof, address, done);
  }

  isOutdated(caller: Caller): boolean {
    return this.#core.identification.isOutdated(caller);
  }

  get enforcesPermissions(): boolean {
    return this.#core.machine.access.mode === "on";
  }

  refusalOf(caller: Caller | null, isForAdmins = false): Failure | null {
    return denialOfCaller(this.#core, caller ?? UNKNOWN, isForAdmins);
  }

  status(): CoordinatorStatus {
    return statusOf(this.#core);
  }

  position(): Position {
    const { term, leader } = this.#core.log.leadership();
    return { revision: this.#core.machine.finishedRevision, term, hasLeader: leader !== null };
  }

  keysIn(range: KeyRange): number {
    return keysIn(this.#core.machine, range);
  }

  whenReadable(read: () => void): void {
    this.#core.gate.run(read);
  }

  lockMetrics(): readonly LockGroupMetrics[] {
    return this.#core.lockMetrics.all();
  }

  findings() {
    return this.#core.starting ? [] : this.#core.diagnosis.counts();
  }

  queueMetrics() {
    return queueMetrics(this.#core);
  }

  jobMetrics() {
    const { diagnosis } = this.#core;
    const findings = this.#core.starting ? [] : (diagnosis.last?.findings ?? []);
    return jobMetrics(this.#core, diagnosis.withMutes(findings));
  }

  probe(done: (confirmed: boolean) => void): void {
    const probe = new Probe(this.#core.outbox, done);
    if (this.#core.starting) probe.fail(starting());
    else this.#core.reads.read(probe);
  }

  checkHealth(done: (isHealthy: boolean) => void): void {
    this.#health.check(done);
  }

  copyState(isLocal: boolean, done: (copy: StateCopy | Failure) => void): void {
    const task = new CopyState(this.#core, done);
    if (this.#core.starting) task.fail(starting());
    else if (isLocal) this.#core.gate.run(() => this.#core.reads.readOwn(task));
    else this.#core.reads.read(task);
  }

  copyKeyspace(revision: number | null, done: (copy: KeyspaceCopy | Failure) => void): void {
    copyKeyspace(this.#core, revision, done);
  }

  start(done: (failure: LogFailure | null) => void): void {
    this.#core.log.start(this, failure => {
      if (failure !== null) {
        this.#skipped.stop();
        // The log never finishes a paused entry now, so a shutdown must not wait for the gate.
        if (this.#core.gate.isClosed) {
          this.#failed = true;
          for (const step of this.#stopSteps) step();
        }
        done(failure);
        return;
      }
      this.#skipped.started(() => {
        if (this.#life.phase === "starting") this.#life.phase = "running";
        this.#forwardingServer.leadershipChanged(this.#core.log.leadership());
        this.#tickedMs = this.#clock.monotonicMs();
        this.#tickLater(this.#core.limits.tickMs);
        done(null);
      });
    });
  }

  prepareStop(done: () => void): void {
    const finish = this.#stopStep(done);
    if (this.#failed) finish();
    else this.#core.gate.run(() => this.#prepareStop(finish));
  }

  /** Returns a function that runs `step`, unless the step has already run. */
  #stopStep(step: () => void): () => void {
    const once = (): void => {
      if (this.#stopSteps.delete(once)) step();
    };
    this.#stopSteps.add(once);
    return once;
  }

  #prepareStop(done: () => void): void {
    if (this.#life.phase !== "running") {
      done();
      return;
    }
    const { limits, time } = this.#core;
    const stopWaiting = this.#clock.after(limits.lastSnapshotMs, () => this.#snapshots.abort());
    this.#snapshots.beforeStop(time.nowMs(), () => {
      stopWaiting();
      done();
    });
  }

  stop(done: () => void): void {
    const { gate, log } = this.#core;
    // After a failure, a paused entry is never finished.
    const isStuck = (): boolean => this.#failed && gate.isClosed;
    const stop = this.#stopStep(() => (isStuck() ? log.stop(done) : this.#stop(done)));
    if (isStuck()) stop();
    else gate.admit(stop);
  }

  #stop(done: () => void): void {
    this.#life.phase = "stopping";
    this.#core.proposals.stop();
    this.#core.reads.stop();
    this.#core.watches.stop(shuttingDown());
    this.#snapshots.abort();
    this.#core.log.stop(() => {
      this.#failed = true;
      this.#endCalls();
      this.#core.outbox.flush(Number.POSITIVE_INFINITY);
      done();
    });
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
    if (!this.#failed) this.#entries.committed(index, term, payload);
  }

  isMidEntry(): boolean {
    return this.#core.machine.isPaused && !this.#failed;
  }

  continueEntry(): void {
    if (!this.#failed) this.#entries.resume();
  }

  isBusy(): boolean {
    return this.#entries.budget.isSpent;
  }

  hasClients(): boolean {
    return this.#core.presence.hasClients(this.#clock.monotonicMs());
  }

  turnEnded(): void {
    const { gate } = this.#core;
    if (gate.isClosed) {
      this.#health.paused();
      this.#entries.sliceEnded();
    }
    if (gate.isClosed) return;
    // Run the replica's tick together with the log's tick, so that an idle node wakes up only once
    // per tick interval.
    this.#isAsleep = false;
    const sinceMs = this.#clock.monotonicMs() - this.#tickedMs;
    const isDue = sinceMs >= this.#core.limits.tickMs * EARLIEST_TICK;
    if (isDue && !this.#failed) this.#tick();
    this.#entries.budget.renew();
    this.#grants.turnEnded();
    // Before answering the callers, append any batch that was held back until earlier entries were
    // committed.
    this.#batcher.flushHeld();
    this.#leader.keepAlives.applied();
    this.#core.watches.flush();
    this.#core.outbox.flush();
  }

  idleUntilMs(): number {
    if (this.#wasActive || this.#life.phase !== "running" || this.#core.gate.isClosed) return 0;
    this.#isAsleep = true;
    return nextDueMs(this.#core, this.#leader);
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
    if (this.#failed) return;
    this.#failed = true;
    this.#life.phase = "stopping";
    // Failing a call may read the state. The calls then end with the process.
    if (!this.#core.gate.isClosed) this.#endCalls();
    try {
      this.#onFatal(failure);
    } finally {
      if (this.#core.gate.isClosed) for (const step of this.#stopSteps) step();
    }
  }

  /** Fails all calls. The log has stopped, so there are no more ticks to time the calls out. */
  #endCalls(): void {
    this.#skipped.stop();
    this.#leader.jobs.end();
    this.#core.proposals.stopped();
    this.#core.reads.stop();
    this.#core.keepAlives.stop();
    this.#core.remaining.stop();
  }

  #defineTurn(): void {
    const phases = [
      () => this.#becameActive(),
      () => this.#core.gate.flush(),
      // Process keep-alives first, so that a lease renewed in this iteration does not expire.
      () => this.#core.keepAlives.flush(),
      () => this.#grants.flush(),
      () => this.#core.remaining.flush(),
      () => this.#leader.expire(),
      () => this.#leader.jobs.flush(),
      () => this.#core.itemWaits.flush(),
      () => this.#core.runWaits.flush(),
      () => this.#core.proposals.flush(this.#core.time.nowMs()),
      () => this.#batcher.flush(),
      () => this.#leader.keepAlives.flush(),
      () => this.#core.reads.flush(),
      () => this.#core.rechecks.flush(),
      () => this.#core.watches.catchUp(),
      () => this.#core.outbox.flush(),
      // Long reads run last, so that no response waits for them.
      () => this.#core.reads.flushLong(this.#core.outbox),
    ];
    this.#scheduler.define([
      () => {
        if (this.#core.gate.isClosed) this.#entries.flushKeepAlives();
        else for (const phase of phases) phase();
      },
    ]);
  }

  /** Wakes a sleeping log, because the new work may have a deadline before the end of the sleep. */
  #becameActive(): void {
    this.#wasActive = true;
    if (!this.#isAsleep) return;
    this.#isAsleep = false;
    this.#core.log.resumeApplying?.();
  }

  /**
   * Schedules a fallback tick in case the log does not tick. Normally, the log's ticks drive the
   * replica through {@link turnEnded}.
   */
  #tickLater(delayMs: number): void {
    this.#clock.after(delayMs, () => {
      if (this.#failed) return;
      if (this.#isAsleep) {
        this.#tickLater(MAX_SLEEP_MS);
        return;
      }
      const { tickMs } = this.#core.limits;
      const isLogSilent = this.#clock.monotonicMs() - this.#tickedMs >= tickMs;
      if (isLogSilent) this.#tick();
      this.#tickLater(isLogSilent ? tickMs : tickMs * TICKS_OF_SILENCE);
    });
  }

  #tick(): void {
    this.#tickedMs = this.#clock.monotonicMs();
    this.#wasActive = false;
    const nowMs = this.#core.time.nowMs();
    this.#leader.tickLeases();
    this.#core.proposals.tick(nowMs);
    this.#core.keepAlives.tick(nowMs);
    this.#core.remaining.tick(nowMs);
    this.#leader.keepAlives.tick();
    this.#core.reads.tick(nowMs);
    this.#core.waits.tick(nowMs);
    this.#core.itemWaits.tick(nowMs);
    this.#core.runWaits.tick(nowMs);
    this.#core.watches.tick(nowMs);
    const { identification } = this.#core;
    this.#core.rechecks.eachUsed(USERS_PER_TICK, caller => identification.uses(caller));
    this.#core.diagnosis.tick(nowMs);
    this.#core.longPolls.tick(nowMs);
    this.#core.memberNotices.tick();
    this.#leader.tick();
    this.#stateLimits.tick(this.#leader.servingTerm, nowMs);
    this.#ticks++;
    if (this.#ticks % SNAPSHOT_TICKS === 0) this.#snapshots.look(nowMs);
  }

  #counters(): Readonly<Record<string, number>> {
    return countersOf({
      core: this.#core,
      batcher: this.#batcher,
      leader: this.#leader,
      snapshots: this.#snapshots,
      connections: this.#connections,
      entries: this.#entries.applied,
    });
  }
}

export function createReplica(options: ReplicaOptions): Replica {
  return new Running(options);
}
