/** Commands that only nodes can propose. Clients cannot send them. */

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
    { dedupReserve: true, imposesDeadline: false, permission: onlyNodes },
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
      /**
       * The length of the quiet time, during which nothing is granted. Measured in cluster time.
       */
      quietMs: count,
      flags,
      /**
       * If true, sequences continue from their values in the copy, and may issue some numbers a
       * second time.
       */
      keepsSequences: either<boolean>(1, false, true),
      /**
       * If set, `quietMs` is a minimum. The quiet time is extended to cover any earlier quiet time,
       * and the longest TTL of any lease that holds a lock or an item. If not set, the operator's
       * `quietMs` is used as given.
       */
      coversLeases: option(2),
    }),
    { dedupReserve: true, imposesDeadline: false, permission: onlyNodes },
  ),
};

export const SYSTEM_RESULTS = {
  configured: {},
} satisfies ResultTable;

export const APPLY_SYSTEM: Applied<typeof SYSTEM> = {
  "system.configure": applyConfigure,
  "system.restore": applyRestore,
};
