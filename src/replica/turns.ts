/**
 * Defines when the parts of a replica run, and in which order: in the flush phases of an event-loop
 * iteration, at the end of the log's pass, and in ticks.
 */
import type { Clock } from "../base/ports.js";
import type { Assembly } from "./assembly.js";
import type { ReplicaCore } from "./core.js";
import type { Entries } from "./entries.js";
import type { FlushScheduler } from "./flush-scheduler.js";
import type { HealthChecks } from "./health-checks.js";
import type { LeaderDuties } from "./leader-duties.js";
import { nextDueMs } from "./next-due.js";
import type { EntryBatcher } from "./proposals/entry-batcher.js";
import type { Shutdown } from "./shutdown.js";
import type { Snapshots } from "./snapshots.js";
import type { StateLimits } from "./state-limits.js";
import type { PostponedGrants } from "./waits/postponed-grants.js";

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

/** The parts that replica.ts creates in addition to the assembly. */
interface Parts {
  readonly entries: Entries;
  readonly grants: PostponedGrants;
  readonly health: HealthChecks;
  readonly snapshots: Snapshots;
  readonly stateLimits: StateLimits;
  readonly shutdown: Shutdown;
}

export class Turns {
  readonly #core: ReplicaCore;
  readonly #clock: Clock;
  readonly #scheduler: FlushScheduler;
  readonly #batcher: EntryBatcher;
  readonly #leader: LeaderDuties;
  readonly #entries: Entries;
  readonly #grants: PostponedGrants;
  readonly #health: HealthChecks;
  readonly #snapshots: Snapshots;
  readonly #stateLimits: StateLimits;
  readonly #shutdown: Shutdown;
  #ticks = 0;
  /** The time of the last tick, or Infinity until the replica has started. */
  #tickedMs = Number.POSITIVE_INFINITY;
  /** True if the flush phases have run since the last tick. */
  #wasActive = false;
  /** True if the log may be sleeping, because it has called `idleUntilMs` since its last pass. */
  #isAsleep = false;

  constructor(assembly: Assembly, parts: Parts) {
    this.#core = assembly.core;
    this.#clock = assembly.clock;
    this.#scheduler = assembly.scheduler;
    this.#batcher = assembly.batcher;
    this.#leader = assembly.leader;
    this.#entries = parts.entries;
    this.#grants = parts.grants;
    this.#health = parts.health;
    this.#snapshots = parts.snapshots;
    this.#stateLimits = parts.stateLimits;
    this.#shutdown = parts.shutdown;
    this.#defineTurn();
  }

  startTicks(): void {
    this.#tickedMs = this.#clock.monotonicMs();
    this.#tickLater(this.#core.limits.tickMs);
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
    if (isDue && !this.#shutdown.isOver) this.#tick();
    this.#entries.turnEnded();
    this.#grants.turnEnded();
    // Before answering the callers, append any batch that was held back until earlier entries were
    // committed.
    this.#batcher.flushHeld();
    this.#leader.keepAlives.applied();
    this.#core.watches.flush();
    this.#core.outbox.flushNew();
  }

  idleUntilMs(): number {
    if (this.#wasActive || this.#core.life.phase !== "running" || this.#core.gate.isClosed)
      return 0;
    this.#isAsleep = true;
    return nextDueMs(this.#core, this.#leader);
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
      () => this.#core.reads.flushLong(),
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
      if (this.#shutdown.isOver) return;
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
}
