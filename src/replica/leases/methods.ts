/**
 * Requests to the leader about leases. Each kind of request has its own method and takes a list of
 * leases.
 */
import type { Reader, Writer } from "../../base/codec.js";
import { isLeaseId } from "../../base/ids.js";
import type { EndReason } from "../../state/index.js";
import type { Method } from "../rpc/method.js";
import { RPC } from "../rpc/wire.js";

/** The remaining time of a lease in milliseconds, or the reason why the lease ended. */
export type LeaseReply = number | EndReason;

/**
 * Every end reason must have a code. Encoding a reason without a code would crash the node that
 * replies.
 */
const CODES: Readonly<Record<EndReason, number>> = {
  released: 0,
  cancelled: 1,
  expired: 2,
  revoked: 3,
  deleted: 4,
  broken: 5,
  forgotten: 6,
  overdue: 7,
  moved: 8,
};
const REASONS = (Object.keys(CODES) as EndReason[]).sort((a, b) => CODES[a] - CODES[b]);

const MAX_LEASES = 1_000_000;

/** One reply per lease, in order, or null if this node is not the serving leader. */
export type LeaseReplies = readonly LeaseReply[] | null;

function writeReplies(to: Writer, replies: LeaseReplies): void {
  to.boolean(replies !== null);
  if (replies === null) return;
  to.count(replies.length);
  for (const reply of replies) {
    if (typeof reply === "number") {
      to.count(reply + REASONS.length);
    } else {
      to.count(CODES[reply]);
    }
  }
}

function readReplies(from: Reader): LeaseReplies {
  if (!from.boolean("replies")) return null;
  const length = from.items("replies", MAX_LEASES);
  const replies: LeaseReply[] = [];
  for (let i = 0; i < length; i++) {
    const value = from.count("reply");
    replies.push(REASONS[value] ?? value - REASONS.length);
  }
  from.end("replies");
  return replies;
}

function writeLeases(to: Writer, leases: readonly string[]): void {
  to.count(leases.length);
  for (const lease of leases) to.string(lease);
}

function readLeases(from: Reader): string[] {
  const length = from.items("leases", MAX_LEASES);
  const leases: string[] = [];
  for (let i = 0; i < length; i++) {
    const lease = from.string("lease", 16);
    if (!isLeaseId(lease)) throw from.error("lease", "is not a lease id");
    leases.push(lease);
  }
  from.end("leases");
  return leases;
}

export type LeaseMethod = Method<readonly string[], LeaseReplies>;

const CODEC = {
  isUrgent: true,
  writeRequest: writeLeases,
  readRequest: readLeases,
  writeReply: writeReplies,
  readReply: readReplies,
} as const;

/** Renews each lease. */
export const KEEP_ALIVE: LeaseMethod = { code: RPC.keepAlive, ...CODEC };
/** Returns the remaining time of each lease. */
export const REMAINING: LeaseMethod = { code: RPC.remaining, ...CODEC };
