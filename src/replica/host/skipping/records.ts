/** What a member must remember about skipping across restarts. */

/**
 * - `failed`: the command crashed this member the last time that the member tried to apply it.
 * - `skipped`: this member skips the command, and must do so in every replay of the log.
 * - `disputed`: this member has exited because it disagreed with the cluster about the command.
 */
export type RecordKind = "failed" | "skipped" | "disputed";

/** Stores one list of command ids for each kind of record. */
export interface SkipRecords {
  /**
   * This member had applied the log at least up to this index before the current process started.
   */
  readonly appliedBefore: number;
  read(kind: RecordKind): readonly string[];
  /** Writes a list durably before returning. Throws if the list cannot be written. */
  write(kind: RecordKind, ids: readonly string[]): void;
}

/** Keeps the records in memory, for replicas without a data directory. */
export function recordsInMemory(): SkipRecords {
  const lists = new Map<RecordKind, readonly string[]>();
  return {
    appliedBefore: 0,
    read: kind => lists.get(kind) ?? [],
    write: (kind, ids) => void lists.set(kind, ids),
  };
}
