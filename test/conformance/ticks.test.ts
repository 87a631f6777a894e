/** All clients name a run alike: else each host would run the job. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tickAt } from "../../clients/typescript/core/lock/ticks.js";
import { randomStream } from "../../src/base/random.js";
import { FOLDER } from "./suite.js";

const PROGRAM = `
import json, sys
from holdfast_client._ticks import Ticks
print(json.dumps([Ticks(every, zone).at(now) for now, every, zone in json.load(sys.stdin)]))`;

import { pathOf } from "../../scripts/test/programs.js";

const ZONES = [
  "UTC",
  "Europe/Berlin",
  "America/New_York",
  "Asia/Kolkata",
  "Australia/Lord_Howe",
  "America/Sao_Paulo",
];
const HOUR_MS = 3_600_000;
const EVERY_MS = [1000, 60_000, HOUR_MS, 1.5 * HOUR_MS, 6 * HOUR_MS, 24 * HOUR_MS, 168 * HOUR_MS];

type Vector = Record<"case" | "zone" | "time" | "tick", string> & { everyMs: number };
const VECTORS = JSON.parse(readFileSync(join(FOLDER, "ticks.json"), "utf8")) as Vector[];

test.for(VECTORS)(
  "the published test vector is correct: $case",
  ({ zone, everyMs, time, tick }) => {
    expect(tickAt(Date.parse(time), everyMs, zone)).toBe(Date.parse(tick));
  },
);

test("Python computes the ticks of jobs as TypeScript does", () => {
  const random = randomStream(1, "ticks");
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
  const cases = Array.from({ length: 5000 }, () => {
    const nowMs = 1.5e12 + random.below(1_000_000) * 500_000;
    return [nowMs, pick(EVERY_MS), pick(ZONES)] as const;
  });
  const { stdout } = spawnSync(pathOf("python"), ["-c", PROGRAM], { input: JSON.stringify(cases) });
  const ticks = JSON.parse(stdout.toString()) as number[];
  const different = cases.filter((one, at) => tickAt(...one) !== ticks[at]);
  expect(different).toEqual([]);
});
