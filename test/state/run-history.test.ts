/** The records of past runs share one budget, and give way to locks. */
import { describe, expect, test } from "vitest";
import {
  type Command,
  type CommandResult,
  ENTRY_FORMAT,
  listJobRuns,
  nextDeadlineMs,
} from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";
import { Dice } from "./random/dice.js";

const LEASE = "a";
const LIMIT = 100_000;
const DEFINITION = {
  cron: "",
  everyMs: 1_000,
  tz: "UTC",
  lateMs: 0,
  maxRunMs: 0,
  retries: 100,
  overlap: "allow",
  onAbandon: "reclaim",
  isExternal: false,
} as const;

const codeOf = (result: CommandResult): string => (result.kind === "refused" ? result.code : "ok");

class World extends Driver {
  /** If set, this machine applies the same entries. */
  twin: Driver | null = null;

  constructor(maxStateBytes = LIMIT, format: number = ENTRY_FORMAT) {
    super({ maxStateBytes, historyRevisions: 1, endedEntriesKept: 1 });
    this.format = format;
    this.do({ kind: "lease.grant", lease: LEASE, ttlMs: 60_000 });
  }

  override applyBytes(payload: Uint8Array) {
    this.twin?.applyBytes(payload);
    return super.applyBytes(payload);
  }

  claim(job: string, slot: number): CommandResult {
    return this.do({ kind: "slot.claim", job, slot, onAbandon: "reclaim", lease: LEASE });
  }

  /** Ends the claim, if it was granted. A claim that is released without an outcome is abandoned. */
  end(claim: CommandResult, outcome: "done" | "failed" | "abandoned" = "done", note = ""): void {
    if (claim.kind !== "granted") return;
    const grant = { key: claim.grant.key };
    this.do(
      outcome === "abandoned"
        ? { kind: "lock.release", grant }
        : { kind: "slot.finish", grant, outcome, note },
    );
  }

  run(job: string, from: number, to: number, note = ""): void {
    for (let slot = from; slot <= to; slot++) this.end(this.claim(job, slot), "done", note);
  }

  define(job: string): CommandResult {
    const result = this.do({
      kind: "job.define",
      job,
      definition: DEFINITION,
      ifAbsent: false,
      by: "",
    });
    this.due(job, 0);
    return result;
  }

  /** Reports a scheduled time, as the leader does. 0 reports none. */
  due(job: string, slot: number): void {
    const { version = 0 } = this.machine.state.jobs.get(job) ?? {};
    const times = { throughMs: slot, firstMs: slot, previousMs: 0, lastMs: slot };
    this.do({ kind: "job.due", nowMs: 2 ** 50, jobs: [{ job, version, ...times }] });
  }

  work(job: string): CommandResult {
    return this.do({ kind: "job.claim", job, lease: LEASE, leaves: false, asksAgain: false });
  }

  request(job: string, slot: number): void {
    const times = [{ slot, previousMs: 0, nextMs: 0 }];
    const fields = {
      job,
      times,
      schedule: DEFINITION,
      fromMs: slot,
      toMs: slot,
      unrecordedMs: 0,
      by: "",
    };
    expect(this.do({ kind: "job.request", form: "slot", ...fields })).toMatchObject({ added: 1 });
  }

  lock(name = "lock"): string {
    return codeOf(this.do({ kind: "lock.acquire", name, lease: LEASE, wait: false }));
  }

  runs(job: string) {
    return listJobRuns(this.machine.state, job, { limit: 2_000 }, this.nowMs).runs.reverse();
  }

  slots(job: string): number[] {
    return this.runs(job).map(({ slot }) => slot);
  }

  /** Appends empty entries for as long as a leader would, and returns their number. */
  idle(): number {
    let entries = 0;
    for (; nextDeadlineMs(this.machine.state) <= this.nowMs; this.apply())
      expect(++entries).toBeLessThan(100);
    return entries;
  }
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);

