/**
 * Builds the first log entry after a restore. The restored state may lack the old cluster's latest
 * changes. See `src/state/machine/system/restore.ts`.
 */
import { Writer } from "../../base/codec.js";
import {
  BASE_ENTRY_FORMAT,
  type CommandOf,
  EntryBuilder,
  encodeCommand,
} from "../../state/index.js";
import { nodeBytes } from "../ports/index.js";

/**
 * By default, a restored cluster grants no locks for at least this long. This is comfortably longer
 * than most leases, whose default TTL is 15 s for clients and 30 s for workers.
 */
export const QUIET_MS = 60_000;

export interface RestoreEntryOptions {
  /**
   * How long the cluster grants no locks. Null means the longest TTL of any current or former
   * holder of a lock or a queue item, but at least a minute.
   */
  readonly quietMs: number | null;
  readonly keepsSequences?: boolean;
  /**
   * Defaults to true, unless the sequences are kept. Even a copy without sequences needs the hold,
   * because a sequence that was first used after the copy would start at 1 again.
   */
  readonly holdsSequences?: boolean | undefined;
  /** Only for a copy that is known to be exact. */
  readonly keepsLeases?: boolean;
  /** True for `--force-new-cluster` and for a local backup, which are as old as their last entry. */
  readonly isForced?: boolean;
  /** The time at which the state was copied. All members must use the same value. */
  readonly wallMs?: number;
  /**
   * The lowest log format of the restored cluster. A state in a newer format keeps its format, so
   * the default neither ends nor reopens a rollback to the previous release.
   */
  readonly format?: number;
}

export function restoreEntry({
  quietMs,
  keepsSequences = false,
  holdsSequences,
  keepsLeases = false,
  isForced = false,
  wallMs = Date.now(),
  format = BASE_ENTRY_FORMAT,
}: RestoreEntryOptions): Uint8Array {
  const builder = new EntryBuilder(nodeBytes);
  // The entry does not advance the cluster time, which keeps its value from the restored state.
  builder.begin(0, wallMs, format);
  const command: CommandOf<"system.restore"> = {
    kind: "system.restore",
    quietMs: quietMs ?? QUIET_MS,
    keepsSequences,
    coversLeases: quietMs === null,
    holdsSequences: holdsSequences ?? !keepsSequences,
    keepsLeases,
    isForced,
  };
  const origin = { boot: 0, number: 0 };
  builder.add(encodeCommand(new Writer(nodeBytes), command, origin, null));
  return builder.finish();
}
