/**
 * Writes a snapshot when enough log has accumulated since the last snapshot, or when the log
 * asks for a snapshot. Taking a view of the state takes constant time, and the view is
 * streamed slice by slice as the log accepts the data. Only one snapshot is written at a time. A
 * snapshot whose view is dropped for lack of heap counts as failed, and is retried later.
 */
import { logIndex } from "../../../base/ids.js";
import type { ReplicatedLog, SnapshotSink } from "../../../log/port/index.js";
import type { StateMachine, StateView } from "../../../state/index.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import type { HeldCopies, HeldCopy } from "./held-copies.js";

/** A log smaller than this replays quickly, so it does not justify a snapshot. */
const MIN_LOG_BYTES = 16 * 1024 * 1024;
/** Loading a state takes about half as long as replaying a log of the same size. */
const LOG_SHARE = 2;
/**
 * A busy node writes only one slice per event-loop iteration, while it keeps changed data twice.
 * The next slice therefore grows by the usual size for each such period that the last slice took.
 */
const SLICE_PERIOD_MS = 5;
const MAX_SLICE_FACTOR = 4;

export class Snapshots {
  readonly #log: ReplicatedLog;
  readonly #limits: ReplicaLimits;
  readonly #machine: () => StateMachine;
  readonly #copies: HeldCopies;
  readonly #nowMs: () => number;
  #sink: SnapshotSink | null = null;
  /** The state that `#sink` is being given. */
  #copy: HeldCopy<StateView> | null = null;
  #wanted = false;
  /** If the last snapshot failed, the time at which it started. Used to delay the next attempt. */
  #failedMs = Number.NEGATIVE_INFINITY;
  /** Called once no snapshot is in progress. */
  #whenIdle: (() => void) | null = null;
  written = 0;
  failed = 0;
  bytes = 0;

  constructor(
    log: ReplicatedLog,
    limits: ReplicaLimits,
    machine: () => StateMachine,
    copies: HeldCopies,
    nowMs: () => number,
  ) {
    this.#log = log;
    this.#limits = limits;
    this.#machine = machine;
    this.#copies = copies;
    this.#nowMs = nowMs;
  }

  /** Called when the log needs a snapshot soon. */
  want(): void {
    this.#wanted = true;
  }

  get isWanted(): boolean {
    return this.#wanted;
  }

  /** Called between entries. Starts a snapshot if a snapshot is due. */
  look(nowMs: number): void {
    if (this.#copy?.view === null) {
      this.failed++;
      this.abort();
      this.#failedMs = nowMs;
    }
    const { snapshotRetryMs, wantedSnapshotRetryMs } = this.#limits;
    const backoffMs = this.#wanted ? wantedSnapshotRetryMs : snapshotRetryMs;
    if (this.#sink !== null || nowMs < this.#failedMs + backoffMs) return;
    const due = this.#log.status().bytesSinceSnapshot >= this.#limits.snapshotAfterBytes;
    if (due || this.#wanted) this.#begin(nowMs);
  }

  /**
   * Called before a graceful shutdown. Writes a snapshot if a snapshot would make the next start
   * faster, and calls `done` when no snapshot is in progress. For example, after 450,000 lock
   * cycles, loading a snapshot is eight times faster than replaying the log.
   */
  beforeStop(nowMs: number, done: () => void): void {
    const { bytesSinceSnapshot } = this.#log.status();
    const { stateBytes, historyBytes } = this.#machine().counters();
    const isQuicker = stateBytes + historyBytes <= LOG_SHARE * bytesSinceSnapshot;
    if (this.#sink === null && bytesSinceSnapshot >= MIN_LOG_BYTES && isQuicker) this.#begin(nowMs);
    if (this.#sink === null) done();
    else this.#whenIdle = done;
  }

  #begin(nowMs: number): void {
    const machine = this.#machine();
    if (machine.appliedIndex === 0) return;
    const sink = this.#log.beginSnapshot(logIndex(machine.appliedIndex));
    if (sink === null) return;
    this.#wanted = false;
    this.#sink = sink;
    this.#failedMs = nowMs;
    this.#copy = this.#copies.hold("snapshot", machine.snapshot());
    this.#step(sink, 0);
  }

  /** Abandons the snapshot in progress, because the state was replaced or the node is stopping. */
  abort(): void {
    const sink = this.#sink;
    this.#release();
    this.#failedMs = Number.NEGATIVE_INFINITY;
    sink?.abort();
    this.#idle();
  }

  #step(sink: SnapshotSink, lastTookMs: number): void {
    const view = this.#copy?.view ?? null;
    if (this.#sink !== sink || view === null) return;
    const factor = Math.min(1 + Math.floor(lastTookMs / SLICE_PERIOD_MS), MAX_SLICE_FACTOR);
    const slice = view.next(factor * this.#limits.snapshotSliceBytes);
    if (slice !== null) {
      this.bytes += slice.length;
      const beganMs = this.#nowMs();
      sink.write(slice, goesOn => {
        if (goesOn) this.#step(sink, this.#nowMs() - beganMs);
        else this.#ended(sink, false);
      });
      return;
    }
    sink.finish(durable => this.#ended(sink, durable));
  }

  #ended(sink: SnapshotSink, durable: boolean): void {
    if (durable) this.written++;
    else this.failed++;
    if (this.#sink === sink) this.#release();
    if (durable) this.#failedMs = Number.NEGATIVE_INFINITY;
    if (this.#sink === null) this.#idle();
  }

  #release(): void {
    this.#sink = null;
    this.#copy?.release();
    this.#copy = null;
  }

  #idle(): void {
    const done = this.#whenIdle;
    this.#whenIdle = null;
    done?.();
  }
}
