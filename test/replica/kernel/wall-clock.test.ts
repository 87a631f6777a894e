/** Everything that depends on the time of day follows one clock, even if a member's is wrong. */
import { describe, expect, test } from "vitest";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { Driver } from "../../state/driver.js";
import { Cluster } from "../cluster.js";
import { RestoredCluster, saved } from "../features/recovery/restored-cluster.js";
import { JobWorld } from "../job-world.js";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

function started(nodes = 3): Cluster {
  const s = new Cluster(nodes);
  s.loop.advance(1_000);
  return s;
}

/** Stops the third member, and sets the clock of another member wrong. */
function impair<S extends Cluster>(s: S, node: number, aheadMs: number): S {
  s.logs.isolate(s.log(3));
  s.wallAheadMs[node - 1] = aheadMs;
  return s;
}

const pushAt = (s: Cluster, atMs: number) =>
  s.result(s.client().call("queue.push", { name: "q", items: [{ value: "v", atMs }] }));
const claimItem = (s: Cluster, node = 1) =>
  s.client(node).call("queue.claim", { name: "q", ttlMs: MINUTE_MS, waitMs: -1 });
const clockFindings = (s: Cluster, node = 1) =>
  s
    .result(s.client(node).call("diagnosis.list", {}))
    .findings.filter(({ code }) => code === "clock-wrong");

describe.each([
  ["the leader's clock is ahead", 1, 2 * MINUTE_MS],
  ["the leader's clock is slightly ahead", 1, 3_000],
  ["the leader's clock is behind", 1, -2 * MINUTE_MS],
  ["a follower's clock is behind", 2, -400 * DAY_MS],
])("while a member is down and %s", (_, node, aheadMs) => {
  test("runs and their retries start on time", () => {
    const s = impair(new JobWorld({ lateMs: 1_000, retries: 1 }), node, aheadMs);
    const a = s.worker("a");
    const startedAt = [1, 2, 3, 4, 5, 6, 7, 8].map(() => {
      a.finish(a.claim(), "failed");
      return Math.floor((s.loop.wallMs() - s.zeroMs) / 500) / 2;
    });
    expect(startedAt).toEqual([10, 11, 20, 21, 30, 31, 40, 41]);
  });

  test("a manual run gets the current time", () => {
    const s = impair(new JobWorld(), node, aheadMs);
    expect(Math.abs(s.do("job.run").slot - s.loop.wallMs())).toBeLessThan(100);
  });

  test("a claim with lateMs is judged by the current time, although no job is defined", () => {
    const s = impair(started(), node, aheadMs);
    s.loop.advance(MINUTE_MS);
    const claim = (agoMs: number): string => {
      const params = { job: "j", slot: s.loop.wallMs() - agoMs, lateMs: 2_000, ttlMs: 5_000 };
      return s.code(s.client().call("slot.claim", params));
    };
    expect([claim(1_000), claim(3_000)]).toEqual(["ok", "SLOT_LATE"]);
  });

  test("an item is released at its time, although no job is defined", () => {
    const s = started();
    pushAt(s, s.loop.wallMs() + MINUTE_MS);
    const claim = claimItem(impair(s, node, aheadMs));
    s.loop.advance(MINUTE_MS - 100);
    expect(claim.outcome).toBeNull();
    s.loop.advance(200);
    expect(claim.outcome).toMatchObject({ ok: true });
  });

  test("a mute lasts for its duration on every member", () => {
    const s = impair(started(), node, aheadMs);
    s.result(s.client().call("queue.configure", { name: "q", paused: true }));
    const mute = { kind: "queue", name: "q", forMs: 10_000, why: "test" } as const;
    s.result(s.client().call("diagnosis.mute", mute));
    const areMuted = (): boolean[] =>
      [1, 2].map(at => {
        const { findings } = s.result(s.client(at).call("diagnosis.list", {}));
        return findings.find(({ code }) => code === "queue-paused")?.muted !== undefined;
      });
    s.loop.advance(8_000);
    expect(areMuted()).toEqual([true, true]);
    s.loop.advance(2_000);
    expect(areMuted()).toEqual([false, false]);
  });
});

