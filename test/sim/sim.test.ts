/**
 * The simulator's smoke test: a seed from source, run twice to compare, and the scripts of
 * former failures. `.ci/run` has many more seeds, including this one: `npm run sim:ci`.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runSeed } from "./run.js";
import { parseScript, type Script } from "./script.js";

const SEEDS = [2];
/** A seed takes a second or two, on a busy machine far longer. */
const TIMEOUT_MS = 120_000;
const FOLDER = new URL("./seeds/", import.meta.url);
const scripts = readdirSync(FOLDER).filter(name => name.endsWith(".json"));

/** Expects the run to pass; returns the digest of its events. */
async function passes({ seed, overrides }: Omit<Script, "shows">): Promise<string> {
  const { violation, digest } = await runSeed(seed, { overrides });
  expect(violation?.details.slice(0, 6_000) ?? null).toBeNull();
  return digest;
}

test.each(SEEDS)(
  "a cluster under the faults of seed %i keeps its guarantees, twice in the same way",
  async seed => {
    const digest = await passes({ seed, overrides: {} });
    expect(await passes({ seed, overrides: {} })).toBe(digest);
  },
  TIMEOUT_MS,
);

test.each(scripts)(
  "the failure that %s once showed does not return",
  async name => {
    await passes(parseScript(readFileSync(new URL(name, FOLDER), "utf8")));
  },
  TIMEOUT_MS,
);
