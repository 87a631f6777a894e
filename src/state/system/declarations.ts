/** Commands that nodes propose, never clients. */

import { type Applied, command, onlyNodes } from "../command/declare.js";
import { count, either, flagged, flags, option, struct } from "../command/field.js";
import type { ResultTable } from "../command/result.js";
import { applyConfigure } from "./configure.js";
import { applyRestore } from "./restore.js";

export const SYSTEM = {
  /** Sets replicated limits. Omitted limits are unchanged. */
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
   * Declares that the state is a copy that may lack the cluster's latest changes (see
   * `restore.ts`). Only restoring a backup and `--force-new-cluster` write this command, as the
   * first entry after the copy.
   */
  "system.restore": command(
    33,
    3,
    struct({
      /** How long nothing is granted, in cluster time. */
      quietMs: count,
      flags,
      /** Sequences continue from the copy's values, and may issue some numbers a second time. */
      keepsSequences: either<boolean>(1, false, true),
      /**
       * Treats `quietMs` as a minimum, and extends the quiet time to cover the longest lease that
       * holds something and any earlier quiet time. Without it, the operator's value is used as
       * given.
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
