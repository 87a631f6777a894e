/**
 * Measures how long log writes take to become durable. This latency is the first thing to check in
 * a slow cluster. Log files are recognized by their `createSynced` mode.
 */
import type { Disk, DiskDone, DiskError, DiskFile, DiskResult } from "../../base/disk.js";
import type { Clock } from "../../base/ports.js";

export type ObserveSync = (tookMs: number) => void;

export function timedDisk(disk: Disk, clock: Clock, observe: ObserveSync): Disk {
  return {
    ...disk,
    open(path, mode, done) {
      if (mode !== "createSynced") disk.open(path, mode, done);
      else
        disk.open(path, mode, (error, file) => {
          if (file === null) done(error, null);
          else done(null, new TimedFile(file, clock, observe));
        });
    },
  };
}

class TimedFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #clock: Clock;
  readonly #observe: ObserveSync;

  constructor(file: DiskFile, clock: Clock, observe: ObserveSync) {
    this.#file = file;
    this.#clock = clock;
    this.#observe = observe;
  }

  get path(): string {
    return this.#file.path;
  }

  size(done: DiskResult<number>): void {
    this.#file.size(done);
  }

  read(into: Uint8Array, position: number, done: DiskResult<number>): void {
    this.#file.read(into, position, done);
  }

  write(parts: readonly Uint8Array[], position: number, done: DiskDone): void {
    this.#file.write(parts, position, done);
  }

  sync(done: DiskDone): void {
    this.#file.sync(done);
  }

  writeAndSync(parts: readonly Uint8Array[], position: number, done: DiskDone): void {
    const begunMs = this.#clock.monotonicMs();
    this.#file.writeAndSync(parts, position, error => {
      this.#observe(this.#clock.monotonicMs() - begunMs);
      done(error);
    });
  }

  writeAndSyncNow(parts: readonly Uint8Array[], position: number): DiskError | null {
    const begunMs = this.#clock.monotonicMs();
    const error = this.#file.writeAndSyncNow(parts, position);
    this.#observe(this.#clock.monotonicMs() - begunMs);
    return error;
  }

  close(done: DiskDone): void {
    this.#file.close(done);
  }
}
