/**
 * Scales the random tests. A brief run has a fifth of their cases, other runs have all of
 * them, and `TEST_EFFORT=100` runs a hundred times as many.
 */
const EFFORT = Number(process.env.TEST_EFFORT ?? 1);
if (!(EFFORT > 0)) throw new Error("TEST_EFFORT must be a positive number, such as 0.2 or 100");

/** The number of cases for a random test that runs `usual` cases in a full run. */
export const cases = (usual: number): number => Math.ceil(usual * EFFORT);

/** True in a plain `npm test` and in CI. See scripts/test/brief.js. */
export const IS_BRIEF = process.env.TEST_BRIEF === "1";

/** Returns all variations, or in a brief run the first of every `step`. */
export const variations = <T>(all: readonly T[], step = Number.POSITIVE_INFINITY): readonly T[] =>
  IS_BRIEF ? all.filter((_, at) => at % step === 0) : all;
