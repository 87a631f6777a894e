/**
 * Builds a machine from the canonical bytes, given in pieces of any size. Indexes (queues, keys of
 * leases, byte counts) are built along the way, and the queues at the end.
 */
import { DecodeError, Reader } from "../../base/codec.js";
import type { Bytes } from "../../base/ports.js";
import { FIRST_ENTRY_FORMAT } from "../command/number.js";
import type { ClientWindow } from "../dedup/window.js";
import { clearLater } from "../kv/clearing.js";
import { type KvRecord, recordBytes } from "../kv/record.js";
import { indexRequest, leaseBytes } from "../kv/write.js";
import { STATE_LIMITS, type StateLimits } from "../limits.js";
import { settingsBytes } from "../lock/settings.js";
import { StateMachine } from "../machine.js";
import type { StateStop } from "../output.js";
import { ReplicatedState } from "../replicated-state.js";
import { readAccessItem } from "./access.js";
import { ChangeReader } from "./change.js";
import { readClearing } from "./clearing.js";
import { readIdempotentAnswer, readKeptAnswer, readWindow } from "./dedup.js";
import { ITEM, readRecord, STATE_FORMAT, STATE_MAGIC, text } from "./format.js";
import { readEndedLease, readLease } from "./lease.js";
import { readEndedRequest, readLockSettings } from "./lock.js";
import { readSkipped } from "./skipped.js";
import { readClosedSlot, readJob } from "./slot.js";
import { readQueueItem, readSequence, readTakenKey, readWorkQueue } from "./work-queue.js";

const MAX_FRAME_BYTES = 8;

