/**
 * Writes the state as of one moment as canonical bytes, in slices. Creating it takes a few clones
 * in constant time. Each slice takes time proportional to its size, and entries are applied in
 * between.
 */
import { Writer } from "../../base/codec.js";
import type { Bytes } from "../../base/ports.js";
import type { KeptAnswer } from "../dedup/answers.js";
import type { ClientWindow } from "../dedup/window.js";
import type { KeyMap } from "../kv/key-map.js";
import { LIMIT_NAMES } from "../limits.js";
import type { ReplicatedState } from "../replicated-state.js";
import type { SnapshotQueueIterator } from "../snapshot-queue.js";
import { type AccessHead, writeAccess, writeRole, writeToken, writeUser } from "./access.js";
import { ChangeWriter } from "./change.js";
import { writeClearing } from "./clearing.js";
import { writeIdempotentAnswer, writeKeptAnswer, writeWindow } from "./dedup.js";
import { ITEM, STATE_MAGIC, writeRecord } from "./format.js";
import { writeEndedLease, writeLease } from "./lease.js";
import { writeEndedRequest, writeLockSettings } from "./lock.js";
import { writeSkipped } from "./skipped.js";
import { writeClosedSlot, writeJob } from "./slot.js";
import { writeQueueItem, writeSequence, writeTakenKey, writeWorkQueue } from "./work-queue.js";

/** The state as of one moment. Keeps it in memory until dropped. */
export interface StateView {
  readonly appliedIndex: number;
  /**
   * The next part of the canonical bytes, at most `maxBytes` (1 or more) of it; null after the
   * last.
   */
  next(maxBytes: number): Uint8Array | null;
}

/** Writes items until there are `maxBytes`. True when the part is complete. */
type Part = (maxBytes: number) => boolean;
type Write<T> = (into: Writer, value: T) => void;
interface LiveMap<T> {
  clone(): KeyMap<T>;
}

export class SnapshotStream implements StateView {
  readonly appliedIndex: number;
  /** What is not written yet, in order. Each part keeps its data in memory until it is removed. */
  readonly #parts: Part[];
  readonly #item: Writer;
  readonly #out: Writer;
  #items = 0;
  /** Bytes that are encoded but not returned yet. */
  #ready: Uint8Array;
  #handedOut = 0;

  constructor(bytes: Bytes, state: ReplicatedState) {
    this.appliedIndex = state.appliedIndex;
    this.#item = new Writer(bytes, 1024);
    this.#out = new Writer(bytes, 4096);
    this.#ready = bytes.allocate(0);
    this.#writeHead(state);
    this.#parts = [
      ...this.#keysAndLocks(state),
      ...this.#workQueues(state),
      ...this.#access(state),
      this.#skipped(state),
      ...this.#history(state),
      () => {
        this.#item.count(this.#items);
        this.#emit(ITEM.end);
        return true;
      },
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
    const slice = this.#ready.slice(this.#handedOut, end);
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

  // The parts. Items that older formats do not know are absent from a state of such a format.

  #writeHead(state: ReplicatedState): void {
    const { entryFormat, limits } = state;
    const item = this.#item;
    item.string(STATE_MAGIC);
    item.count(entryFormat);
    this.#emit(ITEM.header);
    item.count(state.appliedIndex);
    item.count(state.revision);
    item.count(state.clusterTimeMs);
    item.count(state.wallTimeMs);
    item.count(state.endedRequests.forgottenToken);
    item.count(state.history.oldestRevision);
    if (entryFormat >= 3) item.count(state.compactRevision);
    item.count(LIMIT_NAMES.length);
    for (const name of LIMIT_NAMES) {
      item.string(name);
      item.count(limits[name]);
    }
    this.#emit(ITEM.meta);
  }