describe("after a cold start with a member down", () => {
  const STOPPED_MS = Date.UTC(2027, 0, 1);

  function restarted(errorsMs: number[]): RestoredCluster {
    const driver = new Driver();
    driver.wallAheadMs = STOPPED_MS;
    driver.do({ kind: "kv.put", key: "k", value: "" });
    const state = saved(driver.machine.snapshot(), STOPPED_MS);
    const s = new RestoredCluster(state, STOPPED_MS + DAY_MS, [...errorsMs, 0]);
    s.logs.isolate(s.logs.logs[2]!);
    return s;
  }

  function errorOfNextEntry(s: RestoredCluster): number {
    s.loop.advance(3_000);
    s.result(s.call("kv.put", { key: "k", value: "" }));
    return Math.abs(s.machines[0]!.wallTimeMs - s.loop.wallMs());
  }

  test.each([
    [0, -400 * DAY_MS],
    [-400 * DAY_MS, 0],
    [0, 400 * DAY_MS],
  ])("the right clock counts if the errors are %i and %i ms", (...errorsMs) => {
    expect(errorOfNextEntry(restarted(errorsMs).elect())).toBeLessThan(100);
  });

  test("an entry that a fast leader wrote before comparing does not outvote the right clock", () => {
    const s = restarted([400 * DAY_MS, 0]);
    s.logs.askFate = (_from, _to, [, code]) => (code === RPC.wallClock ? "lose" : "deliver");
    expect(errorOfNextEntry(s.elect())).toBeGreaterThan(DAY_MS);
    s.logs.askFate = () => "deliver";
    expect(errorOfNextEntry(s)).toBeLessThan(100);
  });
});

test("a new leader with a fast clock releases no item before it has compared clocks", () => {
  const s = started();
  pushAt(s, s.loop.wallMs() + MINUTE_MS);
  s.wallAheadMs[1] = DAY_MS;
  s.loop.advance(100);
  s.logs.askFate = (_from, _to, [, code]) => (code === RPC.wallClock ? "lose" : "deliver");
  s.logs.elect(s.log(2));
  const claim = claimItem(s, 2);
  s.loop.advance(5_000);
  expect(claim.outcome).toBeNull();
});

test("two fast clocks out of five release no item early, even if one is the leader's", () => {
  const s = started(5);
  pushAt(s, s.loop.wallMs() + 3_000);
  s.wallAheadMs.push(4_000, 4_000);
  const claim = claimItem(s);
  s.loop.advance(2_900);
  expect(claim.outcome).toBeNull();
  s.loop.advance(200);
  expect(claim.outcome).toMatchObject({ ok: true });
});

test("a leader that cannot transfer leadership starts runs by the majority's time", () => {
  const s = new JobWorld();
  s.wallAheadMs[0] = -DAY_MS;
  s.at(10.1);
  expect(s.records()).toEqual(["10 due"]);
});

test("a clock that disagrees is logged once, and is a finding until it is corrected", () => {
  const s = started();
  s.wallAheadMs[2] = -2 * MINUTE_MS;
  s.loop.advance(2 * MINUTE_MS);
  expect(s.warnings).toEqual([
    expect.stringMatching(/^n3: this node's clock is 2 min behind .* NTP/),
    expect.stringMatching(/^n1: the clock of n3 is 2 min behind .* NTP/),
  ]);
  const finding = { name: "n3", cause: expect.stringMatching(/2 min behind/) };
  for (const node of [1, 2, 3]) expect(clockFindings(s, node)).toMatchObject([finding]);
  s.wallAheadMs[2] = 0;
  s.loop.advance(2_000);
  for (const node of [1, 2, 3]) expect(clockFindings(s, node)).toEqual([]);
});

test("without a majority for one time, the finding says that any clock may be wrong", () => {
  const s = impair(started(), 1, 2 * MINUTE_MS);
  s.loop.advance(2_000);
  expect(clockFindings(s, 2)).toMatchObject([
    { name: "n1", advice: expect.stringMatching(/all nodes/) },
  ]);
});

test("a single node reports a jump until it believes the jump", () => {
  const s = started(1);
  s.wallAheadMs[0] = DAY_MS;
  s.loop.advance(9 * MINUTE_MS);
  expect(clockFindings(s)).toMatchObject([{ cause: expect.stringMatching(/has jumped/) }]);
  s.loop.advance(2 * MINUTE_MS);
  expect(clockFindings(s)).toEqual([]);
});

test("in an idle cluster, only the leader reads the other clocks, twice a minute", () => {
  const s = started();
  s.loop.advance(2_000);
  const askers: number[] = [];
  s.logs.askFate = (from, _to, [, code]) => {
    if (code === RPC.wallClock) askers.push(from.id);
    return "deliver";
  };
  const entries = s.logs.committed.length;
  s.loop.advance(MINUTE_MS);
  expect([askers, s.logs.committed.length]).toEqual([[1, 1, 1, 1], entries]);
});
