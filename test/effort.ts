/**
 * Scales the random tests. `npm test` runs a fifth of their cases, CI and `npx vitest` run all of
 * them, and `TEST_EFFORT=100` runs a hundred times as many.
 */
const EFFORT = Number(process.env.TEST_EFFORT ?? 1);
if (!(EFFORT > 0)) throw new Error("TEST_EFFORT must be a positive number, such as 0.2 or 100");

/** The number of cases for a random test that runs `usual` cases in CI. */
export const cases = (usual: number): number => Math.ceil(usual * EFFORT);
