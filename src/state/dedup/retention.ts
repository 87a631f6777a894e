/**
 * How much of a response is kept. The tables have a quarter of `maxStateBytes`. Past that they
 * keep less, but always that a request was seen: otherwise it could be done twice. A repeated
 * request whose response was not kept gets `REQUEST_EXPIRED`: its outcome is unknown.
 */
import { type CommandResult, requestKeyOf } from "../command/result.js";
import type { StateLimits } from "../limits.js";

/** The tables may use this fraction (1/4) of the state's bytes. */
const SHARE = 4;
/** One client's window counts as too large when it holds this many responses of maximum size. */
const MAX_LARGE_ANSWERS_PER_WINDOW = 16;
/** The largest response stored under memory pressure: enough for the results of most writes. */
const SMALL_ANSWER_BYTES = 1_024;
/** Under memory pressure a window has this fraction (1/16) of its capacity, and at least a few. */
const PRESSED_WINDOW = 16;
const MIN_WINDOW = 8;

/**
 * This share of the space for new rows is reserved for requests about locks, elections, runs and
 * leases.
 */
const RESERVED_FOR_LOCKS = 1 / 10;

/** Decides whether a request that was never seen gets a row in its table. */
export interface NewRow {
  /** The log entry's format. */
  readonly format: number;
  readonly mayUseReserve: boolean;
}

/**
 * Whether a table takes no further row. `rows`: how many it has; `limit`: how many it may always
 * have. Beyond that many, rows are bounded by the tables' share of the state's bytes: a service
 * that sends 1,000 keyed writes a second has 600,000 rows after ten minutes, which are some 200
 * MB. Requests of others about locks are still taken when such a service has used up what writes
 * may.
 */
export function isFull(
  { format, mayUseReserve }: NewRow,
  rows: { readonly size: number; readonly limit: number },
  tableBytes: number,
  limits: StateLimits,
): boolean {
  if (rows.size < rows.limit * (mayUseReserve || format < 3 ? 1 : 1 - RESERVED_FOR_LOCKS))
    return false;
  if (format < 3) return true;
  const part = mayUseReserve ? 1 : 1 - RESERVED_FOR_LOCKS;
  return tableBytes * SHARE >= limits.maxStateBytes * part;
}

/** The tables exceed their share: windows may keep less. */
function pressed(tableBytes: number, limits: StateLimits): boolean {
  return tableBytes * SHARE >= limits.maxStateBytes;
}

/** How many responses a window may hold. */
export function windowCapacity(tableBytes: number, limits: StateLimits): number {
  const { requestWindowPerClient } = limits;
  if (!pressed(tableBytes, limits)) return requestWindowPerClient;
  const few = Math.max(Math.floor(requestWindowPerClient / PRESSED_WINDOW), MIN_WINDOW);
  return Math.min(few, requestWindowPerClient);
}

/**
 * The largest response that is stored; `windowBytes`: of its client's window, 0 if it has none. The
 * result of an acquire is always stored: without it a repeated acquire could not find the request
 * that it made. It is small, and there is only one for each lock request that the state had space
 * for. The same holds for a claim of items.
 */
export function maxKeptBytes(
  result: CommandResult,
  tableBytes: number,
  windowBytes: number,
  limits: StateLimits,
): number {
  if (result.kind === "claimed" || requestKeyOf(result) !== "") return Number.POSITIVE_INFINITY;
  if (tableBytes * SHARE >= 2 * limits.maxStateBytes) return 0;
  const full = windowBytes >= MAX_LARGE_ANSWERS_PER_WINDOW * limits.maxKeptAnswerBytes;
  if (!full && !pressed(tableBytes, limits)) return limits.maxKeptAnswerBytes;
  return Math.min(SMALL_ANSWER_BYTES, limits.maxKeptAnswerBytes);
}
