/** Stores the effects of a restore, the skipped commands and the postponed work in a snapshot. */

import type { Reader, Writer } from "../../base/codec.js";
import { MAX_SKIPPED, type Postponed } from "../skipping.js";
import { ITEM, readText } from "../snapshot/format.js";
import type { Section } from "../snapshot/section.js";

function writeSkipped(
  into: Writer,
  skipped: readonly string[],
  { deadlinesMs, forgettingMs, expiryMs, leases, limitsMs }: Postponed,
): void {
  into.count(deadlinesMs);
  into.count(forgettingMs);
  into.count(expiryMs);
  into.count(leases.size);
  for (const lease of leases) into.string(lease);
  into.count(skipped.length);
  for (const id of skipped) into.string(id);
  into.count(limitsMs);
}

function readSkipped(from: Reader): {
  readonly skipped: readonly string[];
  readonly postponed: Postponed;
} {
  const deadlinesMs = from.count("deadlinesMs");
  const forgettingMs = from.count("forgettingMs");
  const expiryMs = from.count("expiryMs");
  const leases = new Set(texts(from, "lease", MAX_LEASES));
  const skipped = texts(from, "skipped command", MAX_SKIPPED);
  const limitsMs = from.count("limitsMs");
  return { skipped, postponed: { deadlinesMs, forgettingMs, expiryMs, leases, limitsMs } };
}

const MAX_LEASES = 1_000_000;

function texts(from: Reader, what: string, limit: number): string[] {
  const size = from.items(what, limit, 1);
  return Array.from({ length: size }, () => readText(from, what));
}

export const QUIET_TIME: Section = {
  parts: ({ quietTime: { untilMs, settledTo } }, out) => [
    out.one(untilMs > 0, ITEM.quietTime, into => {
      into.count(untilMs);
      into.string(settledTo);
    }),
  ],
  load: ({ quietTime }) => ({
    [ITEM.quietTime]: from => {
      quietTime.untilMs = from.count("quietUntilMs");
      quietTime.settledTo = readText(from, "settledTo");
    },
  }),
};

export const PENDING_JUMP: Section = {
  parts: ({ pendingJump: jump }, out) =>
    jump === null
      ? []
      : [
          out.one(true, ITEM.pendingJump, into => {
            into.boolean(jump.keepsSequences);
            into.count(jump.copiedWallMs);
          }),
        ],
  load: state => ({
    [ITEM.pendingJump]: from => {
      const keepsSequences = from.boolean("keepsSequences");
      state.pendingJump = { keepsSequences, copiedWallMs: from.count("copiedWallMs") };
    },
  }),
};

export const SKIPPED: Section = {
  parts: ({ skipped, postponed }, out) => [
    out.one(skipped.length > 0, ITEM.skipped, into => writeSkipped(into, skipped, postponed)),
  ],
  load: state => ({ [ITEM.skipped]: from => Object.assign(state, readSkipped(from)) }),
};
