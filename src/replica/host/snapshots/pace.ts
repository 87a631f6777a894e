/**
 * Keeps the log from outrunning this node's snapshot. Until the snapshot is finished, the log
 * cannot be shortened, and every overwritten value stays in the heap. There is one rule:
 *
 *     the growth of the log during a snapshot stays within a budget,
 *     which is released in proportion to the snapshot's progress
 *
 * The disk's budget is the snapshot's size plus a lead, and the lead is available from the start.
 * The heap's budget is its *room*, which is half of the heap that it may use up, and counts only
 * applied entries that may still be in the heap. With a state of 128 MiB, a lead of 128 MiB and a
 * room of 32 MiB, for example, the log may grow by 16 MiB at once, and by 1 MiB for every 8 MiB of
 * the snapshot.
 *
 * If the log is ahead, the node takes these steps, each only if the previous step was not enough:
 *
 * 1. The snapshot is written at full speed.
 * 2. A leader delays large writes before it proposes them.
 * 3. The node pauses applying. It still stores and acknowledges entries, so a follower does not
 *    slow the cluster.
 */
import type { ReplicaLimits } from "../../kernel/limits.js";
import type { Headroom } from "./held-copies.js";

/** A small state may be on a small volume, so its lead is its size plus this share of the limit. */
const MIN_LEAD_SHARE = 1 / 16;
/** The room if the heap is full, as a share of the heap. Writes never stop completely. */
const MIN_ROOM_SHARE = 1 / 64;
/**
 * The log may exceed its budget by this share of the room or the lead before each further step is
 * taken.
 */
const STEP_SHARE = 1 / 8;
/** The longest delay of a write, which is far below the time limit of a command. */
const MAX_DELAY_MS = 250;
/**
 * Nothing waits for a snapshot that has made no progress for this long, because the other members
 * can commit while this node's disk is stalled. If the heap then fills, the snapshot is aborted.
 */
const STALLED_MS = 500;

export interface PacePorts {
  readonly limits: Pick<
    ReplicaLimits,
    "heapBytes" | "snapshotLeadBytes" | "maxSnapshotRoomBytes" | "largeWriteBytes"
  >;
  /** See `LogStatus.storedBytes`. */
  readonly storedBytes: () => number;
  readonly nowMs: () => number;
  /** Called when delayed writes and paused entries may be able to continue. */
  readonly wake: () => void;
}

interface Progress {
  readonly grownBytes: () => number;
  readonly storedAtStart: number;
  readonly leadBytes: number;
  readonly diskBytes: number;
  readonly roomBytes: number;
  /** How much the log on disk had grown at the snapshot's last write. */
  storedBytes: number;
  writtenBytes: number;
  writtenAtMs: number;
  mayPause: boolean;
}

const diskExcessBytes = ({ storedBytes, leadBytes, writtenBytes }: Progress): number =>
  storedBytes - leadBytes - writtenBytes;

export class SnapshotPace {
  readonly #ports: PacePorts;
  #progress: Progress | null = null;
  #holdsBack = false;

  constructor(ports: PacePorts) {
    this.#ports = ports;
  }

  /** `sizeBytes` is an estimate of the snapshot's size. */
  begin(sizeBytes: number, { freeBytes, grownBytes }: Headroom): void {
    const { limits, storedBytes, nowMs } = this.#ports;
    const { heapBytes, snapshotLeadBytes, maxSnapshotRoomBytes } = limits;
    const leadBytes = Math.min(snapshotLeadBytes, MIN_LEAD_SHARE * snapshotLeadBytes + sizeBytes);
    const room = Math.max(freeBytes / 2, MIN_ROOM_SHARE * heapBytes);
    this.#progress = {
      grownBytes,
      storedAtStart: storedBytes(),
      leadBytes,
      diskBytes: leadBytes + sizeBytes,
      roomBytes: Math.min(room, maxSnapshotRoomBytes),
      storedBytes: 0,
      writtenBytes: 0,
      writtenAtMs: nowMs(),
      mayPause: true,
    };
  }

  wrote(bytes: number): void {
    const progress = this.#progress;
    if (progress === null) return;
    progress.storedBytes = this.#ports.storedBytes() - progress.storedAtStart;
    progress.writtenBytes += bytes;
    progress.writtenAtMs = this.#ports.nowMs();
    this.#wake();
  }

  end(): void {
    this.#progress = null;
    this.#wake();
  }

  /** The bytes that the snapshot must write to catch up with the log, or 0. */
  get owedBytes(): number {
    const progress = this.#progress;
    if (progress === null) return 0;
    const forHeap = progress.diskBytes * this.#heapExcess(progress);
    return Math.max(0, diskExcessBytes(progress), forHeap);
  }

  /** Whether the leader must not propose a command of this size yet. */
  delays(commandBytes: number, waitedMs: number): boolean {
    const progress = this.#progress;
    const { largeWriteBytes, snapshotLeadBytes } = this.#ports.limits;
    if (progress === null || commandBytes <= largeWriteBytes || waitedMs >= MAX_DELAY_MS)
      return false;
    const lacksDisk = diskExcessBytes(progress) > STEP_SHARE * snapshotLeadBytes;
    return (lacksDisk || this.#heapExcess(progress) > STEP_SHARE) && this.#hold(progress);
  }

  /**
   * Whether the next entry must wait. That protects only the heap, because the entry is on disk.
   */
  get pausesApplying(): boolean {
    const progress = this.#progress;
    if (progress?.mayPause !== true) return false;
    return this.#heapExcess(progress) > 2 * STEP_SHARE && this.#hold(progress);
  }

  /**
   * Ends the pauses for the rest of this snapshot. A new leader renews no lease until it has
   * applied its backlog, and the whole cluster would then wait for the snapshot to make up for that
   * backlog.
   */
  stopPausing(): void {
    if (this.#progress !== null) this.#progress.mayPause = false;
  }

  /** Returns the share of the room that has been used but not released yet. */
  #heapExcess({ grownBytes, roomBytes, leadBytes, writtenBytes, diskBytes }: Progress): number {
    return grownBytes() / roomBytes - (leadBytes + writtenBytes) / diskBytes;
  }

  /** Returns false if waiting is useless, because the snapshot is stalled. */
  #hold({ writtenAtMs }: Progress): boolean {
    this.#holdsBack = true;
    return this.#ports.nowMs() - writtenAtMs < STALLED_MS;
  }

  #wake(): void {
    if (!this.#holdsBack) return;
    this.#holdsBack = false;
    this.#ports.wake();
  }
}
