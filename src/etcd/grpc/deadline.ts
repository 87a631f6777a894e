/** Parses `grpc-timeout`, the client's time limit. */

const UNITS_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/** The longest delay that a timer supports. A longer deadline is treated as no deadline. */
const LONGEST_MS = 2 ** 31 - 1;

/** Returns milliseconds, null if there is no deadline, or undefined if the value is invalid. */
export function parseTimeout(header: string | undefined): number | null | undefined {
  if (header === undefined) return null;
  const found = /^(\d{1,8})([HMSmun])$/.exec(header);
  const unit = UNITS_MS[found?.[2] ?? ""];
  if (found === null || unit === undefined) return undefined;
  const ms = Math.ceil(Number(found[1]) * unit);
  return ms > LONGEST_MS ? null : ms;
}
