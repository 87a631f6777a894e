/**
 * An open storage. It coordinates the running log and the snapshots. Other files in this folder do
 * the actual writing and removing.
 */
import { assert } from "../base/assert.js";
import type { DirectoryLock } from "../base/disk.js";
import { type LogIndex, logIndex, type NodeId, type Term, term } from "../base/ids.js";
import type { SnapshotMetadata } from "../raft/message/entry.js";
import type {
  AppendRequest,
  Identity,
  LogCursor,
  SnapshotReader,
  SnapshotSink,
  Storage,
  StorageDone,
  StorageFailure,
} from "./contract.js";
import { type Coroutine, done, run, value } from "./coroutine.js";
import type { DataDirectory } from "./data-directory.js";
import { closed, StorageError } from "./failure.js";
import { writeIdentity } from "./identity-file.js";
import { HEAD_BYTES, isHex64 } from "./layout.js";
import { FileLogCursor } from "./log-cursor.js";
import { writeLogEnd } from "./log-end.js";
import { type SnapshotName, snapshotName } from "./names.js";
import type { RecoveredState } from "./recovery.js";
import { Retention } from "./retention.js";
import { ROOM_MADE, removeFile, withRoom } from "./room.js";
import { AT_ONCE, createSegment } from "./segment-file.js";
import { SelfRepair } from "./self-repair.js";
import { openSnapshotFile } from "./snapshot-reader.js";
import { FileSnapshotSink, type SnapshotWriting } from "./snapshot-sink.js";
import { TermRuns } from "./term-runs.js";
import { Wal, type WalStart } from "./wal.js";

export class DurableStorage implements Storage {
  snapshot: SnapshotMetadata | null = null;
  readonly #directory: DataDirectory;
  readonly #lock: DirectoryLock;
  readonly #sinks = new Set<FileSnapshotSink>();
  #wal: Wal | null = null;
  #retention: Retention | null = null;
  #selfRepair: SelfRepair | null = null;
  #serial = 0;
  #isClosing = false;

  constructor(directory: DataDirectory, lock: DirectoryLock) {
    this.#directory = directory;
    this.#lock = lock;
    directory.onFailure = failure => {
      this.#wal?.end(failure);
      this.#selfRepair?.verifier.wake();
    };
    directory.makeRoom = () => this.#files.makeRoom();
    directory.abortSnapshots = () => this.#abortSnapshots();
  }

  get identity(): Identity | null {
    return this.#wal === null ? null : this.#directory.identity;
  }

  get lastIndex(): LogIndex {
    return this.#wal?.runs.lastIndex ?? logIndex(0);
  }

  get committed(): number {
    return this.#wal?.durableCommitted ?? 0;
  }

  get writtenBytes(): number {
    return this.#wal?.writtenBytes ?? 0;
  }

  get endOffset(): number {
    return this.#wal?.endOffset ?? 0;
  }

  get syncMs(): number {
    return this.#wal?.syncMs ?? 0;
  }

  get batches(): number {
    return this.#wal?.durableBatch ?? 0;
  }

  get pendingBytes(): number {
    return this.#wal?.pendingBytes ?? 0;
  }

  get neededBytes(): number {
    return this.#directory.need.bytes;
  }

  get damagedFiles(): number {
    return this.#selfRepair?.found ?? 0;
  }

  get isDamaged(): boolean {
    return this.#selfRepair?.isDamaged ?? false;
  }

  get isSnapshotDamaged(): boolean {
    return this.#retention?.isNewestDamaged ?? false;
  }

  get lastTerm(): Term {
    return this.#wal?.runs.lastTerm ?? term(0);
  }

