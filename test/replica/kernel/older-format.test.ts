/** A cluster that does not write the newest entry format yet. */
import { beforeEach, describe, expect, test } from "vitest";
import { Cluster } from "../cluster.js";
import { JobWorld } from "../job-world.js";
import { writeFormat } from "../older-format.js";

const job = "report";

test("a job from format 5 keeps its missed times repeatable when a setting changes", () => {
  const upgrade = writeFormat(5);
  const s = new Cluster(3);
  const settings = { job, everyMs: 10_000, lateMs: 1_000 };
  const times = () => s.result(s.client().call("job.preview", { job, fromMs: 0 })).times;
  s.loop.advance(1_000);
  s.result(s.client().call("job.define", settings));
  upgrade();
  s.loop.advance(35_000);
  const before = times();
  expect(before.length).toBeGreaterThan(1);
  s.result(s.client().call("job.define", { ...settings, retries: 2 }));
  expect(times()).toEqual(before);
});

test("sequence keys and item labels work before the log uses format 8", () => {
  writeFormat(7);
  const s = new Cluster(3);
  const [draw, push] = [
    { name: "s", key: "k" },
    { name: "q", value: "", labels: { a: "b" } },
  ];
  expect(s.code(s.client().call("kv.txn", { success: [{ draw }, { push }] }))).toBe("ok");
  expect(s.replicas[0]?.coordinator.features).toEqual(["itemLabels"]);
});

test("a node lists retryAfterLogin once it has applied an entry of format 12", () => {
  const upgrade = writeFormat(11);
  const s = new Cluster(3);
  const featuresAfterWrite = () => {
    s.result(s.client().call("kv.put", { key: "a", value: "" }));
    s.loop.advance(1_000);
    return s.replicas[0]?.coordinator.features;
  };
  expect(featuresAfterWrite()).toEqual(["itemLabels"]);
  upgrade();
  s.loop.advance(35_000);
  expect(featuresAfterWrite()).toEqual(["itemLabels", "retryAfterLogin"]);
});

// A node that opens old data has its format until the leader's first entry has been applied.
describe("while the state has format 6", () => {
  let upgrade = (): void => {};
  beforeEach(() => {
    upgrade = writeFormat(6);
  });

  test("an aborted acquire releases its lock with the first entry in a newer format", () => {
    const s = new Cluster(3);
    const [aborted, request] = [s.caller(), { name: "a", ttlMs: 60_000 }];
    s.result(aborted.call("lock.acquire", request));
    upgrade();
    expect(s.machines.map(machine => machine.entryFormat)).toEqual([6, 6, 6]);
    aborted.connection.close(true);
    s.loop.advance(100);
    expect(s.code(s.caller().call("lock.acquire", request))).toBe("ok");
  });

  test("a node that doubts its clock serves a claim with the first entry in a newer format", () => {
    const s = new JobWorld({}, 1);
    s.wallAheadMs[0] = 8 * 3_600_000;
    s.at(11);
    upgrade();
    expect(s.machines[0]?.entryFormat).toBe(6);
    expect(s.worker("a").claim().slot).toBe(s.zeroMs + 10_000);
  });

  test("a request is dropped with its record, as in release 0.5.0", () => {
    const s = new JobWorld({}, 1, { slotsPerJob: 1 });
    const a = s.worker("a");
    s.at(51);
    a.finish(a.claim());
    s.do("job.request", { slot: s.zeroMs + 20_000 });
    s.at(61);
    a.finish(a.claim());
    expect(a.claim().slot).toBe(s.zeroMs + 70_000);
  });
});
