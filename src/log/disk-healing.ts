/**
 * Has storage verify its files regularly, and asks the host for the snapshot that replaces a
 * damaged file. It runs on the ticks that the node takes anyway, so it never wakes an idle node.
 */
import type { LogIndex } from "../base/ids.js";
import type { Clock } from "../base/ports.js";
import type { Storage } from "../storage/contract.js";
import type { LogNote } from "./options.js";
import type { DiskTrouble } from "./port/index.js";

/**
 * Recovery has just verified the files, but a node that is restarted daily must verify them in
 * between too. The first verification therefore starts after this part of the interval.
 */
const FIRST_SHARE = 1 / 4;
/** The steps of a repair slow down, so that a full disk is not filled again and again. */
const FIRST_STEP_MS = 100;
const LAST_STEP_MS = 60_000;

export interface DiskHealingParts {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly note: LogNote;
  readonly everyMs: number;
  readonly appliedIndex: () => LogIndex;
  readonly wantSnapshot: () => void;
}

export class DiskHealing {
  readonly #parts: DiskHealingParts;
  #untilVerifyMs: number;
  #isVerifying = false;
  /** The value of `damagedFiles` when the last verification began. */
  #filesBeforeVerifying = 0;
  #untilStepMs = 0;
  #stepMs = FIRST_STEP_MS;
  /** The value of `damagedFiles` after the last completed repair, and the time of that repair. */
  #repairedFiles = 0;
  #repairedMs = 0;

  constructor(parts: DiskHealingParts) {
    this.#parts = parts;
    this.#untilVerifyMs = parts.everyMs * FIRST_SHARE;
  }

  get trouble(): DiskTrouble {
    const { storage, clock } = this.#parts;
    const { damagedFiles } = storage;
    if (damagedFiles === 0) return {};
    if (damagedFiles > this.#repairedFiles) return { damagedFiles };
    return { damagedFiles, repairedAgoMs: Math.floor(clock.monotonicMs() - this.#repairedMs) };
  }

  elapsed(ms: number): void {
    const { storage } = this.#parts;
    if (storage.damagedFiles > this.#repairedFiles) this.#repair(ms);
    this.#untilVerifyMs -= ms;
    if (this.#untilVerifyMs <= 0 && !this.#isVerifying) this.#verify();
  }

  #verify(): void {
    const { storage, everyMs } = this.#parts;
    this.#untilVerifyMs = everyMs;
    this.#filesBeforeVerifying = storage.damagedFiles;
    this.#isVerifying = true;
    storage.verify(() => {
      this.#isVerifying = false;
    });
  }

  #repair(ms: number): void {
    const { storage, clock, note, appliedIndex, wantSnapshot } = this.#parts;
    if (!storage.isDamaged) {
      if (this.#isVerifying) return;
      // The repair has used the same disk, so it counts only once a verification finds nothing.
      if (storage.damagedFiles > this.#filesBeforeVerifying) {
        if (this.#isStepDue(ms)) this.#verify();
        return;
      }
      this.#repairedFiles = storage.damagedFiles;
      this.#repairedMs = clock.monotonicMs();
      this.#untilStepMs = 0;
      this.#stepMs = FIRST_STEP_MS;
      note("warn", "the damaged files have been replaced; check the disk", {});
      return;
    }
    if (!this.#isStepDue(ms)) return;
    const index = storage.repair();
    // An earlier snapshot would not cover the damaged segment's last entries.
    if (index !== null && appliedIndex() >= index) wantSnapshot();
  }

  #isStepDue(ms: number): boolean {
    this.#untilStepMs -= ms;
    if (this.#untilStepMs > 0) return false;
    this.#untilStepMs = this.#stepMs;
    this.#stepMs = Math.min(LAST_STEP_MS, 2 * this.#stepMs);
    return true;
  }
}
