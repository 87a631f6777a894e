/**
 * Records in the data directory how far this member has applied the log. A command may crash the
 * member during a later replay, for example after an upgrade. The record then shows whether the
 * command was applied before. If it was, acknowledged writes may depend on the command, so the
 * command must not be skipped.
 *
 * The record only needs to be a lower bound. It is therefore written in the background and never
 * synced.
 */
import { constants, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

const FILE = "applied-index";
const INTERVAL_MS = 1_000;
/**
 * The index has a fixed width, so that the file can be overwritten in place and a reader never sees
 * an empty file.
 */
const DIGITS = 16;

/** Returns 0 if there is no readable record. */
export function readAppliedIndex(dataDirectory: string): number {
  try {
    const index = Number(readFileSync(join(dataDirectory, FILE), "latin1"));
    return Number.isSafeInteger(index) ? index : 0;
  } catch {
    return 0;
  }
}

export class AppliedIndexRecord {
  readonly #path: string;
  #recorded: number;
  #appliedIndex: () => number = () => 0;
  #writing: Promise<void> | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(dataDirectory: string) {
    this.#path = join(dataDirectory, FILE);
    this.#recorded = readAppliedIndex(dataDirectory);
  }

  /** Keeps the record up to date. Call this only while the data directory is locked. */
  start(appliedIndex: () => number): void {
    this.#appliedIndex = appliedIndex;
    this.#update();
    this.#timer = setInterval(() => this.#update(), INTERVAL_MS).unref();
  }

  /** Writes the record one last time. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    const index = this.#appliedIndex();
    await this.#writing;
    if (index > this.#recorded) await this.#write(index);
  }

  #update(): void {
    const index = this.#appliedIndex();
    if (index > this.#recorded) this.#writing ??= this.#write(index);
  }

  async #write(index: number): Promise<void> {
    const flag = constants.O_WRONLY | constants.O_CREAT;
    const text = `${String(index).padStart(DIGITS, "0")}\n`;
    try {
      await writeFile(this.#path, text, { flag, mode: 0o600 });
      this.#recorded = index;
    } catch {
      // Ignore the error. The old value is still a valid lower bound, and the replicated log
      // reports a full or failing disk.
    }
    this.#writing = null;
  }
}
