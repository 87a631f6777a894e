/**
 * Tracks the copy-on-write views of the state that are read over many event-loop iterations:
 * snapshots, backups, keyspace hashes and fingerprints. A view costs nothing when it is taken, but
 * it keeps the old version of everything that changes afterwards. The views are therefore reachable
 * only through this table, which drops them before they exhaust the heap, even if their readers
 * have stalled.
 */
import type { Failure } from "../../coordinator/index.js";
import { isCrowded, type LiveHeap } from "../leader/fitting-state.js";

/**
 * In a crowded heap, a copy is dropped once this share of the free heap has been used up since the
 * copy was taken. V8 runs a full collection before half of the free heap is used, so the first
 * measurement after steady growth exceeds this share. Dropping the copy of a quiet node would free
 * nothing, and such a node could never be backed up.
 */
const NOTABLE_GROWTH = 1 / 4;
/** The most heap that a counted byte of state uses; see `host/leader/fitting-state.ts`. */
const MAX_HEAP_PER_BYTE = 2.5;

export type CopyPurpose = "snapshot" | "backup" | "keyspace hash" | "state fingerprint";

export interface HeldCopy<View> {
  /** Null once the copy is aborted or released. Do not keep the view between two slices. */
  readonly view: View | null;
  /** Must be called when the reader has finished or given up. Further calls do nothing. */
  release(): void;
}

export interface CopyPorts {
  readonly heapBytes: number;
  readonly liveHeap: () => LiveHeap;
  readonly usedHeapBytes: () => number;
  readonly stateBytes: () => number;
  readonly warn: (message: string) => void;
}

interface Holding {
  readonly purpose: CopyPurpose;
  readonly stateBytes: number;
  /** The lowest heap usage since the copy was taken. */
  baseBytes: number;
  /** The number of the last collection that `baseBytes` reflects. */
  collections: number;
}

export const copyAborted = (purpose: CopyPurpose): Failure => ({
  code: "OVERLOADED",
  message:
    `the ${purpose} was aborted because the node's heap is nearly full and grew while the state ` +
    "was being copied; retry when there are fewer writes, or raise --max-old-space-size in " +
    "the node's NODE_OPTIONS",
});

export class HeldCopies {
  readonly #ports: CopyPorts;
  readonly #held = new Map<HeldCopy<unknown>, Holding>();
  aborted = 0;

  constructor(ports: CopyPorts) {
    this.#ports = ports;
  }

  /** The size of the largest state that a copy keeps in memory, or 0 if there is no copy. */
  get retainedBytes(): number {
    let bytes = 0;
    for (const { stateBytes } of this.#held.values()) bytes = Math.max(bytes, stateBytes);
    return bytes;
  }

  /**
   * Returns the part of `liveBytes` that may be needed for other things than the copies. The rest
   * is freed on demand, so it must not lower the limit on the state and make writes fail.
   */
  withoutCopies(liveBytes: number): number {
    let bytes = liveBytes;
    for (const { baseBytes, stateBytes } of this.#held.values()) {
      const addedBytes = Math.max(0, this.#ports.stateBytes() - stateBytes);
      bytes = Math.min(bytes, baseBytes + MAX_HEAP_PER_BYTE * addedBytes);
    }
    return bytes;
  }

  /** `view` must have been taken from the current state. */
  hold<View>(purpose: CopyPurpose, view: View): HeldCopy<View> {
    const { liveHeap, stateBytes, usedHeapBytes } = this.#ports;
    const copy: { view: View | null; release(): void } = {
      view,
      release: (): void => {
        copy.view = null;
        this.#held.delete(copy);
      },
    };
    // The last measurement may be old, and the growth since then is not due to this copy.
    const baseBytes = usedHeapBytes();
    const { collections } = liveHeap();
    this.#held.set(copy, { purpose, stateBytes: stateBytes(), baseBytes, collections });
    return copy;
  }

  tick(): void {
    if (this.#held.size === 0) return;
    const { heapBytes, liveHeap, warn } = this.#ports;
    const live = liveHeap();
    for (const [copy, holding] of this.#held) {
      if (holding.collections === live.collections) continue;
      holding.collections = live.collections;
      holding.baseBytes = Math.min(holding.baseBytes, live.bytes);
      const grownBytes = live.bytes - holding.baseBytes;
      const isNotable = grownBytes > NOTABLE_GROWTH * (heapBytes - holding.baseBytes);
      if (!isNotable || !isCrowded(heapBytes, live)) continue;
      copy.release();
      this.aborted++;
      warn(copyAborted(holding.purpose).message);
    }
  }
}
