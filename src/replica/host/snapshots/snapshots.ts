/**
 * Writes a snapshot when enough log has accumulated since the last snapshot, or when the log
 * asks for a snapshot. Taking a view of the state takes constant time, and the view is
 * streamed slice by slice as the log accepts the data, at the speed that pace.ts requires. Only one
 * snapshot is written at a time. A snapshot whose view is dropped for lack of heap counts as
 * failed, and is retried immediately at the highest pace.
 */
import { logIndex } from "../../../base/ids.js";
import type { Bytes } from "../../../base/ports.js";
import type { ReplicatedLog, SnapshotSink } from "../../../log/port/index.js";
import type { StateMachine, StateView } from "../../../state/index.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import type { HeldCopies, HeldCopy } from "./held-copies.js";
import type { SnapshotPace } from "./pace.js";

/** A log smaller than this replays quickly, so it does not justify a snapshot. */
const MIN_LOG_BYTES = 16 * 1024 * 1024;
/** Loading a state takes about half as long as replaying a log of the same size. */
const LOG_SHARE = 2;
/**
 * The bounds of an urgent slice, in multiples of the usual size. A busy node or a slow disk writes
 * only one slice in about 10 ms, so urgent slices must be large.
 */
const [MIN_URGENT_SLICES, MAX_URGENT_SLICES] = [4, 32];
/** Encoding a slice blocks the node, so a slice that takes longer halves the next slice. */
const MAX_ENCODING_MS = 10;

export interface SnapshotsParts {
  readonly log: ReplicatedLog;
  readonly limits: ReplicaLimits;
  readonly machine: () => StateMachine;
  readonly copies: HeldCopies;
  readonly pace: SnapshotPace;
  readonly bytes: Pick<Bytes, "release">;
  readonly nowMs: () => number;
}

export class Snapshots {
  readonly #log: ReplicatedLog;
  readonly #limits: ReplicaLimits;
  readonly #machine: () => StateMachine;
  readonly #copies: HeldCopies;
  readonly #pace: SnapshotPace;
  readonly #memory: Pick<Bytes, "release">;
  readonly #nowMs: () => number;
  #sink: SnapshotSink | null = null;
  /** The state that `#sink` is being given. */
  #copy: HeldCopy<StateView> | null = null;
  #wanted = false;
  /** True from a snapshot that lacked heap until a snapshot is durable. */
  #lackedHeap = false;
  #urgentSlices = MIN_URGENT_SLICES;
  /** If the last snapshot failed, the time at which it started. Used to delay the next attempt. */
  #failedMs = Number.NEGATIVE_INFINITY;
  /** Called once no snapshot is in progress. */
  #whenIdle: (() => void) | null = null;
  written = 0;
  failed = 0;
  bytes = 0;

  constructor({ log, limits, machine, copies, pace, bytes, nowMs }: SnapshotsParts) {
    this.#log = log;
    this.#limits = limits;
    this.#machine = machine;
    this.#copies = copies;
    this.#pace = pace;
    this.#memory = bytes;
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
      this.#lackedHeap = true;
      this.abort();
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
    const { stateBytes, historyBytes } = machine.counters();
    const headroom = this.#copies.headroom();
    const freeBytes = this.#lackedHeap ? 0 : headroom.freeBytes;
    this.#pace.begin(stateBytes + historyBytes, { ...headroom, freeBytes });
    this.#copy = this.#copies.hold("snapshot", machine.snapshot());
    this.#step(sink);
  }

  /** Abandons the snapshot in progress, because the state was replaced or the node is stopping. */
  abort(): void {
    const sink = this.#sink;
    this.#release();
    this.#failedMs = Number.NEGATIVE_INFINITY;
    sink?.abort();
    this.#idle();
  }

  #step(sink: SnapshotSink): void {
    const view = this.#copy?.view ?? null;
    if (this.#sink !== sink || view === null) return;
    const { owedBytes } = this.#pace;
    const isUrgent = owedBytes > 0;
    const slice = isUrgent
      ? this.#urgentSlice(view, owedBytes)
      : view.next(this.#limits.snapshotSliceBytes);
    if (slice === null) {
      this.#releaseView();
      sink.finish(durable => this.#ended(sink, durable));
      return;
    }
    const { length } = slice;
    this.bytes += length;
    const next = (goesOn: boolean): void => {
      if (!goesOn) {
        this.#ended(sink, false);
        return;
      }
      if (this.#sink === sink) this.#pace.wrote(length);
      this.#memory.release?.(slice);
      this.#step(sink);
    };
    sink.write(slice, next, isUrgent);
  }

  #urgentSlice(view: StateView, owedBytes: number): Uint8Array | null {
    const { snapshotSliceBytes } = this.#limits;
    const owed = Math.max(MIN_URGENT_SLICES, Math.ceil(owedBytes / snapshotSliceBytes));
    const slices = Math.min(owed, this.#urgentSlices);
    const beganMs = this.#nowMs();
    const slice = view.next(slices * snapshotSliceBytes);
    const factor = this.#nowMs() - beganMs > MAX_ENCODING_MS ? 1 / 2 : 2;
    const fitting = Math.max(MIN_URGENT_SLICES, Math.floor(factor * slices));
    this.#urgentSlices = Math.min(fitting, MAX_URGENT_SLICES);
    return slice;
  }

  #ended(sink: SnapshotSink, durable: boolean): void {
    if (durable) this.written++;
    else this.failed++;
    if (this.#sink === sink) this.#release();
    if (durable) this.#failedMs = Number.NEGATIVE_INFINITY;
    if (durable) this.#lackedHeap = false;
    if (this.#sink === null) this.#idle();
  }

  #release(): void {
    this.#sink = null;
    this.#releaseView();
  }

  #releaseView(): void {
    this.#pace.end();
    this.#copy?.release();
    this.#copy = null;
  }

  #idle(): void {
    const done = this.#whenIdle;
    this.#whenIdle = null;
    done?.();
  }
}
