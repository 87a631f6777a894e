/** Stops a replica, either gracefully or after a fatal failure. */
import type { Clock } from "../base/ports.js";
import type { LogFailure } from "../log/port/index.js";
import type { Assembly } from "./assembly.js";
import type { ReplicaCore } from "./core.js";
import { shuttingDown } from "./failure.js";
import type { LeaderDuties } from "./leader-duties.js";
import type { SkippedCommands } from "./skipping/skipped-commands.js";
import type { Snapshots } from "./snapshots.js";

export class Shutdown {
  readonly #core: ReplicaCore;
  readonly #clock: Clock;
  readonly #leader: LeaderDuties;
  readonly #snapshots: Snapshots;
  readonly #skipped: SkippedCommands;
  readonly #onFatal: (failure: LogFailure) => void;
  /** The steps of a shutdown that a paused entry can hold up. A failure runs them at once. */
  readonly #stopSteps = new Set<() => void>();
  #isOver = false;

  constructor(
    { core, clock, leader }: Assembly,
    snapshots: Snapshots,
    skipped: SkippedCommands,
    onFatal: (failure: LogFailure) => void,
  ) {
    this.#core = core;
    this.#clock = clock;
    this.#leader = leader;
    this.#snapshots = snapshots;
    this.#skipped = skipped;
    this.#onFatal = onFatal;
  }

  /** True once the log has stopped or failed. No entry is applied and no tick runs after that. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** The log never finishes a paused entry now, so a shutdown must not wait for the gate. */
  startFailed(): void {
    if (!this.#core.gate.isClosed) return;
    this.#isOver = true;
    for (const step of this.#stopSteps) step();
  }

  prepareStop(done: () => void): void {
    const finish = this.#stopStep(done);
    if (this.#isOver) finish();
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
    if (this.#core.life.phase !== "running") {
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
    const isStuck = (): boolean => this.#isOver && gate.isClosed;
    const stop = this.#stopStep(() => (isStuck() ? log.stop(done) : this.#stop(done)));
    if (isStuck()) stop();
    else gate.admit(stop);
  }

  #stop(done: () => void): void {
    this.#core.life.phase = "stopping";
    this.#core.proposals.stop();
    this.#core.reads.stop();
    this.#core.watches.stop(shuttingDown());
    this.#snapshots.abort();
    this.#core.log.stop(() => {
      this.#isOver = true;
      this.#endCalls();
      this.#core.outbox.flushAll();
      done();
    });
  }

  fatal(failure: LogFailure): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#core.life.phase = "stopping";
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
}
