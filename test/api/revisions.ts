/**
 * A restore moves revisions and tokens to the time in microseconds, which has 16 digits. The vitest
 * project `restored` runs the API tests again with such revisions. It selects the files that import
 * this module, `whole-node.ts` or `etcd-world.ts`.
 */

export const IS_RESTORED = process.env["TEST_RESTORED"] === "1";

/** Bit 31 is set, so that a signed 32-bit operation gives a wrong result. */
const FIRST_REVISION = IS_RESTORED ? 1_798_530_000_000_000 : 0;

/** Returns the revision or token of a scripted node after this many writes. */
export const rev = (writes: number): number => FIRST_REVISION + writes;
