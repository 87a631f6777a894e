/**
 * The short run, part of `npm test`: replays every file of the corpus, then tries new inputs for a
 * second or two, from a fixed seed, so that each run is the same. The long run is `npm run fuzz`.
 */
import { afterAll, describe, expect, test } from "vitest";
import { cases } from "../effort.js";
import { readCorpus, writeCorpusFile } from "./corpus.js";
import { messageOf, replay, search } from "./runner.js";
import type { FuzzTarget } from "./target.js";
import { TARGETS } from "./targets/index.js";
import { textOf } from "./text.js";

const SEED = 20_261;
const SIZE = 2;
/** A failure is shrunk before it is reported. */
const TIMEOUT_MS = 120_000;
const REWRITES = process.env.REWRITE === "1";

/** Writes the samples, and the present outcome of each input of the corpus. */
async function rewrite(target: FuzzTarget): Promise<void> {
  for (const [name, input] of Object.entries(target.samples())) {
    const why = ["A valid input: mutation starts from it."];
    writeCorpusFile(target.name, { name: `sample-${name}`, why, outcome: null, input });
  }
  for (const file of readCorpus(target.name)) {
    const outcome = await target.fuzz(file.input);
    writeCorpusFile(target.name, { ...file, outcome });
  }
}

describe.each(TARGETS.map(target => [`${target.name}: ${target.promise}`, target] as const))(
  "%s",
  (_title, target) => {
    afterAll(() => target.close?.());

    test("the corpus has the same outcomes as before", async () => {
      if (REWRITES) await rewrite(target);
      const corpus = readCorpus(target.name);
      const complaints: string[] = [];
      for (const file of corpus) {
        const complaint = await replay(target, file);
        if (complaint !== null) complaints.push(`${file.name}: ${complaint}`);
      }
      expect(complaints).toEqual([]);
      expect(corpus.length).toBeGreaterThanOrEqual(Object.keys(target.samples()).length);
    });

    test(
      "inputs derived from it keep the promise, and reach every outcome",
      async () => {
        const { shortRuns, reaches, name } = target;
        const enoughRuns = cases(shortRuns);
        const how = { seed: SEED, size: SIZE, runs: Math.max(shortRuns, enoughRuns), enoughRuns };
        const found = await search(target, readCorpus(name), how);
        if (found.finding !== null) {
          const { input, error } = found.finding;
          expect.fail(`${messageOf(error)}\n\nwith this input:\n${textOf(input)}`);
        }
        expect([...found.outcomes.keys()]).toEqual(expect.arrayContaining([...reaches]));
      },
      TIMEOUT_MS,
    );
  },
);
