/**
 * An in-memory implementation of the Disk port that can simulate the faults of a real disk. It can
 * lose or tear unsynced data, and lose the entries of a directory that was not synced. It can also
 * fail operations, fill up, respond slowly and corrupt data. Randomness and time are injected. The
 * storage tests and the simulator use this disk.
 *
 * A `MemoryDisk` outlives its node, and the node mounts it again on each start. `crash` simulates a
 * power failure. `kill` terminates only the process, so the page cache survives.
 */
import type { Disk, DiskError, DiskErrorCode } from "../base/disk.js";
import type { Random } from "../base/ports.js";
import type { MemoryInode } from "./memory-inode.js";
import { diskError, Mount } from "./memory-mount.js";

export type DiskOperationKind =
  | "makeDirectory"
  | "lock"
  | "list"
  | "syncDirectory"
  | "open"
  | "create"
  | "rename"
  | "remove"
  | "size"
  | "read"
  | "write"
  | "sync"
  | "writeAndSync"
  | "close";

export interface DiskOperation {
  readonly kind: DiskOperationKind;
  readonly path: string;
  /** The size of a write or read. */
  readonly bytes: number;
}

export interface MemoryDiskOptions {
  readonly random: Random;
  /**
   * Schedules the completion of an operation, and thus determines the disk's speed and the order of
   * completions. The function must call `complete` in a later event-loop iteration, never
   * synchronously.
   */
  readonly schedule: (operation: DiskOperation, complete: () => void) => void;
}

/** A change to a directory entry, which becomes durable when the directory is synced. */
export interface NameChange {
  readonly removes: string | null;
  readonly sets: string | null;
  readonly inode: MemoryInode | null;
}

/**
 * The callbacks for the possible outcomes of an operation. At most one of the callbacks is called.
 */
export interface Outcomes {
  readonly perform: () => void;
  readonly failed: (error: DiskError) => void;
  /**
   * Applies the partial effect of an operation that is interrupted by a crash or a kill. By
   * default, an interrupted operation has no effect.
   */
  readonly interrupted?: () => void;
}

const parentOf = (path: string): string => path.slice(0, Math.max(1, path.lastIndexOf("/")));
const directoryOf = ({ removes, sets }: NameChange): string => parentOf(sets ?? removes ?? "/");

export class MemoryDisk {
  /**
   * Called for each operation that would otherwise succeed. Return an error code to make the
   * operation fail.
   */
  fault: (operation: DiskOperation) => DiskErrorCode | null = () => null;
  /** Called before a synchronous write. The callback may call `crash` or `kill`. */
  beforeNow: (operation: DiskOperation) => void = () => {};
  /** The limit on the total size of all files. */
  capacityBytes = Number.MAX_SAFE_INTEGER;
  readonly random: Random;
  readonly #schedule: MemoryDiskOptions["schedule"];
  #seen = new Map<string, MemoryInode>();
  #durable = new Map<string, MemoryInode>();
  #changes: NameChange[] = [];
  #directories = new Set<string>(["/"]);
  readonly #locked = new Set<string>();
  /** The `interrupted` callbacks of the operations in progress. */
  readonly #interrupts = new Set<() => void>();
  #process = 0;

  constructor(options: MemoryDiskOptions) {
    this.random = options.random;
    this.#schedule = options.schedule;
  }

