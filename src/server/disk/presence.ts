/**
 * Notices that the data directory has vanished. Writes to the open log file still succeed, so the
 * node would otherwise notice only when it needs a new file, which can take days.
 */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { IDENTITY_NAME } from "../../storage/names.js";
import type { NodeLogger } from "../logger.js";

const CHECK_EVERY_MS = 10_000;

export class DataPresence {
  isMissing = false;
  readonly #directory: string;
  readonly #logger: Pick<NodeLogger, "error">;
  #isChecking = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(directory: string, logger: Pick<NodeLogger, "error">) {
    this.#directory = directory;
    this.#logger = logger;
  }

  /** Call this once the directory holds a member. */
  start(): void {
    this.#timer = setInterval(() => void this.check(), CHECK_EVERY_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async check(): Promise<void> {
    // Checks of a hung disk must not fill the thread pool.
    if (this.#isChecking) return;
    this.#isChecking = true;
    const isMissing = await stat(join(this.#directory, IDENTITY_NAME)).then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => code === "ENOENT" || code === "ENOTDIR",
    );
    this.#isChecking = false;
    if (isMissing && !this.isMissing)
      this.#logger.error(
        { directory: this.#directory },
        "the data directory has vanished; save a backup before this node stops",
      );
    this.isMissing = isMissing;
  }
}
