/**
 * Programs of every kind run beside a lock holder, in each situation of `cases.ts`, and are
 * compared with release 0.10.0. Its figures were recorded with these files in a checkout of that
 * release, whose `TestNode` was given the options `timing` and `syncMs`.
 */
import { readFileSync } from "node:fs";
import { describe, expect, onTestFinished, test } from "vitest";
import { randomStream } from "../../../src/base/random.js";
import { variations } from "../../effort.js";
import { type Figures, PLACES, runCase, SITUATIONS } from "./cases.js";
import { Sites } from "./sites.js";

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

/** These figures replace the recorded figures of release 0.10.0. */
const REVISED: Readonly<Record<string, Figures>> = {
  // On a saturated link, the queue is as long as the horizon, which allows for distant nodes.
  "10 Mbit/s/leader/small writes": { done: 115, failed: 0, meanMs: 87 },
  "10 Mbit/s/leader/range deletes": { done: 48, failed: 0, meanMs: 111 },
  "10 Mbit/s/leader/lock cycles": { done: 30, failed: 0, meanMs: 170 },
  "10 Mbit/s/follower/small writes": { done: 100, failed: 0, meanMs: 100 },
  "10 Mbit/s/follower/lock cycles": { done: 26, failed: 0, meanMs: 195 },
  // That release completed 208 of these writes, with a still longer queue.
  "a lagging follower/follower/large writes": { done: 185, failed: 0, meanMs: 666 },
  // That release completed only about half of these writes.
  "rising from 2 to 50 ms/leader/large writes": { done: 604, failed: 0, meanMs: 42 },
  "rising from 2 to 50 ms/follower/large writes": { done: 604, failed: 0, meanMs: 80 },
};

const isWorse = (now: Figures, before: Figures): boolean =>
  now.failed > before.failed ||
  now.done < (1 - TOLERANCE) * before.done ||
  now.meanMs > (1 + TOLERANCE) * before.meanMs + TOLERANCE_MS;

describe.each(variations(Object.entries(SITUATIONS), 5))(
  "%s",
  { timeout: 120_000 },
  (name, situation) => {
    test.each(PLACES)("the programs on the %s keep their rate and latency", async place => {
      const figures = await runCase(situation, place);
      const worse = Object.entries(figures).flatMap(([program, now]) => {
        const key = `${name}/${place}/${program}`;
        const before = REVISED[key] ?? RECORDED.get(key)!;
        return isWorse(now, before) ? [{ program, before, now }] : [];
      });
      expect(worse).toEqual([]);
      expect(figures["local prefix reads"]?.meanMs).toBe(0);
      if (situation.isUnsteady) return;
      expect(figures["prefix reads"]?.meanMs).toBeLessThan(
        1.5 * figures["small reads"]!.meanMs + 2,
      );
    });
  },
);

test.each<[string, (sites: Sites) => Sites["syncMs"]]>([
  ["all disks have just become slow", () => () => 30],
  ["every sync takes longer than the allowed round trip", () => () => 80],
  ["only the followers' disks are slow", sites => name => (name === sites.leader.name ? 1 : 80)],
  [
    "one sync in ten is quick",
    (_, random = randomStream(1, "syncs")) =>
      () =>
        random.below(10) === 0 ? 2 : 30,
  ],
])("expensive writes keep up with small writes if %s", { timeout: 120_000 }, async (_, disks) => {
  const prepare = (sites: Sites): void => {
    sites.syncMs = disks(sites);
  };
  const figures = await runCase({ prepare }, "leader");
  const smallMs = figures["small writes"]!.meanMs;
  expect(figures["large writes"]?.meanMs).toBeLessThan(2 * smallMs);
  expect(figures["range deletes"]?.meanMs).toBeLessThan(1.5 * smallMs);
});

test.each(PLACES)(
  "a stream that saturates a slow link delays a small write on the %s by at most 100 ms",
  { timeout: 120_000 },
  async place => {
    const sites = await Sites.start();
    onTestFinished(() => sites.close());
    SITUATIONS["10 Mbit/s"]!.prepare(sites);
    const [stream, small] = [sites.connect(sites[place]), sites.connect(sites[place])];
    const smallWriteMs = async (): Promise<number> => {
      const beganMs = sites.nowMs;
      await sites.until(small.kv.put("small", "v"));
      return sites.nowMs - beganMs;
    };
    const idleMs = await smallWriteMs();
    const value = "x".repeat(20_000);
    const writes = Promise.all(Array.from({ length: 150 }, () => stream.kv.put("large", value)));
    await sites.until(sites.pause(500));
    let mostMs = 0;
    for (let n = 0; n < 15; n++) mostMs = Math.max(mostMs, await smallWriteMs());
    await sites.until(writes);
    expect(mostMs - idleMs).toBeLessThanOrEqual(100);
  },
);

test("large writes on all nodes do not add up to a long queue on a slow link", {
  timeout: 120_000,
}, async () => {
  const sites = await Sites.start();
  onTestFinished(() => sites.close());
  sites.links.roundTripMs = () => 40;
  sites.links.bytesPerMs = () => 1_250;
  const value = "x".repeat(20_000);
  const writes = [sites.leader, sites.follower, sites.third].flatMap(node => {
    const { kv } = sites.connect(node);
    return Array.from({ length: 16 }, async () => {
      for (let n = 0; n < 6; n++) await kv.put("large", value);
    });
  });
  await sites.until(sites.pause(3_000));
  const lock = sites.connect(sites.leader).lock("l");
  const beganMs = sites.nowMs;
  for (let n = 0; n < 5; n++) await sites.until(lock.run(() => {}));
  // Release 0.10.0 takes about 230 ms for a cycle.
  expect((sites.nowMs - beganMs) / 5).toBeLessThan(260);
  await sites.until(Promise.all(writes));
});
