/** Scheduled runs that wait for a long requested run. */
import { expect, test } from "vitest";
import { JobWorld } from "../../job-world.js";

/** A worker holds a requested time from second 21 until `untilS`. */
function blocked(settings: object, untilS: number, nodes = 1) {
  const s = new JobWorld(settings, nodes);
  s.at(21);
  const a = s.worker("a");
  a.finish(a.claim());
  s.do("job.request", { fromMs: 0 });
  const requested = a.claim();
  s.at(untilS);
  return { s, a, requested };
}

/** The duration and outcome of each attempt, by scheduled second. Other attempts succeed in 3 s. */
type Plan = Record<number, readonly (readonly [number, "done" | "failed" | "lost"])[]>;

function recordsAfter(settings: object, plan: Plan, untilS: number): string[] {
  const { s, a, requested } = blocked(settings, untilS);
  a.finish(requested);
  for (;;) {
    const worker = s.worker("a");
    const run = worker.claim();
    const second = (run.slot - s.zeroMs) / 1_000;
    if (second >= 200) return s.records();
    const [ms, outcome] = plan[second]?.[run.attempt - 1] ?? [3_000, "done"];
    s.loop.advance(ms);
    if (outcome === "lost") worker.die();
    else worker.finish(run, outcome);
  }
}

const PLANS: Record<string, Plan> = {
  "short runs": {},
  "a retry": { 30: [[2_500, "failed"]] },
  "a takeover": { 40: [[2_500, "lost"]] },
  "retries until the next time": { 30: Array(9).fill([300, "failed"]) },
  "a long run": { 30: [[24_500, "done"]] },
  "a long run that fails": { 30: [[11_200, "failed"]] },
  "several long runs": { 30: [[16_200, "done"]], 40: [[16_200, "done"]], 50: [[16_200, "done"]] },
};

test.each(
  [{}, { lateMs: 1_500 }, { overlap: "wait" }, { overlap: "wait", lateMs: 1_500 }].flatMap(
    settings => Object.keys(PLANS).map(plan => [plan, settings] as const),
  ),
)("a backfill changes no record of a job with %s and %o", (plan, settings) => {
  const after = (untilS: number) => recordsAfter({ ...settings, retries: 8 }, PLANS[plan]!, untilS);
  const punctual = after(22);
  expect(after(38)).toEqual(punctual);
  expect(after(77)).toEqual(punctual);
});

test("without a worker, the delayed runs stay and later times are missed as usual", () => {
  const { s, a, requested } = blocked({}, 45);
  a.finish(requested);
  s.at(75);
  expect(s.records().slice(2)).toEqual(["30 due", "40 due", "50-60 missed", "70 due"]);
});

test("a new leader makes times due without waiting for the holder of a requested run", () => {
  const { s } = blocked({}, 25, 3);
  s.logs.elect(s.log(2));
  s.at(45);
  expect(s.records().slice(2)).toEqual(["30 due", "40 due"]);
});

test("at most 1,000 runs wait, and a pause discards them", () => {
  const { s } = blocked({}, 25);
  for (let count = 0; count < 1_001; count++) {
    s.loop.shiftWall(9_000);
    s.loop.advance(1_000);
  }
  expect(s.records().slice(-2)).toEqual(["10020 due", "10030 skipped"]);
  s.do("job.pause");
  expect(s.records().slice(2)).toEqual(["30-10020 paused", "10030 skipped"]);
});
