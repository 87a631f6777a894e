/**
 * Stores the cluster's ID, the longest TTL, the effects of a restore, the skipped commands and the
 * postponed work in a snapshot.
 */

import { count, type Field, list, struct, yesOrNo } from "../../kernel/command/field.js";
import { storedText } from "../../kernel/snapshot/fields.js";
import { ITEM } from "../../kernel/snapshot/format.js";
import type { Section } from "../../kernel/snapshot/section.js";
import { MAX_SKIPPED } from "../skipping.js";
import { CLUSTER_ID } from "./cluster-id.js";
import type { PendingJump } from "./jump.js";
import { restoreRecord } from "./recovery.js";

const quietRecord = struct({ untilMs: count, settledTo: storedText });

const jumpRecord: Field<PendingJump> = struct({ keepsSequences: yesOrNo, copiedWallMs: count });

const skippedRecord = struct({
  deadlinesMs: count,
  forgettingMs: count,
  expiryMs: count,
  leases: list(storedText, 1, 1_000_000),
  skipped: list(storedText, 1, MAX_SKIPPED),
  limitsMs: count,
});

export const IDENTITY: Section = {
  parts: ({ clusterId }, out) => [
    out.one(clusterId !== CLUSTER_ID.derived, ITEM.clusterId, into =>
      storedText.write(into, clusterId),
    ),
  ],
  load: (state, read) => ({
    [ITEM.clusterId]: from => {
      state.clusterId = read(storedText, from);
    },
  }),
};

export const QUIET_TIME: Section = {
  parts: ({ quietTime: { untilMs, settledTo } }, out) => [
    out.one(untilMs > 0, ITEM.quietTime, into => quietRecord.write(into, { untilMs, settledTo })),
  ],
  load: ({ quietTime }, read) => ({
    [ITEM.quietTime]: from => Object.assign(quietTime, read(quietRecord, from)),
  }),
};

export const LONGEST_TTL: Section = {
  parts: ({ longestTtlMs }, out) => [
    out.one(longestTtlMs > 0, ITEM.longestTtl, into => count.write(into, longestTtlMs)),
  ],
  load: (state, read) => ({
    [ITEM.longestTtl]: from => {
      state.longestTtlMs = read(count, from);
    },
  }),
};

export const PENDING_JUMP: Section = {
  parts: ({ pendingJump: jump }, out) =>
    jump === null ? [] : [out.one(true, ITEM.pendingJump, into => jumpRecord.write(into, jump))],
  load: (state, read) => ({
    [ITEM.pendingJump]: from => {
      state.pendingJump = read(jumpRecord, from);
    },
  }),
};

export const LAST_RESTORE: Section = {
  parts: ({ restore }, out) =>
    restore === null
      ? []
      : [out.one(true, ITEM.restore, into => restoreRecord.write(into, restore))],
  load: (state, read) => ({
    [ITEM.restore]: from => {
      state.restore = read(restoreRecord, from);
    },
  }),
};

export const SKIPPED: Section = {
  parts: ({ skipped, postponed }, out) => [
    out.one(skipped.length > 0, ITEM.skipped, into =>
      skippedRecord.write(into, { ...postponed, leases: [...postponed.leases], skipped }),
    ),
  ],
  load: (state, read) => ({
    [ITEM.skipped]: from => {
      const { skipped, leases, ...times } = read(skippedRecord, from);
      Object.assign(state, { skipped, postponed: { ...times, leases: new Set(leases) } });
    },
  }),
};
