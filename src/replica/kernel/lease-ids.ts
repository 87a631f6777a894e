/** Generates lease IDs, and recognizes the IDs that were marked with a namespace. */
import type { Random, Secrets } from "../../base/ports.js";

/**
 * Returns 53 random bits. The size is limited because etcd clients receive the ID as a number, and
 * most JSON parsers lose precision beyond 53 bits.
 */
export const plainLeaseId = (random: Random): string =>
  (random.below(2 ** 21) * 2 ** 32 + random.below(2 ** 32)).toString(16);

const MARK_DIGITS = 5;
const RANDOM_DIGITS = 11;

/** Returns a mark of the namespace and 44 random bits, which is longer than any plain ID. */
export const markedLeaseId = (random: Random, secrets: Secrets, prefix: string): string =>
  markOf(secrets, prefix) +
  random
    .below(16 ** RANDOM_DIGITS)
    .toString(16)
    .padStart(RANDOM_DIGITS, "0");

export const isMarkedWith = (secrets: Secrets, prefix: string, id: string): boolean =>
  id.length === MARK_DIGITS + RANDOM_DIGITS && id.startsWith(markOf(secrets, prefix));

/** The first digit is between 4 and 7, because an ID has at most 63 bits and no leading zero. */
function markOf(secrets: Secrets, prefix: string): string {
  const digest = secrets.digest(prefix);
  const bits = (digest.charCodeAt(0) << 16) | (digest.charCodeAt(1) << 8) | digest.charCodeAt(2);
  return (0x4_0000 | (bits & 0x3_ffff)).toString(16);
}
