/**
 * The times at which backups were completed through any member. The times are not replicated.
 * Each member stores them in its data directory, and merges the times that other members report.
 */
import type { NodeId } from "../../../base/ids.js";
import type { LogMember } from "../../../log/port/index.js";
import { MAX_BACKUP_TIMES, type UsageReport } from "../members/usage-report.js";

const HOUR_MS = 3_600_000;

/** Keeps the times across restarts. */
export interface BackupTimesStore {
  read(): readonly number[];
  /** Writes in the background, and ignores errors. */
  write(timesMs: readonly number[]): void;
}

const NO_STORE: BackupTimesStore = { read: () => [], write: () => {} };

/** Keeps the last time of each hour. The result does not depend on the order of the merges. */
function thinned(timesMs: readonly number[]): number[] {
  const hourOf = (atMs = -1): number => Math.floor(atMs / HOUR_MS);
  return timesMs
    .toSorted((a, b) => a - b)
    .filter((atMs, at, all) => hourOf(atMs) !== hourOf(all[at + 1]))
    .slice(-MAX_BACKUP_TIMES);
}

export class BackupTimes {
  readonly #store: BackupTimesStore;
  #timesMs: readonly number[];
  /** The members that have reported since this node's start. */
  readonly #reported = new Set<NodeId>();

  constructor(store = NO_STORE) {
    this.#store = store;
    this.#timesMs = thinned(store.read());
  }

  /** The wall-clock times, oldest first. */
  get all(): readonly number[] {
    return this.#timesMs;
  }

  /** Leaves out the times from a clock that was ahead, which would hide missing backups. */
  until(wallMs: number): readonly number[] {
    return this.#timesMs.filter(atMs => atMs <= wallMs + HOUR_MS);
  }

  completed(wallMs: number): void {
    this.#add([Math.floor(wallMs)]);
  }

  merge(reports: ReadonlyMap<NodeId, UsageReport>): void {
    for (const id of reports.keys()) this.#reported.add(id);
    this.#add([...reports.values()].flatMap(({ backupTimesMs = [] }) => backupTimesMs));
  }

  /** Returns false if this node has just started, and may be unaware of recent backups. */
  isComplete(members: readonly LogMember[]): boolean {
    const voters = members.filter(({ role }) => role !== "learner");
    return voters.filter(({ id }) => this.#reported.has(id)).length > voters.length / 2;
  }

  #add(timesMs: readonly number[]): void {
    const known = new Set(this.#timesMs);
    const merged = thinned([...known, ...timesMs.filter(atMs => !known.has(atMs))]);
    if (merged.every(atMs => known.has(atMs))) return;
    this.#timesMs = merged;
    this.#store.write(merged);
  }
}
