/**
 * Streams a point-in-time copy of the state as canonical bytes. Creating the stream takes only a
 * few constant-time clones. Each slice takes time proportional to its size, and entries can be
 * applied between slices.
 */

import { Writer } from "../../base/codec.js";
import type { Bytes } from "../../base/ports.js";
import { SINCE } from "../formats.js";
import { LIMIT_NAMES } from "../limits.js";
import type { ReplicatedState } from "../replicated-state.js";
import { ITEM, STATE_MAGIC } from "./format.js";
import { ItemWriter, type Part } from "./section.js";
import { SECTIONS } from "./table.js";

/** A point-in-time view of the state. The viewed state stays in memory while the view exists. */
export interface StateView {
  readonly appliedIndex: number;
  /**
   * Returns the next slice, which has at most `maxBytes` bytes, or null at the end. `maxBytes` must
   * be at least 1.
   */
  next(maxBytes: number): Uint8Array | null;
}

export class SnapshotStream implements StateView {
  readonly appliedIndex: number;
  /**
   * The parts that remain to be written. Each part keeps its data in memory until the part is
   * removed from this list.
   */
  readonly #parts: Part[];
  readonly #out: Writer;
  /** Bytes that are encoded but not returned yet. */
  #ready: Uint8Array;
  #handedOut = 0;

  constructor(bytes: Bytes, state: ReplicatedState) {
    this.appliedIndex = state.appliedIndex;
    this.#out = new Writer(bytes, 4096);
    const out = new ItemWriter(new Writer(bytes, 1024), this.#out);
    this.#ready = bytes.allocate(0);
    writeHead(state, out);
    this.#parts = [
      ...SECTIONS.flatMap(section => section.parts(state, out)),
      out.one(true, ITEM.end, into => into.count(out.items)),
    ];
  }

  next(maxBytes: number): Uint8Array | null {
    if (this.#handedOut === this.#ready.length) {
      this.#fill(maxBytes);
      this.#ready = this.#out.finish();
      this.#handedOut = 0;
    }
    const left = this.#ready.length - this.#handedOut;
    if (left === 0) return null;
    if (this.#handedOut === 0 && left <= maxBytes) {
      this.#handedOut = left;
      return this.#ready;
    }
    const end = this.#handedOut + Math.min(left, maxBytes);
    const slice = this.#ready.subarray(this.#handedOut, end);
    this.#handedOut = end;
    return slice;
  }

  #fill(maxBytes: number): void {
    while (this.#out.length < maxBytes) {
      const isComplete = this.#parts[0]?.(maxBytes);
      if (isComplete === undefined) return;
      if (isComplete) this.#parts.shift();
    }
  }
}

function writeHead(state: ReplicatedState, out: ItemWriter): void {
  const { entryFormat, limits } = state;
  const { item } = out;
  item.string(STATE_MAGIC);
  item.count(entryFormat);
  out.emit(ITEM.header);
  item.count(state.appliedIndex);
  item.count(state.revision);
  item.count(state.clusterTimeMs);
  item.count(state.wallTimeMs);
  item.count(state.endedRequests.forgottenToken);
  item.count(state.history.oldestRevision);
  if (entryFormat >= SINCE.compaction) item.count(state.compactRevision);
  if (entryFormat >= SINCE.reserve) item.count(state.admittedBytes);
  item.count(LIMIT_NAMES.length);
  for (const name of LIMIT_NAMES) {
    item.string(name);
    item.count(limits[name]);
  }
  out.emit(ITEM.meta);
}
