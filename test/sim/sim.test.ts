/** The simulator's smoke test. `npm run sim:ci` runs many more seeds. */
import { expect, test } from "vitest";
import { parseDisaster } from "./disaster/plan.js";
import { runSeed } from "./run.js";
import type { Overrides } from "./script.js";

const SEED = 2;

/** Expects the run to pass, and returns the digest of its events. */
async function passes(overrides: Overrides): Promise<string> {
  const { violation, digest } = await runSeed(SEED, { overrides });
  expect(violation?.details.slice(0, 6_000) ?? null).toBeNull();
  return digest;
}

test("a cluster under random faults keeps its guarantees, twice in the same way", async () => {
  const digest = await passes({});
  expect(await passes({})).toBe(digest);
});

test("a watch reports its client's later writes under random faults", async () => {
  await passes({ workloads: Array(4).fill("own-writes") });
});

test("programs keep running through a takeover and a restore, twice in the same way", async () => {
  const plan = "first=standby,second=restore,outage=short,sequences=hold,tenants=off";
  const disaster = parseDisaster(plan);
  const digest = await passes({ disaster });
  expect(await passes({ disaster })).toBe(digest);
});
