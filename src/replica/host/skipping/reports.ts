/** The reports about skipped commands that members exchange, and their encoding. */
import type { Reader, Writer } from "../../../base/codec.js";
import { entryOfSkipped, MAX_SKIPPED, withoutSkipSuffix } from "../../../state/index.js";
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";

export interface SkipReport {
  readonly appliedIndex: number;
  /** Commands that the member has skipped, or will skip when it reaches them. */
  readonly skipped: readonly string[];
  /** Commands that have crashed the member and that are listed in its `--skip-command` flags. */
  readonly failed: readonly string[];
  readonly isServingLeader: boolean;
}

/**
 * What a member did with a command. `open` means that the member has not reached the command or no
 * longer remembers what it did.
 */
export type Stance = "skipped" | "applied" | "failed" | "open";

export const entryOf = (id: string): number => entryOfSkipped(id) ?? 0;

/** An id with a suffix supersedes the id without the suffix, which refers to the same command. */
export const covers = (ids: readonly string[], id: string): boolean =>
  ids.some(one => one === id || withoutSkipSuffix(one) === id);

export function stanceOf({ appliedIndex, skipped, failed }: SkipReport, id: string): Stance {
  if (covers(skipped, id)) return "skipped";
  if (entryOf(id) > appliedIndex) return failed.includes(id) ? "failed" : "open";
  const isForgotten = skipped.length >= MAX_SKIPPED && entryOf(id) <= entryOf(skipped[0] ?? "");
  return isForgotten ? "open" : "applied";
}

const MAX_ID_BYTES = 64;

function writeIds(to: Writer, ids: readonly string[]): void {
  const newest = ids.slice(-MAX_SKIPPED);
  to.count(newest.length);
  for (const id of newest) to.string(id);
}

function readIds(from: Reader): readonly string[] {
  const length = from.items("skipped commands", MAX_SKIPPED, 1);
  return Array.from({ length }, () => from.string("skipped command", MAX_ID_BYTES));
}

/** Every member answers this request, even while the member is starting. */
export const SKIP_REPORT: Method<"report", SkipReport> = {
  code: RPC.skipReport,
  // Urgent because the requesting member applies no entries until it has the reply.
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => "report",
  writeReply: (to, report) => {
    to.count(report.appliedIndex);
    writeIds(to, report.skipped);
    writeIds(to, report.failed);
    to.u8(report.isServingLeader ? 1 : 0);
  },
  readReply: from => ({
    appliedIndex: from.count("applied index"),
    skipped: readIds(from),
    failed: readIds(from),
    isServingLeader: from.u8("is serving leader") === 1,
  }),
};
