/** A node that restarts copies the history of findings from the other members. */
import { afterEach, expect, it, vi } from "vitest";
import type { Finding } from "../../../src/replica/diagnosis/findings/finding.js";
import { FindingHistory, MAX_PAST } from "../../../src/replica/diagnosis/history/history.js";
import { begin } from "../../testing/begin.js";
import { HOUR, MINUTE, Situation } from "./situation.js";

afterEach(() => vi.restoreAllMocks());

const finding = (name: string): Finding => ({
  code: "wait-long",
  severity: "warning",
  kind: "lock",
  name,
  cause: "hung",
  advice: "",
  waitingCount: 1,
});

/** The history of a node that started at 0 and saw these findings for ten minutes. */
function historyWith(names: readonly string[], fromMs: number): FindingHistory {
  const history = new FindingHistory(0);
  history.record(names.map(finding), fromMs);
  history.record([], fromMs + 10 * MINUTE);
  return history;
}

it("lists an event once although several members saw it, and keeps separate events", () => {
  const own = new FindingHistory(5 * HOUR);
  for (const fromMs of [2 * HOUR, 2 * HOUR + MINUTE, HOUR])
    own.adopt(historyWith(["a"], fromMs).copy(5 * HOUR));
  expect(own.list(5 * HOUR).map(one => one.startedWallMs)).toEqual([2 * HOUR, HOUR]);
  expect(own.recordedMs(5 * HOUR)).toBe(5 * HOUR);
  expect(own.list(25.5 * HOUR)).toHaveLength(1);
});

it("adopts nothing that began after its own start", () => {
  const own = new FindingHistory(HOUR);
  own.adopt(historyWith(["a"], 2 * HOUR).copy(3 * HOUR));
  expect(own.list(3 * HOUR)).toEqual([]);
});

it("closes a finding that was open during the restart and has passed since", () => {
  const [other, own] = [new FindingHistory(0), new FindingHistory(2 * HOUR)];
  other.record([finding("a")], HOUR);
  own.adopt(other.copy(2 * HOUR));
  own.record([], 2 * HOUR + MINUTE);
  expect(own.list(3 * HOUR)).toMatchObject([
    { startedWallMs: HOUR, endedWallMs: 2 * HOUR + MINUTE },
  ]);
});

it("keeps the newest findings if the histories together exceed the limit", () => {
  const own = new FindingHistory(5 * HOUR);
  const names = Array.from({ length: MAX_PAST }, (_, at) => `${at}`);
  own.adopt(historyWith(names, 2 * HOUR).copy(5 * HOUR));
  own.adopt(historyWith(["old"], HOUR).copy(5 * HOUR));
  expect(own.list(5 * HOUR).map(({ name }) => name)).toEqual(names);
});

it("asks each other member only once", () => {
  const adopt = vi.spyOn(FindingHistory.prototype, "adopt");
  new Situation().pass(10 * MINUTE);
  expect(adopt).toHaveBeenCalledTimes(6);
});

it("a restarted node lists the findings from before its start", async () => {
  const t = await begin({ nodes: 3 });
  const client = t.connect();
  await t.until(client.queue("späť").push("x"));
  await t.advance(MINUTE + 2_000);
  await t.until(client.queue("späť").purge("all"));
  // Each node closes the finding at its next sample.
  await t.advance(MINUTE);
  const before = await t.until(client.call("diagnosis.history", {}));
  expect(before.findings).toMatchObject([{ code: "no-worker", name: "späť" }]);
  const adopt = vi.spyOn(FindingHistory.prototype, "adopt");
  await t.dropLeader();
  await t.advance(3_000);
  const restarted = adopt.mock.contexts[0] as FindingHistory;
  expect(restarted.list(before.findings[0]!.endedWallMs)).toMatchObject([
    { code: "no-worker", name: Buffer.from("späť").toString("latin1") },
  ]);
});
