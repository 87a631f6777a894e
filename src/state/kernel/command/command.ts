/**
 * The types that the commands of all features share. In commands, all strings are byte strings,
 * lease ids are lowercase hexadecimal, and revisions and tokens are integers.
 */

import type { ClaimRef } from "../../core/kv/queue-step-codec.js";

export type { Command, CommandKind, CommandOf } from "../../machine/command/table.js";

/** One key, or the half-open range [from, to). If `to` is null, the range is unbounded. */
export type KeySpan =
  | { readonly key: string }
  | { readonly from: string; readonly to: string | null };

/** Identifies a grant by its key, or by lock name and token. */
export type GrantRef = { readonly key: string } | { readonly name: string; readonly token: number };

/** The guard of a write, which is a grant or, since format 3, the claim on an item. */
export type GuardRef = GrantRef | ClaimRef;

/** Informational labels. They have no effect, and are encoded in order of name. */
export type Labels = Readonly<Record<string, string>>;

/**
 * A lease that belongs to one grant or key. The lease is created and removed together with that
 * grant or key.
 */
export interface PrivateLease {
  /**
   * The lease id. The node that receives the request generates the id, so a retry may have a
   * different id. The id is therefore not part of the request's fingerprint.
   */
  readonly id: string;
  readonly ttlMs: number;
}

/**
 * Identifies the proposal, so that the proposing node can deliver the result to the right caller.
 * `boot` is below 2^48 and is generated each time a node starts.
 */
export interface Origin {
  readonly boot: number;
  readonly number: number;
  /** Absent if the caller is unauthenticated. Since format 3. */
  readonly caller?: Caller;
  /** The prefix of the caller's namespace, if the command could reach outside. Since format 13. */
  readonly namespace?: string;
}

/** Identifies a user in a command, by ids that are never reused. */
export interface Caller {
  /** The user's id, or 0 if the caller is unauthenticated. */
  readonly user: number;
  /**
   * The id of the token or password that the caller presented, or 0 if the caller presented
   * neither.
   */
  readonly credential: number;
}

/** A request that is executed at most once per (client, number). See `dedup/`. */
export interface ClientRequest {
  /** 16 hex digits. */
  readonly client: string;
  readonly number: number;
  /**
   * The client's lowest unanswered request number. Responses with lower numbers can be discarded.
   */
  readonly low: number;
  /** The session's lease. The client's responses are kept as long as this lease is live. */
  readonly lease?: string;
}

/** A request that is executed at most once per key. The caller chooses the key. */
export interface IdempotentRequest {
  readonly key: string;
  /** The caller's digest (1 to 64 bytes) of the operation and its canonical parameters. */
  readonly fingerprint: string;
}

export type RequestIdentity = ClientRequest | IdempotentRequest;
