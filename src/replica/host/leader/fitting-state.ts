/**
 * Computes the largest state that fits in this process's heap.
 *
 * The state counts its own bytes, but the heap used per counted byte varies: 1.0 for ordinary
 * keys, up to 1.5 for small objects (`test/state/heap`), and 2.5 for small items before entry
 * format 8. The limit on the state size therefore starts as an estimate. Once the heap is fairly
 * full, the limit is derived from the amount of heap that remains free after a full garbage
 * collection.
 */
import { STATE_LIMITS } from "../../../state/index.js";

const MIB = 1024 * 1024;
/** The estimated heap usage per counted byte of state, including the indexes. */
const HEAP_PER_BYTE = 1.3;
/**
 * The amount of heap reserved for connections, waits, watches and copies. If a quarter of the heap
 * is less than this amount, only a quarter is reserved.
 */
const MAX_BESIDE_BYTES = 512 * MIB;
/** The heap usage of an idle node. */
const IDLE_BYTES = 24 * MIB;
const MIN_BYTES = 4 * MIB;
/** A state that exceeds the estimate may still grow by a tenth. */
const HEADROOM = 1.1;
/**
 * Once this share of the heap is in use, measurements replace the estimate. The heap is measured
 * after each full garbage collection. V8 runs the next collection before half of the free heap is
 * used, so the next measurement arrives before the heap is full.
 */
const MEASURED_FROM = 0.65;
/** The state may grow until this share of the heap is in use. */
const USABLE = 0.8;
/**
 * When more than this share of the heap is in use, the node makes no full or partial copies of the
 * state.
 */
const CROWDED = 0.9;

/** The heap that is in use after a full garbage collection. */
export interface LiveHeap {
  readonly bytes: number;
  /** The number of full collections so far. If the number is 0, nothing has been measured yet. */
  readonly collections: number;
  /**
   * The share of a page of the heap that objects can use; default 1. A page of 256 KiB holds only
   * two strings of 88 KB, so a heap of such strings is full at two thirds of its limit. This is an
   * estimate, and must not lower the limit on the state.
   */
  readonly pageUse?: number;
}

export const NEVER_MEASURED: LiveHeap = { bytes: 0, collections: 0 };

/**
 * Estimates the largest state that fits in a heap of `heapBytes`, in the same unit as
 * `maxStateBytes`.
 */
export function stateWithin(heapBytes: number): number {
  const beside = Math.min(MAX_BESIDE_BYTES, heapBytes / 4) + IDLE_BYTES;
  const fitting = Math.floor((heapBytes - beside) / HEAP_PER_BYTE);
  return Math.min(STATE_LIMITS.maxStateBytes, Math.max(MIN_BYTES, fitting));
}

/** The heap size needed for a state of the maximum size. */
export const HEAP_FOR_ALL_BYTES = Math.ceil(
  STATE_LIMITS.maxStateBytes * HEAP_PER_BYTE + MAX_BESIDE_BYTES + IDLE_BYTES,
);

export interface StateSize {
  readonly stateBytes: number;
  /** The current limit. */
  readonly maxStateBytes: number;
}

/** Returns the largest state that fits, given the heap usage of the current state. */
export function fittingState(
  heapBytes: number,
  live: LiveHeap,
  { stateBytes, maxStateBytes }: StateSize,
): number {
  const headroom = Math.min(maxStateBytes, Math.ceil(stateBytes * HEADROOM));
  const estimate = Math.max(stateWithin(heapBytes), headroom);
  if (live.bytes < MEASURED_FROM * heapBytes) return estimate;
  const measured = Math.floor((stateBytes * USABLE * heapBytes) / live.bytes);
  return Math.min(estimate, Math.max(measured, MIN_BYTES));
}

export const isCrowded = (heapBytes: number, { bytes }: LiveHeap): boolean =>
  bytes > CROWDED * heapBytes;
