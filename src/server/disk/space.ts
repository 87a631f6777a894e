/** Free space and free inodes on a directory's disk. */
import { statfs } from "node:fs";
import type { FreeSpace } from "../../replica/index.js";

/** A report must not wait for a hung disk, and other members wait only 300 ms for the report. */
const PATIENCE_MS = 100;

export class DiskSpace {
  readonly #directory: string;
  #free: FreeSpace = {};
  /** The callers that wait for the measurement in progress, or null if there is none. */
  #waiting: Set<() => void> | null = null;

  constructor(directory: string) {
    this.#directory = directory;
    this.#ask();
  }

  /** Returns the previous measurement, and starts a new measurement. */
  last(): FreeSpace {
    this.#ask();
    return this.#free;
  }

  /** Reports a new measurement, or the previous measurement if the disk does not respond. */
  readonly measure = (done: (free: FreeSpace) => void): void => {
    const waiting = this.#ask();
    const answer = (): void => {
      clearTimeout(timer);
      waiting.delete(answer);
      done(this.#free);
    };
    const timer = setTimeout(answer, PATIENCE_MS).unref();
    waiting.add(answer);
  };

  #ask(): Set<() => void> {
    if (this.#waiting !== null) return this.#waiting;
    const waiting = new Set<() => void>();
    this.#waiting = waiting;
    statfs(this.#directory, (error, stats) => {
      this.#waiting = null;
      this.#free = error === null ? freeSpaceOf(stats) : {};
      for (const answer of waiting) answer();
    });
    return waiting;
  }
}

type Counts = Readonly<Record<"bavail" | "bsize" | "files" | "ffree", number>>;

/** A file system without a fixed number of inodes reports 0 inodes, or a huge number. */
export function freeSpaceOf({ bavail, bsize, files, ffree }: Counts): FreeSpace {
  const hasInodes = files > 0 && ffree < Number.MAX_SAFE_INTEGER;
  return { freeDiskBytes: bavail * bsize, ...(hasInodes ? { freeInodes: ffree } : {}) };
}
