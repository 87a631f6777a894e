/** Classifies reads by their parameters. The APIs and the replica must agree on these rules. */
import type { TxnBranches } from "./txn.js";

/** A page with at most this many items is a quick read. */
export const SHORT_PAGE = 100;

interface Listing {
  readonly limit?: unknown;
  readonly owner?: unknown;
  readonly group?: unknown;
  readonly tenant?: unknown;
  readonly orderBy?: unknown;
  readonly state?: unknown;
  readonly includeEmpty?: unknown;
}

/** The selections of queue items that have no index. */
export const isSearchedState = (state: unknown): boolean =>
  state === "ready" || state === "blocked" || state === "waiting" || state === "claimed";

export const isLongPage = ({ limit }: Listing): boolean =>
  typeof limit !== "number" || limit > SHORT_PAGE;

/**
 * Whether a call of the cost class `listing` is expensive, because it examines all entries or its
 * response can be large.
 */
export const isLongListing = (params: Listing): boolean =>
  params.owner !== undefined ||
  params.group !== undefined ||
  params.tenant !== undefined ||
  params.orderBy === "wait" ||
  params.includeEmpty === true ||
  isSearchedState(params.state) ||
  isLongPage(params);

/** Whether no branch of the transaction writes. */
export const readsOnly = ({ success = [], failure = [] }: TxnBranches): boolean =>
  [...success, ...failure].every(step => "range" in step || ("txn" in step && readsOnly(step.txn)));
