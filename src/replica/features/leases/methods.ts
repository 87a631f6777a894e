/**
 * Requests to the leader about leases. Each kind of request has its own method and takes a list of
 * leases.
 */
import type { Reader, Writer } from "../../../base/codec.js";
import { isLeaseId } from "../../../base/ids.js";
import type { EndReason, HoldDeadline } from "../../../state/index.js";
import type { Method } from "../../kernel/rpc/method.js";
import { RPC } from "../../kernel/rpc/wire.js";

/** The remaining time of a lease in milliseconds, or the reason why the lease ended. */
export type LeaseOutcome = number | EndReason;

/** A hold on a renewed lease ends no earlier than `inMs` after the keep-alive arrived. */
export type DeadlineNotice = Omit<HoldDeadline, "sinceMs" | "endsMs"> & { readonly inMs: number };

/** A renewed lease on which some holds have a deadline. */
export interface Renewal {
  readonly ttlMs: number;
  readonly deadlines: readonly DeadlineNotice[];
}

export type LeaseReply = LeaseOutcome | Renewal;

export const outcomeOf = (reply: LeaseReply): LeaseOutcome =>
  typeof reply === "object" ? reply.ttlMs : reply;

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
  for (const one of replies) {
    const reply = outcomeOf(one);
    if (typeof reply === "number") {
      to.count(reply + REASONS.length);
    } else {
      to.count(CODES[reply]);
    }
  }
}

function readOutcomes(from: Reader): LeaseReply[] | null {
  if (!from.boolean("replies")) return null;
  const length = from.items("replies", MAX_LEASES);
  const replies: LeaseReply[] = [];
  for (let i = 0; i < length; i++) {
    const value = from.count("reply");
    replies.push(REASONS[value] ?? value - REASONS.length);
  }
  return replies;
}

function readReplies(from: Reader): LeaseReplies {
  const replies = readOutcomes(from);
  from.end("replies");
  return replies;
}

/** The position of each reason is its code. */
const DEADLINE_REASONS = ["overdue", "broken", "denied"] as const;

/** Writes the replies, followed by the position and the deadlines of each `Renewal`. */
function writeRenewals(to: Writer, replies: LeaseReplies): void {
  writeReplies(to, replies);
  replies?.forEach((reply, at) => {
    if (typeof reply !== "object") return;
    to.count(at);
    to.count(reply.deadlines.length);
    for (const { hold, reason, inMs, by, why } of reply.deadlines) {
      to.boolean(typeof hold === "string");
      if (typeof hold === "string") to.string(hold);
      else to.count(hold);
      to.u8(DEADLINE_REASONS.indexOf(reason));
      to.count(inMs);
      to.string(by);
      to.string(why);
    }
  });
}

function readRenewals(from: Reader): LeaseReplies {
  const replies = readOutcomes(from);
  while (replies !== null && from.remaining > 0) {
    const at = from.count("renewal");
    const ttlMs = replies[at];
    if (typeof ttlMs !== "number") throw from.error("renewal", "is not of a renewed lease");
    const length = from.items("deadlines", from.remaining);
    replies[at] = { ttlMs, deadlines: Array.from({ length }, () => readNotice(from)) };
  }
  return replies;
}

function readNotice(from: Reader): DeadlineNotice {
  const hold = from.boolean("hold") ? from.string("key", from.remaining) : from.count("token");
  const reason = DEADLINE_REASONS[from.u8("reason")];
  if (reason === undefined) throw from.error("reason", "is unknown here");
  const inMs = from.count("inMs");
  const by = from.string("by", from.remaining);
  return { hold, reason, inMs, by, why: from.string("why", from.remaining) };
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

/** Renews each lease. Only members of 0.12.0 send this request, as a probe or while they lag. */
export const KEEP_ALIVE: LeaseMethod = { code: RPC.keepAlive, ...CODEC };
/**
 * Adapts the leader's replies to `KEEP_ALIVE`, which cannot report a break. A lease with a pending
 * break must therefore not count as renewed. The member verifies the reported expiry, catches up,
 * and asks again.
 */
export function withoutUnreportedBreaks(replies: LeaseReplies): LeaseReplies {
  const hasBreak = (reply: LeaseReply): boolean =>
    typeof reply === "object" && reply.deadlines.some(({ reason }) => reason !== "overdue");
  return replies?.map(reply => (hasBreak(reply) ? "expired" : reply)) ?? null;
}
/** Renews each lease, and reports the deadlines of its holds. */
export const KEEP_ALIVE_WITH_DEADLINES: LeaseMethod = {
  ...CODEC,
  code: RPC.keepAliveWithDeadlines,
  writeReply: writeRenewals,
  readReply: readRenewals,
};
/**
 * Like `KEEP_ALIVE_WITH_DEADLINES`, for a call whose sender has not checked all permissions. If
 * access control is enabled, the leader renews nothing and replies with an empty list.
 */
export const UNCHECKED_KEEP_ALIVE: LeaseMethod = {
  ...KEEP_ALIVE_WITH_DEADLINES,
  code: RPC.uncheckedKeepAlive,
};
/** Returns the leader's cluster time, or null if the node is not the serving leader. */
export const CLUSTER_TIME: Method<true, number | null> = {
  code: RPC.clusterTime,
  isUrgent: true,
  writeRequest: () => {},
  readRequest: () => true,
  writeReply: (to, clusterMs) => {
    to.boolean(clusterMs !== null);
    if (clusterMs !== null) to.count(clusterMs);
  },
  readReply: from => (from.boolean("serving") ? from.count("clusterMs") : null),
};
/** Returns the remaining time of each lease. */
export const REMAINING: LeaseMethod = { code: RPC.remaining, ...CODEC };
