/** The simulator's smoke test. `npm run sim:ci` runs many more seeds. */
import { expect, test } from "vitest";
import { runSeed } from "./run.js";

const SEED = 2;

/** Expects the run to pass, and returns the digest of its events. */
async function passes(): Promise<string> {
  const { violation, digest } = await runSeed(SEED, { overrides: {} });
  expect(violation?.details.slice(0, 6_000) ?? null).toBeNull();
  return digest;
}

test("a cluster under random faults keeps its guarantees, twice in the same way", async () => {
  const digest = await passes();
  expect(await passes()).toBe(digest);
});
