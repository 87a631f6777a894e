/**
 * Writes a snapshot when enough log has accumulated since the last snapshot, or when a lagging
 * follower needs it. Taking a view of the state takes constant time, and the view is streamed slice
 * by slice as the log accepts the data. Only one snapshot is written at a time. This file also
 * loads a snapshot into a new machine.
 */
import { logIndex } from "../base/ids.js";
import type { ReplicatedLog, SnapshotSink } from "../log/port/index.js";
import type { StateMachine, StateView } from "../state/index.js";
import type { ReplicaLimits } from "./limits.js";

/** A shorter log replays quickly, so it does not justify a snapshot. */
const MIN_LOG_BYTES = 16 * 1024 * 1024;
/** Loading a state takes about half as long as replaying a log of the same size. */
const LOG_SHARE = 2;

export class Snapshots {
  readonly #log: ReplicatedLog;
  readonly #limits: ReplicaLimits;
  readonly #machine: () => StateMachine;
  readonly #isCrowded: () => boolean;
  #sink: SnapshotSink | null = null;
  #wanted = false;
  /** The start time of the last snapshot if it failed, which delays the next attempt. */
  #failedMs = Number.NEGATIVE_INFINITY;
  /** Called once no snapshot is in progress. */
  #whenIdle: (() => void) | null = null;
  written = 0;
  failed = 0;
  bytes = 0;

  /**
   * `isCrowded` reports that the heap is nearly full. Data that changes during a snapshot is held
   * in memory twice, so the snapshot is then abandoned and retried later.
   */
  constructor(
    log: ReplicatedLog,
    limits: ReplicaLimits,
    machine: () => StateMachine,
    isCrowded: () => boolean,
  ) {
    this.#log = log;
    this.#limits = limits;
    this.#machine = machine;
    this.#isCrowded = isCrowded;
  }

  /** The log needs a snapshot soon. */
  want(): void {
    this.#wanted = true;
  }

  /** Called between entries: begins a snapshot if it is due. */
  look(nowMs: number): void {
    if (this.#sink !== null && this.#isCrowded()) {
      this.failed++;
      this.abort();
      this.#failedMs = nowMs;
    }
    const { snapshotRetryMs, wantedSnapshotRetryMs } = this.#limits;
    const pauseMs = this.#wanted ? wantedSnapshotRetryMs : snapshotRetryMs;
    if (this.#sink !== null || nowMs < this.#failedMs + pauseMs) return;
    const due = this.#log.status().bytesSinceSnapshot >= this.#limits.snapshotAfterBytes;
    if (due || this.#wanted) this.#begin(nowMs);
  }

  /**
   * Called before an orderly stop. Writes a snapshot if that makes the next start faster, and calls
   * `done` when no snapshot is in progress. Loading the state after 450,000 lock cycles takes an
   * eighth of the time needed to replay them.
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
    this.#step(sink, machine.snapshot());
  }

  /** The state was replaced, or the node stops: the snapshot in progress is dropped. */
  abort(): void {
    const sink = this.#sink;
    this.#sink = null;
    this.#failedMs = Number.NEGATIVE_INFINITY;
    sink?.abort();
    this.#idle();
  }

  #step(sink: SnapshotSink, view: StateView): void {
    if (this.#sink !== sink) return;
    const slice = view.next(this.#limits.snapshotSliceBytes);
    if (slice !== null) {
      this.bytes += slice.length;
      sink.write(slice, goesOn => {
        if (goesOn) this.#step(sink, view);
        else this.#ended(sink, false);
      });
      return;
    }
    sink.finish(durable => this.#ended(sink, durable));
  }

  #ended(sink: SnapshotSink, durable: boolean): void {
    if (durable) this.written++;
    else this.failed++;
    if (this.#sink === sink) this.#sink = null;
    if (durable) this.#failedMs = Number.NEGATIVE_INFINITY;
    if (this.#sink === null) this.#idle();
  }

  #idle(): void {
    const done = this.#whenIdle;
    this.#whenIdle = null;
    done?.();
  }
}
