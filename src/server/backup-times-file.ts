/**
 * Stores the times of the latest backups in the data directory, one per line. Only the diagnosis
 * uses them, so a missing, damaged or unwritable file never stops the node.
 */
import { readFileSync } from "node:fs";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BackupTimesStore } from "../replica/index.js";
import { PART_SUFFIX } from "../storage/names.js";

const FILE = "backup-times";

export class BackupTimesFile implements BackupTimesStore {
  readonly #path: string;
  /** The newest times whose write has not begun. */
  #unwritten: readonly number[] | null = null;
  #writing = Promise.resolve();

  constructor(dataDirectory: string) {
    this.#path = join(dataDirectory, FILE);
  }

  read(): number[] {
    try {
      const lines = readFileSync(this.#path, "latin1").split("\n");
      return lines.filter(line => /^\d{1,15}$/.test(line)).map(Number);
    } catch {
      return [];
    }
  }

  write(timesMs: readonly number[]): void {
    if (this.#unwritten === null) this.#writing = this.#writing.then(() => this.#replace());
    this.#unwritten = timesMs;
  }

  /** Resolves when the writes so far have finished. */
  flushed(): Promise<void> {
    return this.#writing;
  }

  async #replace(): Promise<void> {
    const text = `${this.#unwritten?.join("\n")}\n`;
    this.#unwritten = null;
    const part = `${this.#path}${PART_SUFFIX}`;
    try {
      await writeFile(part, text, { mode: 0o600, flush: true });
      await rename(part, this.#path);
    } catch {
      // The next backup writes all times again, and the log reports a full or failing disk.
    }
  }
}
