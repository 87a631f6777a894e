/** Commands that concern the whole state. Only `system.recover` comes from clients. */

import { type Applied, command, onlyNodes } from "../../kernel/command/declare.js";
import {
  byteString,
  count,
  either,
  flagged,
  flags,
  option,
  optionSince,
  struct,
} from "../../kernel/command/field.js";
import type { ResultTable } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { applyIdentify } from "./cluster-id.js";
import { applyConfigure } from "./configure.js";
import { applyRecover } from "./recovery.js";
import { applyRestore } from "./restore.js";

export const SYSTEM = {
  /** Sets replicated limits. Omitted limits are unchanged. */
  "system.configure": command(
    32,
    SINCE.configuredLimits,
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
    SINCE.restores,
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
       * and the TTLs of holders (`longestHoldMs`). If not set, the operator's `quietMs` is used as
       * given.
       */
      coversLeases: option(2),
      /** If set, each sequence issues numbers only once it has been set. */
      holdsSequences: optionSince(SINCE.heldSequences, 4),
      /** If set, the copy is known to be exact, so its leases can still be renewed. */
      keepsLeases: optionSince(SINCE.recordedRestores, 8),
      /** If set, the copy is a member's own log, and is as old as the preceding entry. */
      isForced: optionSince(SINCE.recordedRestores, 16),
    }),
    { dedupReserve: true, imposesDeadline: false, permission: onlyNodes },
  ),
  /** Gives a new or restored cluster its ID of 16 hex digits (see `cluster-id.ts`). */
  "system.identify": command(113, SINCE.randomClusterIds, struct({ clusterId: byteString }), {
    dedupReserve: true,
    imposesDeadline: false,
    permission: onlyNodes,
  }),
  /** Sets the remaining quiet time, or begins or ends the hold on sequences. */
  "system.recover": command(
    110,
    SINCE.recover,
    struct({
      flags,
      quietMs: flagged(1, count),
      releasesSequences: option(2),
      holdsSequences: option(4),
    }),
    {
      dedupReserve: true,
      imposesDeadline: false,
      permission: (_command, permissions) => permissions.admin(),
    },
  ),
};

export const SYSTEM_RESULTS = {
  configured: {},
} satisfies ResultTable;

export const APPLY_SYSTEM: Applied<typeof SYSTEM> = {
  "system.configure": applyConfigure,
  "system.restore": applyRestore,
  "system.identify": applyIdentify,
  "system.recover": applyRecover,
};