  /**
   * Returns a view of the disk for one process. The view works until the next `crash` or `kill`.
   */
  mount(): Disk {
    return new Mount(this, this.#process);
  }

  /** Simulates a power failure. */
  crash(): void {
    this.#endProcess();
    for (const change of this.#changes) {
      if (this.random.below(2) === 0) apply(this.#durable, change);
    }
    this.#changes = [];
    this.#seen = new Map(this.#durable);
    for (const inode of new Set(this.#seen.values())) inode.crash(this.random);
  }

  /**
   * Terminates the process. The next process sees all earlier writes, even those that are not
   * durable.
   */
  kill(): void {
    this.#endProcess();
  }

  paths(): string[] {
    return [...this.#seen.keys()].sort();
  }

  /** Returns a copy of the file as programs see it, or null if it does not exist. */
  bytes(path: string): Uint8Array | null {
    return this.#seen.get(path)?.bytes() ?? null;
  }

  /**
   * Corrupts a file by calling `change` on the cached bytes and then on the durable bytes. Returns
   * a function that corrupts the same file again, even if the file has been renamed.
   */
  rot(
    path: string,
    change: (bytes: Uint8Array) => void,
  ): (change: (bytes: Uint8Array) => void) => void {
    const inode = this.#inode(path);
    inode.rot(change);
    return again => inode.rot(again);
  }

  /** Truncates a file both in the cache and on disk. */
  cut(path: string, sizeBytes: number): void {
    this.#inode(path).cut(sizeBytes);
  }

  /** Removes a file durably. */
  lose(path: string): void {
    this.#seen.delete(path);
    this.#durable.delete(path);
  }

  /** Returns an unmounted copy of this disk. No operation may be in progress. */
  copy(options: MemoryDiskOptions): MemoryDisk {
    const twin = new MemoryDisk(options);
    const inodes = new Map<MemoryInode, MemoryInode>();
    const twinOf = (inode: MemoryInode): MemoryInode => {
      const known = inodes.get(inode) ?? inode.copy();
      inodes.set(inode, known);
      return known;
    };
    for (const [path, inode] of this.#seen) twin.#seen.set(path, twinOf(inode));
    for (const [path, inode] of this.#durable) twin.#durable.set(path, twinOf(inode));
    twin.#changes = this.#changes.map(change => ({
      ...change,
      inode: change.inode === null ? null : twinOf(change.inode),
    }));
    twin.#directories = new Set(this.#directories);
    return twin;
  }

  // The following methods are for memory-mount.ts only.

  /** Schedules an asynchronous operation. */
  begin(process: number, operation: DiskOperation, outcomes: Outcomes): void {
    if (process !== this.#process) return;
    const interrupt = (): void => outcomes.interrupted?.();
    this.#interrupts.add(interrupt);
    this.#schedule(operation, () => {
      if (process !== this.#process) return;
      this.#interrupts.delete(interrupt);
      const code = this.fault(operation);
      if (code === null) outcomes.perform();
      else outcomes.failed(diskError(code, operation.path, `injected into ${operation.kind}`));
    });
  }

  /**
   * Called before a synchronous operation. Returns false if the process is terminated during the
   * operation.
   */
  outlasts(process: number, operation: DiskOperation, interrupt: () => void): boolean {
    if (process !== this.#process) return false;
    this.#interrupts.add(interrupt);
    this.beforeNow(operation);
    this.#interrupts.delete(interrupt);
    return process === this.#process;
  }

  isRunning(process: number): boolean {
    return process === this.#process;
  }

  inode(path: string): MemoryInode | null {
    return this.#seen.get(path) ?? null;
  }

  change(change: NameChange): void {
    apply(this.#seen, change);
    this.#changes.push(change);
  }

  syncNames(directory: string, changes: readonly NameChange[]): void {
    const settled = new Set(changes.filter(change => directoryOf(change) === directory));
    for (const change of this.#changes) if (settled.has(change)) apply(this.#durable, change);
    this.#changes = this.#changes.filter(change => !settled.has(change));
  }

  unsyncedNames(): readonly NameChange[] {
    return [...this.#changes];
  }

  /** Whether there is space for the inode to grow to `end`. */
  hasRoom(inode: MemoryInode, end: number): boolean {
    if (end <= inode.sizeBytes || this.capacityBytes === Number.MAX_SAFE_INTEGER) return true;
    return this.usedBytes + end - inode.sizeBytes <= this.capacityBytes;
  }

  /** The total size of all files that have a directory entry. */
  get usedBytes(): number {
    let used = 0;
    for (const each of new Set(this.#seen.values())) used += each.sizeBytes;
    return used;
  }

  addDirectory(path: string): void {
    for (let each = path; !this.#directories.has(each); each = parentOf(each)) {
      this.#directories.add(each);
    }
  }

  list(directory: string): string[] | null {
    if (!this.#directories.has(directory)) return null;
    const paths = this.paths().filter(path => parentOf(path) === directory);
    return paths.map(path => path.slice(directory.length + 1));
  }

  tryLock(directory: string): boolean {
    if (this.#locked.has(directory)) return false;
    this.#locked.add(directory);
    return true;
  }

  unlock(directory: string): void {
    this.#locked.delete(directory);
  }

  #inode(path: string): MemoryInode {
    const inode = this.#seen.get(path);
    if (inode === undefined) throw new Error(`no file ${path} in the memory disk`);
    return inode;
  }

  #endProcess(): void {
    this.#process += 1;
    this.#locked.clear();
    for (const interrupt of this.#interrupts) interrupt();
    this.#interrupts.clear();
  }
}

function apply(names: Map<string, MemoryInode>, change: NameChange): void {
  if (change.removes !== null) names.delete(change.removes);
  if (change.sets !== null && change.inode !== null) names.set(change.sets, change.inode);
}
