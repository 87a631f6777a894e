/**
 * Builds the log entry that follows a restored copy of the state, which may lack the old cluster's
 * latest changes. See `src/state/system/restore.ts`.
 */
import { Writer } from "../../base/codec.js";
import { type CommandOf, EntryBuilder, encodeCommand } from "../../state/index.js";
import { nodeBytes } from "../ports/index.js";

/** Comfortably longer than most leases. The defaults are 15 s for clients and 30 s for workers. */
const QUIET_MS = 60_000;

export interface RestoreEntryOptions {
  /** Null means the longest lease that holds a lock or an item, but at least a minute. */
  readonly quietMs: number | null;
  readonly keepsSequences?: boolean;
  /** The time to record in the entry. All members must use the same value. */
  readonly wallMs?: number;
}

export function restoreEntry({
  quietMs,
  keepsSequences = false,
  wallMs = Date.now(),
}: RestoreEntryOptions): Uint8Array {
  const builder = new EntryBuilder(nodeBytes);
  // Cluster time does not advance from its value in the copy.
  builder.begin(0, wallMs);
  const command: CommandOf<"system.restore"> = {
    kind: "system.restore",
    quietMs: quietMs ?? QUIET_MS,
    keepsSequences,
    coversLeases: quietMs === null,
  };
  const origin = { boot: 0, number: 0 };
  builder.add(encodeCommand(new Writer(nodeBytes), command, origin, null));
  return builder.finish();
}
