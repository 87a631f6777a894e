/** Random mixes of ordinary programs make progress on real nodes. See mixes/README.md. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { IS_BRIEF } from "../effort.js";
import { ROOT } from "../tidy/repository.js";
import { type Build, buildWorkers } from "./mixes/build.js";
import { runMix } from "./mixes/mix.js";
import { DISTURBANCES, describePlan, LANGUAGES, PROGRAMS, planOf, SIZES } from "./mixes/plan.js";

const USUAL_SEEDS = "1-8";
const {
  MIX_SEEDS = IS_BRIEF ? "1-2" : USUAL_SEEDS,
  MIX_BUILD,
  MIX_BASIC,
  MIX_PARALLEL = "2",
} = process.env;
/** Longer than a mix needs to report a stall, even if every probe times out. */
const TIMEOUT_MS = 30 * 60_000;

vi.setConfig({ maxConcurrency: Number(MIX_PARALLEL) });

function seedsOf(text: string): number[] {
  return text.split(",").flatMap(range => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) throw new Error(`MIX_SEEDS is "${text}"; use a list such as 3,10-20`);
    return Array.from({ length }, (_, at) => Number(first) + at);
  });
}

test("the seeds of a full run cover every program, language, size and disturbance", () => {
  const plans = seedsOf(USUAL_SEEDS).map(seed => planOf(seed));
  const tasks = plans.flatMap(plan => plan.tasks);
  const kinds = plans.flatMap(plan => plan.rounds.flat().map(({ kind }) => kind));
  expect(new Set(tasks.map(task => task.program))).toEqual(new Set(Object.keys(PROGRAMS)));
  expect(new Set(tasks.map(task => task.maxBytes))).toEqual(new Set(SIZES));
  expect(new Set(plans.flatMap(plan => plan.clients))).toEqual(new Set(LANGUAGES));
  expect(new Set(kinds)).toEqual(new Set(DISTURBANCES));
  expect(new Set(plans.map(plan => plan.nodes))).toEqual(new Set([1, 3]));
  expect(plans.map(plan => plan.jitterMs)).toContain(50);
  expect(plans.map(plan => plan.roundTripMs)).toContain(40);
});

describe("a random mix of programs", () => {
  let folder: string;
  let build: Build;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "holdfast-mixes-"));
    build = await buildWorkers(resolve(MIX_BUILD ?? ROOT), folder);
  }, TIMEOUT_MS);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  describe.concurrent.each(seedsOf(MIX_SEEDS))("seed %i", { timeout: TIMEOUT_MS }, seed => {
    test("every task finishes its steps", async () => {
      const plan = planOf(seed, Boolean(MIX_BASIC));
      const summary = await runMix(plan, build).catch((error: Error) => {
        const variables = Object.entries({ MIX_BUILD, MIX_BASIC, MIX_SEEDS: String(seed) })
          .flatMap(([name, value]) => (value ? `${name}=${value}` : []))
          .join(" ");
        const replay = `seed ${seed} failed; replay it with: ${variables} npm test -- mixes`;
        // The summary of `npm test` shortens an error's message, so the report is printed here.
        console.error(`${replay}\n${describePlan(plan)}\n${error.message}`);
        throw new Error(`${replay}\n${error.message.split("\n")[0]}`);
      });
      console.log(`seed ${seed}: ${summary}`);
    });
  });
});
