/**
 * The numbers of a counter. They are fixed-point integers, so that a sum is never rounded. The
 * format is shared with other clients; see `clients/conformance/counters.json`.
 */

/** Enough decimal places for the shortest text of every double. */
const PLACES = 400;
const MAX_LENGTH = 500;
const ONE = 10n ** BigInt(PLACES);
const MAX = BigInt(Number.MAX_SAFE_INTEGER) * ONE;
const DECIMAL =
  /^[ \t\r\n\ufeff]*(?:([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?)?[ \t\r\n]*$/;

/** Returns whether every client can represent the whole part of `decimal` exactly. */
export const isInRange = (decimal: bigint): boolean => -MAX <= decimal && decimal <= MAX;

/** Returns null unless `text` is a decimal number within the range. Blank text counts as 0. */
export function parseDecimal(text: string): bigint | null {
  const match = text.length > MAX_LENGTH ? null : DECIMAL.exec(text);
  if (match === null) return null;
  const [, sign = "", whole = "", fraction = "", exponent = "0"] = match;
  const shift = PLACES - fraction.length + Number(exponent);
  if (shift < 0) return null;
  const decimal = BigInt(`${sign}0${whole}${fraction}`) * 10n ** BigInt(shift);
  return isInRange(decimal) ? decimal : null;
}

export function formatDecimal(decimal: bigint): string {
  if (decimal < 0n) return `-${formatDecimal(-decimal)}`;
  const fraction = `${decimal % ONE}`.padStart(PLACES, "0").replace(/0+$/, "");
  return fraction === "" ? `${decimal / ONE}` : `${decimal / ONE}.${fraction}`;
}