  get recentBase(): number {
    const { places, endOffset } = this.#log;
    const { limits, need } = this.#directory;
    const least = endOffset - limits.logPerSnapshot * need.snapshotBytes;
    const first = places.find(({ offset }) => offset >= least);
    let base: number = first?.startIndex ?? Number.POSITIVE_INFINITY;
    // A new snapshot could only begin after the throttled snapshot that is in progress.
    if (this.#sinks.size > 0) base = Math.min(base, this.snapshot?.index ?? 0);
    return Math.max(base, this.#files.readableBase);
  }

  termAt(index: LogIndex): Term | null {
    const { runs } = this.#log;
    return index < runs.knownFrom ? null : runs.termAt(index);
  }

  openCursor(after: LogIndex, reusesMemory = false): LogCursor {
    const selfRepair = this.#selfRepair;
    assert(selfRepair !== null, "an empty directory is initialised before it is read");
    const parts = { directory: this.#directory, wal: this.#log, retention: this.#files };
    return new FileLogCursor({ ...parts, selfRepair }, after, reusesMemory);
  }

  /**
   * Starts the storage from the recovered state.
   * @throws StorageError
   */
  *resume(state: RecoveredState): Coroutine<void> {
    this.snapshot = state.snapshot;
    const wal = this.#begin(state.start, state.snapshots);
    const { snapshot } = state;
    if (state.needsReset && snapshot !== null) {
      const failure = yield* value<StorageFailure | null>(end =>
        wal.reset(snapshot.index, snapshot.term, result => end(null, result)),
      );
      if (failure !== null) throw new StorageError(failure);
    }
    yield* this.#renewReserve(true);
    this.#files.clean();
  }

  /**
   * The next start needs the reserve only if there are files that it can remove. The reserve is
   * therefore renewed at the expense of those files at startup, and again after each snapshot.
   */
  *#renewReserve(makesRoom: boolean): Coroutine<void> {
    const { renewReserve } = this.#lock;
    if (renewReserve === undefined) return;
    const renew = (): Coroutine<void> => done(renewReserve);
    try {
      yield* makesRoom ? withRoom(this.#directory, renew) : renew();
    } catch (error) {
      // The node works without the reserve.
      if (!(error instanceof StorageError)) throw error;
    }
  }

  #begin(start: WalStart, snapshots: readonly SnapshotName[]): Wal {
    const wal = new Wal(this.#directory, start);
    this.#wal = wal;
    this.#retention = new Retention(this.#directory, wal, snapshots);
    this.#selfRepair = new SelfRepair(this.#directory, wal, this.#retention);
    return wal;
  }

  initialize(identity: Identity, onDone: StorageDone): void {
    assert(this.#wal === null, "a directory is initialised once");
    assert(isHex64(identity.clusterId), "a cluster id is 16 lowercase hex digits");
    assert(isHex64(identity.incarnation), "an incarnation is 16 lowercase hex digits");
    const { failure } = this.#directory;
    if (failure !== null) {
      onDone(failure);
      return;
    }
    this.#directory.background(this.#initialize(identity), (failure, start) => {
      if (start !== null) this.#begin(start, []);
      onDone(failure);
    });
  }

  append(request: AppendRequest, onDone: StorageDone): void {
    this.#directory.voters.follow(request.entries);
    this.#log.append(request, onDone);
  }

  recordPeer(peer: NodeId, incarnation: string, onDone: StorageDone): void {
    assert(isHex64(incarnation), "an incarnation is 16 lowercase hex digits");
    this.#log.recordPeer(peer, incarnation, onDone);
  }

  beginSnapshot(metadata: SnapshotMetadata): SnapshotSink {
    assert(metadata.index <= this.lastIndex, "a node's own snapshot ends within its log");
    const { pieceBytes } = this.#directory.limits;
    const writing = { pieceBytes, isHurried: false, isOptional: true };
    return this.#sink(metadata, writing, function* () {});
  }

  installSnapshot(metadata: SnapshotMetadata, sizeBytes = 0): SnapshotSink {
    const { index, term: atTerm } = metadata;
    assert(this.#isNewest(metadata), "an installed snapshot is newer than those that are here");
    const wal = this.#log;
    this.#directory.need.offeredBytes = sizeBytes;
    // The sender has the state too, so the configuration counts before the snapshot is complete.
    this.#directory.voters.set(metadata.configuration);
    const pieceBytes = this.#directory.limits.installPieceBytes;
    return this.#sink(
      metadata,
      { pieceBytes, isHurried: true, isOptional: false },
      function* (): Coroutine<void> {
        if (wal.runs.termAt(index) === atTerm) return;
        const failure = yield* value<StorageFailure | null>(end =>
          wal.reset(index, atTerm, result => end(null, result)),
        );
        if (failure !== null) throw new StorageError(failure);
      },
    );
  }

  openSnapshot(
    onDone: (failure: StorageFailure | null, reader: SnapshotReader | null) => void,
  ): void {
    const { newest } = this.#files;
    assert(newest !== undefined, "a snapshot is opened when there is one");
    if (this.#directory.failure !== null) {
      onDone(this.#directory.failure, null);
      return;
    }
    const release = this.#files.hold(newest);
    run(openSnapshotFile(this.#directory, newest), (failure, reader) => {
      release();
      onDone(failure, reader);
    });
  }

  verify(onDone: () => void): void {
    if (this.#selfRepair === null || !this.#isWorking) onDone();
    else this.#directory.quietly(this.#selfRepair.verify(), () => onDone());
  }

  snapshotFailed(failure: StorageFailure): boolean {
    return this.#isWorking && this.#selfRepair?.snapshotFailed(failure) === true;
  }

  repair(): LogIndex | null {
    return this.#isWorking ? (this.#selfRepair?.repair() ?? null) : null;
  }

  get #isWorking(): boolean {
    return this.#directory.failure === null && !this.#isClosing;
  }

  close(onDone: () => void): void {
    assert(!this.#isClosing, "storage is closed once");
    this.#isClosing = true;
    for (const sink of this.#sinks) sink.abort();
    const directory = this.#directory;
    const wind = (): void => {
      const isWhole = directory.isOpen && directory.failure === null;
      if (directory.failure === null) directory.wind(closed(directory.path));
      directory.whenQuiet(() => {
        run(this.#closeLog(isWhole), () => this.#lock.release(onDone));
      });
    };
    if (this.#wal === null) wind();
    else this.#wal.whenIdle(wind);
  }

  /** `isWhole` is true if everything that was appended is on disk. */
  *#closeLog(isWhole: boolean): Coroutine<void> {
    const wal = this.#wal;
    if (wal === null) return;
    yield* wal.closeFiles();
    if (isWhole && wal.durableBatch > 0) yield* writeLogEnd(this.#directory, wal.durableBatch);
  }

  get #log(): Wal {
    assert(this.#wal !== null, "an empty directory is initialised before it is written");
    return this.#wal;
  }

  get #files(): Retention {
    assert(this.#retention !== null, "an empty directory is initialised before it is written");
    return this.#retention;
  }

  /** The identity file is created last. Until it exists, the directory counts as empty. */
  *#initialize(identity: Identity): Coroutine<WalStart> {
    const directory = this.#directory;
    directory.identity = identity;
    const segment = yield* createSegment(directory, 1, AT_ONCE);
    yield* writeIdentity(directory);
    yield* this.#renewReserve(false);
    return {
      segment,
      position: HEAD_BYTES,
      chain: null,
      places: [],
      runs: new TermRuns(),
      hardState: { term: term(0), votedFor: null },
      committed: logIndex(0),
      peers: new Map(),
    };
  }

  #sink(
    metadata: SnapshotMetadata,
    writing: SnapshotWriting,
    accept: () => Coroutine<void>,
  ): SnapshotSink {
    this.#serial += 1;
    const coveredBytes = this.#directory.need.logBytes;
    const settle = (): void => this.#settle(metadata, sink.taken.sizeBytes, coveredBytes);
    const sink: FileSnapshotSink = new FileSnapshotSink(
      this.#directory,
      metadata,
      this.#serial,
      writing,
      {
        isWanted: () =>
          this.#isNewest(metadata) ||
          (this.isSnapshotDamaged && metadata.index === this.snapshot?.index),
        *accept(): Coroutine<void> {
          yield* accept();
          settle();
        },
        removeDamaged: () => this.#directory.inBackground(false, this.#removeDamaged()),
        ended: over => this.#sinks.delete(over),
      },
    );
    this.#sinks.add(sink);
    return sink;
  }

  /**
   * Another sink may be about to give its file the damaged snapshot's name. A sink that begins
   * later cannot overtake the removal, because both go through the throttle.
   */
  *#removeDamaged(): Coroutine<boolean> {
    const { dispensable } = this.#files;
    if (dispensable === null || this.#sinks.size > 1) return false;
    yield* removeFile(this.#directory, this.#directory.file(dispensable.name));
    this.#directory.options.onNote?.(ROOM_MADE);
    return true;
  }

  *#abortSnapshots(): Coroutine<void> {
    for (const sink of [...this.#sinks]) {
      if (sink.isOptional) yield* done(end => sink.makeRoom(() => end(null)));
    }
  }

  #isNewest(metadata: SnapshotMetadata): boolean {
    return this.snapshot === null || metadata.index > this.snapshot.index;
  }

  /**
   * Records that a snapshot is durable under its final name and that the log continues after it.
   */
  #settle(metadata: SnapshotMetadata, sizeBytes: number, coveredBytes: number): void {
    const { index, term: atTerm } = metadata;
    if (this.#isNewest(metadata)) {
      const { need } = this.#directory;
      this.snapshot = metadata;
      need.snapshotBytes = sizeBytes;
      need.logBytes = Math.max(0, need.logBytes - coveredBytes);
    }
    this.#files.add({ name: snapshotName(index, atTerm), index, term: atTerm });
    this.#directory.quietly(this.#renewReserve(false), () => {});
  }
}
