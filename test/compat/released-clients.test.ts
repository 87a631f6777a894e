/** The previous release's client libraries run random mixes of programs against this build's nodes. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { type Build, buildReleasedWorkers } from "../e2e/mixes/build.js";
import { runMix } from "../e2e/mixes/mix.js";
import { LANGUAGES, PROGRAMS, planOf } from "../e2e/mixes/plan.js";

const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];
const TIMEOUT_MS = 30 * 60_000;

let folder: string;
let build: Build;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "holdfast-released-clients-"));
  build = await buildReleasedWorkers(RELEASES[1]!, folder);
}, TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("the seeds cover every client and program", () => {
  const plans = SEEDS.map(seed => planOf(seed));
  expect(new Set(plans.flatMap(plan => plan.clients))).toEqual(new Set(LANGUAGES));
  const programs = plans.flatMap(plan => plan.tasks.map(task => task.program));
  expect(new Set(programs)).toEqual(new Set(Object.keys(PROGRAMS)));
});

test.each(SEEDS)(
  "every task of seed %i finishes its steps",
  { timeout: TIMEOUT_MS },
  async seed => {
    await expect(runMix(planOf(seed), build)).resolves.toEqual(expect.any(String));
  },
);
