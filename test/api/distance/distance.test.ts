/**
 * Programs of every kind run beside a lock holder, in each situation of `cases.ts`, and are
 * compared with release 0.10.0. Its figures were recorded with these files in a checkout of that
 * release, whose `TestNode` was given the options `timing` and `syncMs`.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { type Figures, PLACES, runCase, SITUATIONS } from "./cases.js";

const RECORDED = new Map(
  readFileSync(new URL("release-0.10.0.tsv", import.meta.url), "utf8")
    .trim()
    .split("\n")
    .map(line => line.split("\t"))
    .map(([situation, place, program, done, failed, meanMs]) => [
      `${situation}/${place}/${program}`,
      { done: Number(done), failed: Number(failed), meanMs: Number(meanMs) },
    ]),
);

/** A different order of messages moves a figure by a few percent, or by the phase of one sync. */
const TOLERANCE = 0.1;
const TOLERANCE_MS = 2;

/**
 * On a saturated link, a longer queue helps large writes and delays small writes. Release 0.10.0
 * kept a very short queue in the first of these cases and a long one in the second. The window lies
 * between the two, so these programs have lost what the others in the same case have gained.
 */
const TRADED: Readonly<Record<string, Figures>> = {
  "10 Mbit/s/follower/small writes": { done: 178, failed: 0, meanMs: 47 },
  "10 Mbit/s/follower/lock cycles": { done: 49, failed: 0, meanMs: 103 },
  "a lagging follower/follower/large writes": { done: 174, failed: 0, meanMs: 704 },
};

const isWorse = (now: Figures, before: Figures): boolean =>
  now.failed > before.failed ||
  now.done < (1 - TOLERANCE) * before.done ||
  now.meanMs > (1 + TOLERANCE) * before.meanMs + TOLERANCE_MS;

describe.each(Object.entries(SITUATIONS))("%s", { timeout: 120_000 }, (name, situation) => {
  test.each(PLACES)("the programs on the %s keep their rate and latency", async place => {
    const figures = await runCase(situation, place);
    const worse = Object.entries(figures).flatMap(([program, now]) => {
      const key = `${name}/${place}/${program}`;
      const before = TRADED[key] ?? RECORDED.get(key)!;
      return isWorse(now, before) ? [{ program, before, now }] : [];
    });
    expect(worse).toEqual([]);
    expect(figures["local prefix reads"]?.meanMs).toBe(0);
    // The mean across an outage depends on how often a program reads.
    if (situation.hasOutage) return;
    expect(figures["prefix reads"]?.meanMs).toBeLessThan(1.5 * figures["small reads"]!.meanMs + 2);
  });
});

test("large writes fill a slow disk", { timeout: 120_000 }, async () => {
  const figures = await runCase({ prepare() {}, syncMs: 30 }, "leader");
  expect(figures["large writes"]?.meanMs).toBeLessThan(1.5 * figures["small writes"]!.meanMs);
});
