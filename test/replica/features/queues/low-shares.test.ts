/** A worker that completes some items is named if its share of successes stays far below its peers'. */
import { expect, it } from "vitest";
import { recentWorkers } from "../../../../src/replica/features/queues/recent-workers.js";
import { WorkerRecords } from "../../../../src/replica/features/queues/worker-records.js";
import { MINUTE } from "../../diagnosis/situation.js";
import { Fleet } from "./fleet.js";

/**
 * Plays one string in each minute. A letter is a worker's failure, or its success in upper case.
 * The next attempt retries a failed item, unless a dot discards that item.
 */
function namedAfter(minutes: string[], maxAttempts = 10): string {
  const leases = { get: (owner: string) => ({ owner }), has: () => true };
  const state = { leases, workQueues: { get: () => ({ settings: { maxAttempts } }) } };
  const machine = { state, clusterTimeMs: 0 };
  const records = new WorkerRecords({ machine } as never);
  let [id, attempt] = [1, 1];
  for (const steps of minutes) {
    machine.clusterTimeMs += MINUTE;
    for (const step of steps) {
      const lease = step.toLowerCase();
      const outcome = step === step.toUpperCase() ? "done" : "failed";
      if (step !== ".")
        records.attemptEnded({ queue: "q", id, attempt, lease, claimedMs: 0, outcome, error: "" });
      [id, attempt] = outcome === "done" ? [id + 1, 1] : [id, attempt + 1];
    }
  }
  const workers = recentWorkers(records, state as never, "q", machine.clusterTimeMs);
  return workers.map(({ owner, isFailing }) => (isFailing ? owner : "")).join("");
}

const during = (minutes: number, steps: string, times = 10): string[] =>
  Array(minutes).fill(steps.repeat(times));

it.each([
  ["fails two thirds of its items", during(3, "bGbGB"), "b"],
  ["fails a third of its items", during(9, "bGBB"), ""],
  ["is one of two such hosts", during(3, "bcGcbGBC"), "bc"],
  ["has done so for two minutes", during(2, "bGbGB", 50), ""],
  ["has had bad luck", during(5, "bGbGbGBg.", 1), ""],
  [
    "has a good share despite some bad minutes",
    [...during(1, "BG", 300), ...during(3, "bGbGB")],
    "",
  ],
  ["fails items that no peer completes", during(9, "b.Gb.GB"), ""],
  [
    "fails as often as many short-lived peers",
    during(3, "bGbGbGB").concat("hijklmnopqrstuvwxyz".replace(/./g, "$&.".repeat(9))),
    "",
  ],
  ["completes its own retries", during(9, "bbBGG"), ""],
  ["gets the first attempts, which always fail", during(9, "bGbGbGgB"), ""],
  ["met an outage before its peer began", [...during(5, "b", 200), ...during(4, "bGBB")], ""],
  ["met three runs of bad items", [...during(3, "bbbbbbbbbbbG"), ...during(4, "bGBB")], ""],
  ["has since completed 19 items", [...during(9, "BbGbG"), "B".repeat(19)], "b"],
  ["has since completed 20 items", [...during(9, "BbGbG"), "B".repeat(20)], ""],
  ["was broken, and has been repaired", [...during(9, "bGG"), "B"], ""],
])("a worker that %s", (_, minutes, named) => {
  expect(namedAfter(minutes)).toBe(named);
});

it("without retries, a worker must keep failing between ten successes of its peers", () => {
  const steps = ["b.G".repeat(11), `${"b.".repeat(50)}${"Gb.".repeat(9)}`];
  expect(steps.map(one => namedAfter([one], 1))).toEqual(["b", ""]);
});

it("the finding compares the counts", () => {
  const w = new Fleet();
  for (const steps of during(4, "bGbGB", 4)) w.play(steps).pass(MINUTE);
  expect(w.findings()[0]?.affectedCount).toBe(1);
  expect(w.findings().map(({ cause }) => cause)).toEqual([
    "bad has failed 32 of 48 attempts in the last 15 minutes. Other workers have failed 0 of 32. Its last error: ffmpeg: not found.",
  ]);
});