describe("when the history exceeds its budget", () => {
  test("the oldest runs of the largest history are dropped, and cannot be claimed again", () => {
    const s = new World();
    s.run("small", 1, 30);
    s.run("large", 1, 600);
    expect(s.slots("small")).toEqual(range(1, 30));
    const [first = 0] = s.slots("large");
    expect(s.slots("large")).toEqual(range(first, 600));
    expect(s.claim("large", first - 1)).toMatchObject({
      code: "SLOT_CLOSED",
      details: { floor: first },
    });
    const { runHistoryBytes, maxRunHistoryBytes } = s.machine.counters();
    expect(maxRunHistoryBytes - runHistoryBytes).toBeGreaterThanOrEqual(0);
    expect(maxRunHistoryBytes - runHistoryBytes).toBeLessThan(300);
    expect(maxRunHistoryBytes / LIMIT).toBeCloseTo(0.5, 1);
    expect(s.lock()).toBe("ok");
  });

  test("other data displaces only the history beyond an eighth of the state", () => {
    const s = new World();
    s.run("a", 1, 200);
    let keys = 0;
    while (s.do({ kind: "kv.put", key: `k${keys}`, value: "x".repeat(5_000) }).kind === "put")
      keys++;
    s.apply();
    expect([keys, s.slots("a")]).toEqual([16, range(150, 200)]);
    expect(s.machine.counters().maxRunHistoryBytes).toBe(LIMIT / 8);
  });

  test("in format 6, other data displaces all but the latest 16 runs", () => {
    const s = new World(LIMIT, 6);
    s.run("a", 1, 200);
    for (let n = 0; n < 9; n++)
      expect(codeOf(s.do({ kind: "kv.put", key: `k${n}`, value: "x".repeat(10_000) }))).toBe("ok");
    s.apply();
    expect(s.slots("a")).toEqual(range(185, 200));
  });

  test("attempts and gaps are dropped too, and the floor passes them", () => {
    const s = new World();
    s.define("job");
    for (const slot of range(1, 300)) {
      s.end(s.claim("plain", slot), "abandoned");
      s.do({ kind: "job.pause", job: "job", by: "", why: "", ifNoWorker: false });
      s.due("job", slot * 2_000);
      s.do({ kind: "job.resume", job: "job" });
      s.due("job", 0);
      s.due("job", slot * 2_000 + 1_000);
      s.end(s.work("job"));
    }
    const { slots, jobs } = s.machine.state;
    expect(jobs.attempts.count("plain")).toBe(s.slots("plain").length);
    expect(jobs.gaps.count("job")).toBe(s.runs("job").filter(run => run.state === "paused").length);
    expect(codeOf(s.claim("plain", 1))).toBe("SLOT_CLOSED");
    expect(codeOf(s.claim("job", 2_000))).toBe("SLOT_CLOSED");
    expect(slots.bytes + jobs.bytes).toBeLessThanOrEqual(LIMIT / 2);
  });

  test("an open run keeps its attempts, and is completed although the floor has passed it", () => {
    const s = new World();
    s.define("job");
    s.due("job", 1_000);
    s.end(s.work("job"), "abandoned");
    const second = s.work("job");
    s.end(s.claim("plain", 0), "abandoned");
    s.claim("plain", 0);
    s.run("job", 1_001, 1_300);
    s.due("job", 1_300);
    s.run("plain", 1, 300);
    expect(s.machine.state.slots.job("job")?.floor).toBeGreaterThan(1_000);
    for (const job of ["job", "plain"])
      expect(s.runs(job)[0]?.attempts.map(({ state }) => state)).toEqual(["abandoned", "running"]);
    s.end(second, "abandoned");
    expect(s.work("job").kind).toBe("granted");
  });

  test("a run that ends below the floor keeps its record until the state is nearly full", () => {
    const s = new World();
    s.end(s.claim("job", 0), "abandoned");
    const long = s.claim("job", 0);
    s.run("job", 1, 300);
    s.end(long, "failed");
    s.run("job", 301, 310);
    expect(s.runs("job")[0]?.attempts.map(({ state }) => state)).toEqual(["abandoned", "failed"]);
    s.do({ kind: "system.configure", maxStateBytes: 4_000 });
    s.idle();
    expect(s.slots("job")).not.toContain(0);
  });

  test("runs that were claimed in the future neither suppress nor displace earlier runs", () => {
    const s = new World(30_000);
    s.do({ kind: "kv.put", key: "k", value: "x".repeat(15_000) });
    s.define("job");
    s.run("job", 100_001, 100_020);
    const seconds = range(1, 20).map(second => second * 1_000);
    for (const slot of seconds) {
      s.due("job", slot);
      s.end(s.work("job"));
    }
    expect(s.slots("job")).toEqual([...seconds.slice(-16), ...range(100_001, 100_020)]);
    // Once their time has passed, they give way like other runs.
    s.due("job", 100_020);
    s.do({ kind: "kv.put", key: "k", value: "x".repeat(18_000) });
    s.apply();
    expect(s.slots("job")).toEqual(range(100_005, 100_020));
  });

  test("a time that was dropped before the leader reported it does not become due", () => {
    const s = new World();
    s.define("job");
    s.run("job", 1_000, 1_400);
    expect(s.slots("job")).not.toContain(1_000);
    s.due("job", 1_000);
    expect(s.machine.state.jobs.get("job")?.open).toEqual([]);
    s.due("job", 2_000);
    expect(s.work("job").kind).toBe("granted");
  });

  test("a gap is still listed after a run inside it has been dropped", () => {
    const s = new World();
    s.define("job");
    const times = { firstMs: 1_000, previousMs: 8_000, lastMs: 9_000, throughMs: 9_000 };
    const { version = 0 } = s.machine.state.jobs.get("job") ?? {};
    s.do({ kind: "job.due", nowMs: 9_000, jobs: [{ job: "job", version, ...times }] });
    s.run("job", 2_000, 2_000);
    s.run("job", 8_001, 8_016);
    const { slots, jobs } = s.machine.state;
    s.do({ kind: "system.configure", maxStateBytes: 2 * (slots.bytes + jobs.bytes - 1) });
    s.apply();
    expect(s.runs("job")[0]).toMatchObject({ slot: 3_000, lastSlot: 8_000, state: "missed" });
  });

  test("the highest slot cannot be claimed again after it has been dropped", () => {
    const s = new World();
    s.run("a", Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
    s.do({ kind: "system.configure", maxStateBytes: 100 });
    s.idle();
    s.do({ kind: "system.configure", maxStateBytes: LIMIT });
    expect(s.machine.counters().runHistoryBytes).toBe(0);
    expect(codeOf(s.claim("a", Number.MAX_SAFE_INTEGER))).toBe("SLOT_CLOSED");
  });
});

describe("a request whose record is dropped", () => {
  function requested(format?: number): World {
    const s = new World(LIMIT, format);
    s.nowMs += 10_000;
    s.define("job");
    s.end(s.claim("job", 1_000), "abandoned");
    s.request("job", 1_000);
    return s;
  }

  function dropRecord(s: World): void {
    s.run("job", 1_001, 1_400);
    expect(s.slots("job")).not.toContain(1_000);
  }

  test.each([
    [6, false],
    [7, true],
  ])("in format %i still runs: %s", (format, runs) => {
    const s = requested(format);
    dropRecord(s);
    expect(s.work("job").kind === "granted").toBe(runs);
  });

  test("does not repeat a time that has since run on schedule", () => {
    const s = requested();
    s.due("job", 1_000);
    s.end(s.work("job"));
    dropRecord(s);
    expect(s.work("job").kind).not.toBe("granted");
  });

  test("can be stopped between its attempts", () => {
    const s = requested();
    s.end(s.work("job"), "abandoned");
    dropRecord(s);
    const stop = s.do({ kind: "job.stop", job: "job", by: "", why: "" });
    expect(stop).toMatchObject({ stopped: [1_000] });
    expect(s.work("job").kind).not.toBe("granted");
  });
});

describe("a state that is full of history", () => {
  const NOTE = "n".repeat(1_000);

  test.each([
    ["after an upgrade", 5, 1_000_000],
    ["after its limit has shrunk", 6, 4_000_000],
  ])("accepts locks at once %s, and shrinks in portions", (_, format, limit) => {
    const s = new World(limit, format);
    for (const job of ["a", "b"]) s.run(job, 1, 450, NOTE);
    s.do({ kind: "system.configure", maxStateBytes: 500_000 });
    if (format === 5) expect([s.lock(), s.idle()]).toEqual(["STATE_FULL", 0]);
    s.machine = restored(s.machine, 65_536);
    s.format = 6;
    const before = s.machine.counters().stateBytes;
    expect(s.lock()).toBe("ok");
    expect(before - s.machine.counters().stateBytes).toBeLessThan(140_000);
    expect(codeOf(s.do({ kind: "kv.put", key: "k", value: "x".repeat(100_000) }))).toBe(
      "STATE_FULL",
    );
    expect(s.idle()).toBeGreaterThan(2);
    expect(s.machine.counters().stateBytes).toBeLessThan(260_000);
    expect(Math.abs(s.slots("a").length - s.slots("b").length)).toBeLessThanOrEqual(1);
  });
});

describe("when jobs have used up their share", () => {
  function crowded() {
    const s = new World();
    const names: string[] = [];
    while (codeOf(s.define(`job/${names.length}`)) === "ok") names.push(`job/${names.length}`);
    return { s, names };
  }

  test("new jobs fail, while the others keep 16 runs and locks work", () => {
    const { s, names } = crowded();
    expect(s.define("new")).toMatchObject({
      details: { limitBytes: LIMIT / 2, jobs: names.length },
    });
    let plain = 0;
    for (; codeOf(s.claim(`plain/${plain}`, 0)) === "ok"; plain++) s.run(`plain/${plain}`, 1, 1);
    expect(plain).toBeLessThan(16);
    for (const job of names) s.run(job, 1, 40);
    for (const job of names) expect(s.slots(job).slice(-16)).toEqual(range(25, 40));
    expect([s.lock(), codeOf(s.claim("plain/0", 2))]).toEqual(["ok", "ok"]);
    for (const job of names.slice(0, 2)) s.do({ kind: "job.forget", job });
    expect(codeOf(s.define("new"))).toBe("ok");
  });

  test("long notes cost the largest histories their latest runs before a lock fails", () => {
    const { s, names } = crowded();
    const [modest = "", ...others] = names;
    s.run(modest, 1, 16);
    for (const job of others) s.run(job, 1, 20, "n".repeat(1_024));
    expect(s.slots(modest)).toEqual(range(1, 16));
    for (const job of others) expect(s.slots(job).at(-1)).toBe(20);
    expect(s.lock()).toBe("ok");
  });

  test("a further attempt of an open run fails before a lock does", () => {
    const s = new World();
    s.define("job");
    s.due("job", 1_000);
    let claim = s.work("job");
    for (; claim.kind === "granted"; claim = s.work("job")) {
      s.end(claim, "failed", "n".repeat(1_024));
      s.due("job", 0);
    }
    expect(claim).toMatchObject({ code: "STATE_FULL", details: { jobs: 1 } });
    expect([s.lock("a"), s.lock("b"), s.lock("c"), s.lock("d")]).toEqual(["ok", "ok", "ok", "ok"]);
  });
});

test("a machine that is restored from snapshots drops the same records", () => {
  for (let seed = 1; seed <= cases(2); seed++) {
    const dice = new Dice(seed);
    const s = new World(40_000);
    s.define("defined");
    const twin = new Driver();
    s.twin = twin;
    twin.machine = restored(s.machine, 65_536);
    const held: CommandResult[] = [];
    for (let step = 1; step <= 400; step++) {
      const job = dice.one("defined", "a", "b");
      const other: Command[] = [
        { kind: "job.run", job },
        { kind: "kv.put", key: "k", value: "x".repeat(dice.below(20_000)) },
        { kind: dice.in(30) ? "slot.forget" : "job.resume", job },
      ];
      if (dice.in(4)) s.do(dice.one(...other));
      if (dice.in(3)) s.due("defined", step * 1_000);
      held.push(dice.in(4) ? s.work(job) : s.claim(job, Math.max(0, step - dice.below(3)) * 1_000));
      while (held.length > dice.below(12)) {
        const [claim] = held.splice(dice.in(9) ? 0 : -1, 1);
        s.end(claim!, dice.one("done", "failed", "abandoned"), dice.one("", "", "n".repeat(500)));
      }
      if (step % 10 !== 0) continue;
      expect(twin.machine.hash()).toBe(s.machine.hash());
      twin.machine = restored(s.machine, 65_536);
      expect(twin.machine.counters()).toEqual(s.machine.counters());
      const [ours, theirs] = [s, twin].map(({ machine }) =>
        ["defined", "a", "b"].map(name => machine.state.runLedger.ranking.deadlineOf(name)),
      );
      expect(theirs).toEqual(ours);
    }
    expect(["a", "b"].some(job => s.machine.state.slots.job(job)?.floor)).toBe(true);
  }
});

test("a job's rank follows its runs as they open and close, as it would after a snapshot", () => {
  const s = new World();
  const expectRanked = (job: string, isRanked: boolean): void => {
    for (const { state } of [s.machine, restored(s.machine, 65_536)])
      expect(state.runLedger.ranking.has(job)).toBe(isRanked);
  };
  s.end(s.claim("job", 1_000), "abandoned");
  expectRanked("job", true);
  const claim = s.claim("job", 1_000);
  expectRanked("job", false);
  if (claim.kind === "granted")
    s.do({ kind: "slot.finish", grant: { key: claim.grant.key }, outcome: "unused" });
  expectRanked("job", true);
  s.define("job");
  s.due("job", 1_000);
  expectRanked("job", false);
});

test.each([
  [5, 600],
  [6, 518],
])("format %i remembers %i of 600 ended claims with long names", (format, remembered) => {
  const s = new Driver({ maxStateBytes: 20_000_000 });
  s.format = format;
  s.do({ kind: "lease.grant", lease: LEASE, ttlMs: 60_000 });
  const job = "j".repeat(4_015);
  for (const slot of range(1, 600)) {
    const claim = s.do({ kind: "slot.claim", job, slot, onAbandon: "close", lease: LEASE });
    if (claim.kind === "granted") s.do({ kind: "lock.release", grant: { key: claim.grant.key } });
  }
  s.apply();
  expect(s.machine.state.endedRequests.size).toBe(remembered);
});
