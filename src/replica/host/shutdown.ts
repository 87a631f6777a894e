/** Stops a replica, either gracefully or after a fatal failure. */
import type { Clock } from "../../base/ports.js";
import type { LogFailure } from "../../log/port/index.js";
import type { ReplicaCore } from "../kernel/core.js";
import { shuttingDown } from "../kernel/results/failure.js";
import type { LeaderDuties } from "./leader/leader-duties.js";
import type { SkippedCommands } from "./skipping/skipped-commands.js";
import type { Snapshots } from "./snapshots/snapshots.js";

interface ShutdownParts {
  readonly core: ReplicaCore;
  readonly clock: Clock;
  readonly leader: LeaderDuties;
  readonly snapshots: Snapshots;
  readonly skipped: SkippedCommands;
  readonly onFatal: (failure: LogFailure) => void;
}

export class Shutdown {
  readonly #parts: ShutdownParts;
  /** The steps of a shutdown that a half-applied entry can hold up. A failure runs them at once. */
  readonly #stopSteps = new Set<() => void>();
  #isOver = false;

  constructor(parts: ShutdownParts) {
    this.#parts = parts;
  }

  /** True once the log has stopped or failed. No entry is applied and no tick runs after that. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** The log never finishes a half-applied entry now, so a shutdown must not wait for the gate. */
  startFailed(): void {
    if (!this.#parts.core.gate.isClosed) return;
    this.#isOver = true;
    for (const step of this.#stopSteps) step();
  }

  prepareStop(done: () => void): void {
    const finish = this.#stopStep(done);
    if (this.#isOver) finish();
    else this.#parts.core.gate.run(() => this.#prepareStop(finish));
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
    const { core, clock, snapshots } = this.#parts;
    if (core.life.phase !== "running") {
      done();
      return;
    }
    const { limits, time } = core;
    const stopWaiting = clock.after(limits.lastSnapshotMs, () => snapshots.abort());
    snapshots.beforeStop(time.nowMs(), () => {
      stopWaiting();
      done();
    });
  }

  stop(done: () => void): void {
    const { gate, log } = this.#parts.core;
    // After a failure, a half-applied entry is never finished.
    const isStuck = (): boolean => this.#isOver && gate.isClosed;
    const stop = this.#stopStep(() => (isStuck() ? log.stop(done) : this.#stop(done)));
    if (isStuck()) stop();
    else gate.admit(stop);
  }

  #stop(done: () => void): void {
    const { core, snapshots } = this.#parts;
    core.life.phase = "stopping";
    core.proposals.stop();
    core.reads.stop();
    core.watches.stop(shuttingDown());
    snapshots.abort();
    core.log.stop(() => {
      this.#isOver = true;
      this.#endCalls();
      core.outbox.flushAll();
      done();
    });
  }

  fatal(failure: LogFailure): void {
    const { core } = this.#parts;
    if (this.#isOver) return;
    this.#isOver = true;
    core.life.phase = "stopping";
    // Failing a call may read the state. The calls then end with the process.
    if (!core.gate.isClosed) this.#endCalls();
    try {
      this.#parts.onFatal(failure);
    } finally {
      if (core.gate.isClosed) for (const step of this.#stopSteps) step();
    }
  }

  /** Fails all calls. The log has stopped, so there are no more ticks to time the calls out. */
  #endCalls(): void {
    const { skipped, leader, core } = this.#parts;
    skipped.stop();
    leader.jobs.end();
    core.proposals.stopped();
    core.reads.stop();
    core.keepAlives.stop();
    core.remaining.stop();
  }
}
