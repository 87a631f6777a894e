/** Commands that nodes propose, never clients. */

import { type Applied, command, onlyNodes } from "../command/declare.js";
import { count, either, flagged, flags, option, struct } from "../command/field.js";
import type { ResultTable } from "../command/result.js";
import { applyConfigure } from "./configure.js";
import { applyRestore } from "./restore.js";

export const SYSTEM = {
  /** Sets replicated limits. Absent ones stay as they are. */
  "system.configure": command(
    32,
    2,
    struct({
      flags,
      maxStateBytes: flagged(1, count),
      historyRevisions: flagged(2, count),
      historyBytes: flagged(4, count),
    }),
    { dedupReserve: true, permission: onlyNodes },
  ),
  /**
   * The state is a copy that may lack the last things the cluster did: see `restore.ts`. Only the
   * restore of a backup and `--force-new-cluster` make it, as the first entry after that copy.
   */
  "system.restore": command(
    33,
    3,
    struct({
      /** For so long nothing is granted, in cluster time. */
      quietMs: count,
      flags,
      /** Sequences continue where the copy has them, and may give out numbers a second time. */
      keepsSequences: either<boolean>(1, false, true),
      /**
       * `quietMs` is the least: it lasts as long as the longest lease that holds something, and as
       * an earlier quiet time. Otherwise it is what an operator has chosen.
       */
      coversLeases: option(2),
    }),
    { dedupReserve: true, permission: onlyNodes },
  ),
};

export const SYSTEM_RESULTS = {
  configured: {},
} satisfies ResultTable;

export const APPLY_SYSTEM: Applied<typeof SYSTEM> = {
  "system.configure": applyConfigure,
  "system.restore": applyRestore,
};