  #keysAndLocks({
    entryFormat,
    kv,
    leases,
    lockSettings,
    slots,
    quietTime,
  }: ReplicatedState): Part[] {
    const { untilMs, settledTo } = quietTime;
    return [
      this.#all(kv, ITEM.record, writeRecord),
      this.#all(leases, ITEM.lease, (into, lease) => writeLease(into, lease, entryFormat)),
      this.#all(lockSettings, ITEM.rule, writeLockSettings),
      this.#all(slots.jobs, ITEM.job, writeJob),
      this.#all(slots.closed, ITEM.slot, (into, slot) => writeClosedSlot(into, slot, entryFormat)),
      this.#one(untilMs > 0, ITEM.quietTime, into => {
        into.count(untilMs);
        into.string(settledTo);
      }),
    ];
  }

  #workQueues({ entryFormat, workQueues }: ReplicatedState): Part[] {
    const { counter, records, items, takenKeys, sequences } = workQueues;
    return [
      this.#one(counter > 0, ITEM.counter, into => into.count(counter)),
      this.#all(records, ITEM.workQueue, writeWorkQueue),
      this.#all(items, ITEM.queueItem, (into, item) => writeQueueItem(into, item, entryFormat)),
      this.#all(takenKeys, ITEM.takenKey, writeTakenKey),
      this.#all(sequences, ITEM.sequence, writeSequence),
    ];
  }

  #access({ access }: ReplicatedState): Part[] {
    const { mode, enforcedMs, revision, nextId, revocations } = access;
    const head: AccessHead = { mode, enforcedMs, revision, nextId, revocations: revocations.all() };
    return [
      this.#one(revision > 1, ITEM.access, into => writeAccess(into, head)),
      this.#all(access.roles, ITEM.role, writeRole),
      this.#all(access.users, ITEM.user, writeUser),
      this.#all(access.tokens, ITEM.apiToken, writeToken),
    ];
  }

  #skipped({ skipped, postponed }: ReplicatedState): Part {
    return this.#one(skipped.length > 0, ITEM.skipped, into =>
      writeSkipped(into, skipped, postponed),
    );
  }

  #history({ kv, clearings, endedLeases, endedRequests, history, dedup }: ReplicatedState): Part[] {
    const changes = new ChangeWriter(kv.clone());
    const { windows, idempotent } = dedup.view();
    return [
      this.#queue(clearings.walk(), ITEM.clearing, writeClearing),
      this.#queue(endedLeases.walk(), ITEM.endedLease, writeEndedLease),
      this.#queue(endedRequests.walk(), ITEM.endedEntry, writeEndedRequest),
      this.#queue(history.walk(), ITEM.change, (into, change) => changes.write(into, change)),
      this.#windows(windows),
      this.#all(idempotent, ITEM.idempotent, writeIdempotentAnswer),
    ];
  }

  // How parts are written.

  /** A single item, if there is one. */
  #one(exists: boolean, tag: number, write: (into: Writer) => void): Part {
    return () => {
      if (!exists) return true;
      write(this.#item);
      this.#emit(tag);
      return true;
    };
  }

  /** All values that `live` has now, in order of their keys. */
  #all<T>(live: LiveMap<T>, tag: number, write: Write<T>): Part {
    return this.#scan(live, value => {
      write(this.#item, value);
      this.#emit(tag);
    });
  }

  #scan<T>(live: LiveMap<T>, visit: (value: T, maxBytes: number) => void): Part {
    const map = live.clone();
    let from = "";
    return maxBytes => {
      let isComplete = true;
      map.scan(from, null, (key, value) => {
        if (this.#out.length >= maxBytes) {
          from = key;
          isComplete = false;
          return false;
        }
        visit(value, maxBytes);
        return true;
      });
      return isComplete;
    };
  }

  #queue<T>(values: SnapshotQueueIterator<T>, tag: number, write: Write<T>): Part {
    return maxBytes => {
      while (this.#out.length < maxBytes) {
        const value = values.next();
        if (value === undefined) return true;
        write(this.#item, value);
        this.#emit(tag);
      }
      return false;
    };
  }

  /** Each client's window, followed by its responses. These may need many slices. */
  #windows(live: LiveMap<ClientWindow>): Part {
    let answers: readonly KeptAnswer[] = [];
    let written = 0;
    const writeAnswers: Part = maxBytes => {
      for (; written < answers.length; written++) {
        if (this.#out.length >= maxBytes) return false;
        writeKeptAnswer(this.#item, answers[written] as KeptAnswer);
        this.#emit(ITEM.answer);
      }
      return true;
    };
    const heads = this.#scan(live, (window, maxBytes) => {
      writeWindow(this.#item, window);
      this.#emit(ITEM.window);
      answers = window.answers.inOrder();
      written = 0;
      writeAnswers(maxBytes);
    });
    let isLast = false;
    return maxBytes => {
      if (!writeAnswers(maxBytes)) return false;
      isLast ||= heads(maxBytes);
      return isLast && writeAnswers(maxBytes);
    };
  }

  /** Writes `#item`, prefixed by its length. */
  #emit(tag: number): void {
    this.#out.count(this.#item.length + 1);
    this.#out.u8(tag);
    this.#out.raw(this.#item.view());
    this.#item.reset();
    this.#items++;
  }
}
