/**
 * What commands are made of, and those that are encoded by hand; `table.ts` has them all. All
 * strings are byte strings, all leases lowercase hex, all revisions and tokens integers.
 */

import type { ClaimRef } from "../work-queue/step-codec.js";

export type { Command, CommandKind, CommandOf } from "./table.js";

/** One key, or the half-open range from `from` to `to` (null: to the end of the keyspace). */
export type KeySpan =
  | { readonly key: string }
  | { readonly from: string; readonly to: string | null };

/** A grant by its key, or by name and token. */
export type GrantRef = { readonly key: string } | { readonly name: string; readonly token: number };

/** What a write is bound to: a grant or, since format 3, the claim on an item. */
export type GuardRef = GrantRef | ClaimRef;

/** Shown to people, without any effect. Decoding sorts them by name and removes duplicates. */
export type Labels = Readonly<Record<string, string>>;

/** A lease that belongs to one grant or key: created with it, and ended with it. */
export interface PrivateLease {
  /** Drawn by the origin node; not part of the request's fingerprint. */
  readonly id: string;
  readonly ttlMs: number;
}

/**
 * Identifies the proposer, which matches the result to its caller. `boot` is below 2^48 and drawn
 * at each start of a node.
 */
export interface Origin {
  readonly boot: number;
  readonly number: number;
  /** On whose behalf; absent: nobody's who is known. Since format 3. */
  readonly caller?: Caller;
}

/** A user as commands name it: by numbers that are never used again. */
export interface Caller {
  /** 0: nobody that is known. */
  readonly user: number;
  /** The token or password that it has shown; 0: a certificate, or none. */
  readonly credential: number;
}

/** Executed at most once per (client, number). See `dedup/`. */
export interface ClientRequest {
  /** 16 hex digits. */
  readonly client: string;
  readonly number: number;
  /** The lowest number without a response yet. Responses below it can be forgotten. */
  readonly low: number;
  /** The session's lease. The client's responses are kept while it lives. */
  readonly lease?: string;
}

/** Executed at most once per key, which the caller chose. */
export interface IdempotentRequest {
  readonly key: string;
  /** Over the operation and its canonical parameters, computed by the caller: 1 … 64 bytes. */
  readonly fingerprint: string;
}

export type RequestIdentity = ClientRequest | IdempotentRequest;
