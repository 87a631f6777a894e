/**
 * Decides how much of each response is stored. The deduplication tables may use a quarter of
 * `maxStateBytes`. Above that size, the tables store fewer responses. The tables still record that
 * each request was seen, because the request could otherwise be executed twice. If a response was
 * not stored, a retry fails with `REQUEST_EXPIRED`, which means that the outcome of the request is
 * unknown.
 */
import { type CommandResult, requestKeyOf } from "../command/result.js";
import type { StateLimits } from "../limits.js";

/** The tables may use this fraction (1/4) of the state's bytes. */
const SHARE = 4;
/** One client's window counts as too large when it holds this many responses of maximum size. */
const MAX_LARGE_ANSWERS_PER_WINDOW = 16;
/**
 * The size of the largest response that is stored under memory pressure. The responses to most
 * writes fit within this size.
 */
const SMALL_ANSWER_BYTES = 1_024;
/**
 * Under memory pressure, a window's capacity is reduced to this fraction (1/16), but the window can
 * always hold a few responses.
 */
const PRESSED_WINDOW = 16;
const MIN_WINDOW = 8;

/**
 * The fraction of the space for new rows that only commands with `dedupReserve` may use. Examples
 * are the commands for locks, elections, runs and leases.
 */
const RESERVED_FOR_LOCKS = 1 / 10;

/** The properties that decide whether a new request gets a row in its table. */
export interface NewRow {
  /** The log entry's format. */
  readonly format: number;
  readonly mayUseReserve: boolean;
}

/**
 * Whether a table must reject a new row. A table may hold `rows.limit` rows regardless of their
 * size. It may hold more rows as long as the tables stay within their share of the state's bytes.
 *
 * For example, a service that sends 1,000 writes with idempotency keys per second has 600,000 rows
 * after ten minutes, which take about 200 MB. Such a service could fill the tables and block the
 * lock requests of other clients. Part of the space is therefore reserved for commands with
 * `dedupReserve`.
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

/**
 * Whether the deduplication tables exceed their share of the state's bytes, in which case windows
 * must store less.
 */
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
 * Returns the size of the largest response that may be stored. `windowBytes` is the size of the
 * client's window, or 0 if the client has no window.
 *
 * The result of an acquire is always stored, because a retry needs the result to find the lock
 * request that the first attempt created. Such results are small, and their number is bounded by
 * the number of lock requests that fit in the state. The result of a claim of queue items is always
 * stored for the same reasons.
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
