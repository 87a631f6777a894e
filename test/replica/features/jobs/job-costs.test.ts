/** Schedules that are expensive to evaluate must not block a node's event loop. */
import { afterEach, expect, it, vi } from "vitest";
import { Zone } from "../../../../src/cron/zone.js";
import { JobWorld } from "../../job-world.js";

const NAMES = Array.from({ length: 120 }, (_, n) => `job/${String(n).padStart(3, "0")}`);

afterEach(() => vi.restoreAllMocks());

/** Defines the jobs, and then lets each look-up in a time zone take `lookUpMs`. */
function slowSchedules(lookUpMs: number) {
  const s = new JobWorld({ cron: "0 0 1 1 *" });
  const client = s.client();
  for (const call of NAMES.map(job => client.call("job.define", { job, everyMs: 10_000 })))
    s.result(call);
  const cost = { lookUpMs, turnMs: 0, longestTurnMs: 0 };
  vi.spyOn(Zone.prototype, "offsetAt").mockImplementation(() => {
    s.loop.stall(cost.lookUpMs);
    cost.turnMs += cost.lookUpMs;
    cost.longestTurnMs = Math.max(cost.longestTurnMs, cost.turnMs);
    return 0;
  });
  const turn = s.loop.turn.bind(s.loop);
  vi.spyOn(s.loop, "turn").mockImplementation(untilMs => {
    cost.turnMs = 0;
    return turn(untilMs);
  });
  return { s, cost };
}

it("a new leader computes deadlines and due times in slices, and misses no job", () => {
  const { s, cost } = slowSchedules(1);
  s.logs.depose();
  s.at(11);
  s.logs.elect(s.log(2));
  s.at(15);
  expect(cost.longestTurnMs).toBeLessThan(50);
  cost.lookUpMs = 0;
  const { jobs } = s.result(s.client().call("job.list", { prefix: "job/", limit: 1_000 }));
  expect(jobs.map(({ lastRuns }) => lastRuns[0]?.state)).toEqual(NAMES.map(() => "due"));
});

it("a page of job.list ends when its time is used up, and the next page continues there", () => {
  const { s, cost } = slowSchedules(1);
  const listed: string[] = [];
  for (let after: string | undefined = ""; after !== undefined; ) {
    const params: { after: string } = { after };
    const page = s.result(s.client().call("job.list", { ...params, prefix: "job/", limit: 1_000 }));
    listed.push(...page.jobs.map(({ job }) => job));
    after = page.more ? page.next : undefined;
  }
  expect(listed).toEqual(NAMES);
  expect(cost.longestTurnMs).toBeLessThan(50);
});

it("a scrape reports every job, and omits only the next runs that it has no time for", () => {
  const { s, cost } = slowSchedules(1);
  const { jobs } = s.replicas[0]!.coordinator.jobMetrics();
  expect(cost.longestTurnMs).toBeLessThan(50);
  expect(jobs).toHaveLength(NAMES.length + 1);
  cost.lookUpMs = 0;
  const later = s.replicas[0]!.coordinator.jobMetrics();
  expect(later.jobs.filter(({ nextRunMs }) => nextRunMs === null)).toEqual([]);
});

it("the diagnosis can pause after any job", () => {
  const { s, cost } = slowSchedules(2);
  const asked = s.client().call("diagnosis.list", {});
  s.loop.advance(1_000);
  expect(asked.outcome?.ok).toBe(true);
  expect(cost.longestTurnMs).toBeLessThan(20);
});