export class SnapshotLoader {
  readonly #bytes: Bytes;
  readonly #state: ReplicatedState;
  readonly #reader: Reader;
  #rest: Uint8Array;
  #items = 0;
  #ended = false;
  #format = STATE_FORMAT;
  #stop: StateStop | null = null;
  readonly #requests: KvRecord[] = [];
  readonly #changes: ChangeReader;
  #window: ClientWindow | null = null;

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
    this.#state = new ReplicatedState(bytes, STATE_LIMITS);
    this.#changes = new ChangeReader(this.#state.kv);
    this.#rest = bytes.allocate(0);
    this.#reader = new Reader(bytes, this.#rest);
  }

  /**
   * Returns a stop if the format is newer than this program.
   *
   * @throws DecodeError if the bytes are invalid, as does `finish`
   */
  add(slice: Uint8Array): StateStop | null {
    if (this.#stop !== null) return this.#stop;
    const all = this.#rest.length === 0 ? slice : this.#joined(slice);
    let at = 0;
    for (;;) {
      const end = this.#readFrame(all, at);
      if (end < 0 || this.#stop !== null) break;
      at = end;
    }
    this.#rest = all.slice(at);
    return this.#stop;
  }

  finish(): StateMachine {
    if (!this.#ended || this.#rest.length > 0) {
      throw new DecodeError("snapshot", this.#items, "cut short");
    }
    this.#indexRequests();
    this.#state.workQueues.index();
    return new StateMachine(this.#bytes, this.#state.limits, this.#state);
  }

  #joined(slice: Uint8Array): Uint8Array {
    const all = this.#bytes.allocate(this.#rest.length + slice.length);
    all.set(this.#rest);
    all.set(slice, this.#rest.length);
    return all;
  }

  /** Reads the item at `at`. Returns its end, or -1 if it is not complete yet. */
  #readFrame(all: Uint8Array, at: number): number {
    const reader = this.#reader;
    const headEnd = lengthEnd(all, at);
    if (headEnd < 0) return -1;
    reader.reset(all, at, headEnd);
    const length = reader.count("item", 0x4000_0000);
    if (all.length - headEnd < length) return -1;
    reader.reset(all, headEnd, headEnd + length);
    if (this.#ended) throw reader.error("snapshot", "goes on after its end");
    this.#readItem(reader);
    if (this.#stop === null) reader.end("item");
    this.#items++;
    return headEnd + length;
  }

  #readItem(from: Reader): void {
    const tag = from.u8("item");
    const isFirst = this.#items === 0;
    if (isFirst !== (tag === ITEM.header)) throw from.error("snapshot", "has no header");
    if (tag !== ITEM.answer) this.#closeWindow();
    switch (tag) {
      case ITEM.header:
        this.#readHeader(from);
        return;
      case ITEM.meta:
        this.#readMeta(from);
        return;
      case ITEM.record:
        this.#readRecord(from);
        return;
      case ITEM.lease:
        this.#readLease(from);
        return;
      case ITEM.endedLease:
        this.#state.endedLeases.push(readEndedLease(from));
        return;
      case ITEM.endedEntry:
        this.#readEndedRequest(from);
        return;
      case ITEM.change:
        this.#state.history.push(this.#changes.read(from));
        return;
      case ITEM.window:
        this.#window = readWindow(from, this.#state.dedup);
        return;
      case ITEM.answer:
        this.#readAnswer(from);
        return;
      case ITEM.idempotent:
        this.#state.dedup.addKey(readIdempotentAnswer(from), this.#state.limits);
        return;
      case ITEM.rule:
        this.#readLockSettings(from);
        return;
      case ITEM.job:
        this.#state.slots.setJob(readJob(from));
        return;
      case ITEM.slot:
        this.#state.slots.add(readClosedSlot(from, this.#format));
        return;
      case ITEM.counter:
        this.#state.workQueues.counter = from.count("counter");
        return;
      case ITEM.quietTime:
        this.#state.quietTime.untilMs = from.count("quietUntilMs");
        this.#state.quietTime.settledTo = text(from, "settledTo");
        return;
      case ITEM.workQueue:
        this.#state.workQueues.add(readWorkQueue(from));
        return;
      case ITEM.queueItem:
        this.#readQueueItem(from);
        return;
      case ITEM.takenKey:
        this.#readTakenKey(from);
        return;
      case ITEM.sequence:
        this.#state.workQueues.setSequence(readSequence(from));
        return;
      case ITEM.end:
        if (from.count("items") !== this.#items) throw from.error("snapshot", "lacks items");
        this.#ended = true;
        return;
      default:
        this.#readOther(from, tag);
    }
  }

  #readOther(from: Reader, tag: number): void {
    if (tag === ITEM.skipped) Object.assign(this.#state, readSkipped(from));
    else if (tag === ITEM.clearing) clearLater(this.#state, readClearing(from));
    else if (!readAccessItem(from, tag, this.#state.access))
      throw from.error("item", `is of unknown kind ${tag}`);
  }

  #readHeader(from: Reader): void {
    if (from.string("magic", 16) !== STATE_MAGIC) throw from.error("magic", "is not a state's");
    const format = from.count("format");
    this.#format = format;
    if (format < FIRST_ENTRY_FORMAT) throw from.error("format", `${format} was never released`);
    this.#state.entryFormat = format;
    if (format <= STATE_FORMAT) return;
    const message = `the snapshot has format ${format}; this program reads up to ${STATE_FORMAT}: start a newer version of it`;
    this.#stop = { code: "STATE_FORMAT_TOO_NEW", message };
  }

  #readMeta(from: Reader): void {
    const state = this.#state;
    state.appliedIndex = from.count("appliedIndex");
    state.revision = from.count("revision");
    state.clusterTimeMs = from.count("clusterTimeMs");
    state.wallTimeMs = from.count("wallTimeMs");
    state.endedRequests.forgottenToken = from.count("forgottenToken");
    state.history.startAt(from.count("oldestRevision"));
    if (this.#format >= 3) state.compactRevision = from.count("compactRevision");
    const limits: Record<string, number> = { ...STATE_LIMITS };
    const size = from.items("limits", 1_000, 2);
    for (let i = 0; i < size; i++) {
      const name = text(from, "limit");
      if (!Object.hasOwn(STATE_LIMITS, name))
        throw from.error("limit", "is unknown to this format");
      limits[name] = from.count("limit");
    }
    state.limits = limits as StateLimits;
  }

  #readRecord(from: Reader): void {
    const state = this.#state;
    const record = readRecord(from);
    state.kv.set(record.key, record);
    state.bytes += recordBytes(record);
    if (record.lease !== "") state.leaseKeys.add(record.lease, record.key);
    if (record.request !== null) this.#requests.push(record);
  }

  #readLease(from: Reader): void {
    const lease = readLease(from, this.#format);
    this.#state.leases.set(lease.id, lease);
    this.#state.bytes += leaseBytes(lease);
  }

  #readEndedRequest(from: Reader): void {
    const ended = readEndedRequest(from);
    this.#state.endedRequests.push(ended);
    this.#state.queues.remember(ended, this.#state.limits.recentPerLine);
  }

  #readLockSettings(from: Reader): void {
    const settings = readLockSettings(from);
    this.#state.lockSettings.set(settings.name, settings);
    this.#state.bytes += settingsBytes(settings);
  }

  #readQueueItem(from: Reader): void {
    const { workQueues, leases } = this.#state;
    const item = readQueueItem(from, this.#format);
    if (!workQueues.has(item)) throw from.error("item", "is of no queue");
    if (item.token > 0 && !leases.has(item.lease)) throw from.error("item", "has no live lease");
    workQueues.put(workQueues.ofItem(item), null, item);
  }

  #readTakenKey(from: Reader): void {
    const taken = readTakenKey(from);
    if (!this.#state.workQueues.has(taken)) throw from.error("dedupe key", "is of no queue");
    this.#state.workQueues.takeKey(taken);
  }

  #readAnswer(from: Reader): void {
    if (this.#window === null) throw from.error("answer", "belongs to no client");
    const answer = readKeptAnswer(from);
    if (this.#window.answers.get(answer.number) !== undefined)
      throw from.error("answer", "comes twice");
    this.#window.keep(answer);
  }

  #closeWindow(): void {
    if (this.#window === null) return;
    this.#state.dedup.addWindow(this.#window, this.#state.limits);
    this.#window = null;
  }

  #indexRequests(): void {
    const state = this.#state;
    for (const record of this.#requests) {
      const { request, lease } = record;
      // A request without a lease is in its lock delay.
      const stays = lease === "" && request?.granted === true && request.extra.deadlineMs > 0;
      if (request === null || !(stays || state.leases.has(lease))) {
        throw new DecodeError("entry", this.#items, "has no live lease");
      }
      indexRequest(state, record, request);
    }
  }
}

/** Where the length at `at` ends; -1 if it is not complete yet. */
function lengthEnd(all: Uint8Array, at: number): number {
  for (let i = at; i < all.length && i < at + MAX_FRAME_BYTES; i++) {
    if ((all[i] as number) < 0x80) return i + 1;
  }
  return all.length - at >= MAX_FRAME_BYTES ? at + MAX_FRAME_BYTES : -1;
}
