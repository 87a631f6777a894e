/** Holders of permanent locks, and runs of jobs, that keep failing. */
import { describe, expect, test } from "vitest";
import {
  FailureSeries,
  MAX_OBSERVED,
} from "../../../src/replica/features/activity/failure-series.js";
import { type ReadonlyState, type RequestEnd, runLock } from "../../../src/state/index.js";
import { job, Story } from "./job-story.js";
import { HOUR, MINUTE, Situation } from "./situation.js";

const name = "scheduler";

class Service extends Situation {
  constructor(permanent = true) {
    super();
    this.do("diagnosis.expect", { kind: "lock", name, permanent });
  }

  /** Lets a new process, or the process with this lease, hold the lock and release it. */
  term(
    heldMs: number,
    { lease = this.alive("web1"), noteMs = -1, note = "", error = "", isAsked = false } = {},
  ): void {
    const key = this.hold(name, lease);
    if (noteMs >= 0) {
      this.pass(noteMs);
      this.do("lock.annotate", { key, progress: note || `row ${key}` });
    }
    this.pass(heldMs - Math.max(0, noteMs));
    if (isAsked) this.do("lock.yield", { key });
    if (error) this.do("lock.annotate", { key, progress: `the holder failed: ${error} in ${key}` });
    this.do("lock.release", { key });
  }

  loop(count: number, heldMs: number, how: Parameters<Service["term"]>[1] = {}): this {
    for (let n = 0; n < count; n++) {
      this.pass(3_000);
      this.term(heldMs, how);
    }
    return this;
  }

  /** Lets every holder set the same notes, one every 3 s, and then report an error. */
  repeat(notes: string[]): void {
    for (let n = 0; n < 8; n++) {
      const key = this.hold(name, this.alive("web1"));
      for (const progress of [...notes, "the holder failed: closed"]) {
        this.pass(3_000);
        this.do("lock.annotate", { key, progress });
      }
      this.do("lock.release", { key });
    }
  }

  crash(count: number, ttlMs: number): this {
    for (let n = 0; n < count; n++) {
      this.hold(name, this.do("lease.grant", { ttlMs, owner: "web1" }).lease);
      while (this.do("lock.inspect", { name }).holders.length > 0) this.pass(5_000);
    }
    return this;
  }

  takeTurns(heldMs: number): void {
    const leases = [this.alive("web1"), this.alive("web1")];
    this.hold(name, leases[0]!);
    for (let turn = 1; turn * heldMs < 70_000; turn++) {
      this.wait(name, leases[turn % 2]);
      this.pass(heldMs);
      this.do("lock.release", { key: this.do("lock.inspect", { name }).holders[0]!.key });
    }
  }

  /** Stops the holder and all waiters, one every 5 s, and starts a replacement for each. */
  deploy(size: number): void {
    for (let n = 0; n < size; n++) {
      this.wait(name);
      this.pass(5_000);
      this.do("lock.release", { key: this.do("lock.inspect", { name }).holders[0]!.key });
    }
  }

  codes(): string[] {
    return this.findings().map(({ code }) => code);
  }
}

describe("a permanent lock", () => {
  // biome-ignore format: one situation per line.
  test.each<[string, (w: Service) => unknown]>([
    ["new processes fail at once", w => w.loop(25, 0)],
    ["new processes fail after a few seconds", w => w.loop(10, 5_000)],
    ["one process fails at once", w => w.loop(25, 0, { lease: w.alive("web1") })],
    ["one process fails after a second", w => w.loop(25, 1_000, { lease: w.alive("web1") })],
    ["two processes fail at once in turn", w => w.takeTurns(300)],
    ["the holders only announce their work", w => w.loop(10, 5_000, { noteMs: 0 })],
    ["the holders always stop at one place", w => w.loop(11, 5_000, { noteMs: 2_000, note: "row 7" })],
    ["the holders report an error after a timeout", w => w.loop(5, 127_000, { error: "timeout" })],
    ["one process reports errors", w => w.loop(10, 5_000, { lease: w.alive("web1"), error: "boom" })],
    ["the holders report an error at one place", w => w.loop(6, 30_000, { noteMs: 2_000, note: "row 7", error: "boom" })],
    ["the holders alternate between three notes", w => w.repeat([..."abcabc"])],
    ["the holders crash", w => w.crash(5, 2 * MINUTE)],
    ["the supervisor waits between restarts", w => [w.loop(4, 0), w.pass(5 * MINUTE), w.term(0)]],
  ])("has a warning if %s", (_, play) => {
    const w = new Service();
    play(w);
    const cause = expect.stringMatching(/holders keep failing.* The last holder was web1/);
    expect(w.findings()).toMatchObject([{ code: "no-holder", severity: "warning", cause }]);
    expect(w.do("diagnosis.explain", { name })).toMatchObject({ needsPerson: true, answer: cause });
  });

  // biome-ignore format: one situation per line.
  test.each<[string, (w: Service) => unknown]>([
    ["the failures last for less than a minute", w => w.loop(15, 0)],
    ["four holders crash", w => w.crash(4, MINUTE)],
    ["crashes are rare", w => w.crash(5, 4 * MINUTE)],
    ["one process hands over every few seconds", w => w.loop(20, 5_000, { lease: w.alive("web1") })],
    ["two processes take short turns", w => w.takeTurns(1_500)],
    ["each process hands over after a while", w => w.loop(10, 10_000)],
    ["the holders report progress", w => w.loop(20, 5_000, { noteMs: 2_000 })],
    ["the holders report progress before an error", w => w.loop(9, MINUTE, { noteMs: 2_000, error: "closed" })],
    ["every holder counts its work from 1", w => w.repeat([..."1234"])],
    ["the holders yield with an error", w => w.loop(9, 30_000, { error: "asked", isAsked: true })],
    ["the holders report errors rarely", w => w.loop(9, 4 * MINUTE, { error: "closed" })],
    ["a hand-over has followed the errors", w => w.loop(5, 30_000, { error: "boom" }).loop(1, 30_000)],
    ["a good term has ended the series", w => w.loop(25, 0).loop(1, MINUTE).loop(1, 0)],
    ["the earlier failures are old", w => [w.loop(25, 0), w.pass(HOUR), w.term(0)]],
    ["the declaration was removed", w => w.loop(25, 0).do("diagnosis.expect", { kind: "lock", name })],
  ])("has no finding if %s", (_, play) => {
    const w = new Service();
    play(w);
    expect(w.codes()).toEqual([]);
    expect(w.do("diagnosis.explain", { name }).findings).toEqual([]);
  });

  test("quotes the last error without its secrets, and takes no error for progress", () => {
    const w = new Service().loop(5, 30_000, { error: "cannot reach postgres://app:hunter2@db" });
    const key = w.hold(name, w.alive("web1"));
    w.pass(30_000);
    w.do("lock.annotate", { key, progress: "the holder failed: redis://a:hunter2@db" });
    expect(w.do("lock.inspect", { name }).holders[0]?.progress).toMatch(/^(?!.*hunter2).*redis/);
    const [finding] = w.findings();
    expect(finding?.cause).toContain('Its error: "cannot reach postgres://app:');
    expect(finding?.cause).not.toContain("hunter2");
  });

  test("has no finding after a rolling deployment and its rollback", () => {
    const w = new Service();
    for (let n = 0; n < 20; n++) w.wait(name);
    w.deploy(20);
    w.deploy(20);
    expect(w.codes()).toEqual([]);
  });

  test("is not judged by the holds before its declaration", () => {
    const w = new Service(false).loop(25, 0);
    w.do("diagnosis.expect", { kind: "lock", name, permanent: true });
    expect(w.codes()).toEqual([]);
  });

  test.each([
    [(w: Service) => w.loop(25, 0), 5_000],
    [(w: Service) => w.crash(5, MINUTE), 70_000],
  ])("keeps its warning until a holder outlasts the failed terms", (play, trialMs) => {
    const w = play(new Service());
    w.hold(name, w.alive("web2"));
    w.pass(trialMs);
    expect(w.codes()).toEqual(["no-holder"]);
    w.pass(trialMs);
    expect(w.codes()).toEqual([]);
  });

  test("loses its warning when the holder reports progress", () => {
    const w = new Service().loop(25, 0);
    const key = w.hold(name, w.alive("web2"));
    w.pass(2_000);
    w.do("lock.annotate", { key, progress: "row 7" });
    expect(w.codes()).toEqual([]);
  });
});

test("the observations are bounded, and a snapshot ends all series", () => {
  const expectations = { lock: { get: () => ({ permanent: true }) } };
  const state = { expectations, clusterTimeMs: 0 } as unknown as ReadonlyState;
  const series = new FailureSeries();
  for (let token = 0; token <= MAX_OBSERVED; token++) {
    series.grantEnded(state, { name: `${token}`, token, heldMs: 0 } as RequestEnd);
    const attempt = {
      name: runLock(job, 1_000),
      token,
      progress: `${token}`,
      progressAfterMs: 2_000,
    };
    series.grantEnded(state, attempt as RequestEnd);
  }
  series.grantEnded(state, {
    name,
    token: -1,
    progress: "a",
    progressAfterMs: 2_000,
  } as RequestEnd);
  expect([-1, 0, 1].map(token => series.hasProgressed(token))).toEqual([false, false, true]);
  expect(["0", "1"].map(lock => series.failedTerms(lock)?.count)).toEqual([undefined, 1]);
  series.restored();
  expect(series.failedTerms("1")).toBeUndefined();
});

class Nightly extends Story {
  constructor() {
    super();
    this.define({ everyMs: 24 * HOUR, retries: 20, maxRunMs: HOUR });
    this.do("job.run", { job });
  }

  /** Waits for the next attempt, and returns the key of its claim. */
  attempt(): string {
    while (this.do("job.runs", { job }).runs[0]?.state === "retrying") this.pass(5_000);
    return this.take();
  }

  progress(key: string): void {
    this.pass(2_000);
    this.do("lock.annotate", { key, progress: "row 7" });
  }

  fail(count: number, work = (_key: string): void => {}): this {
    for (let n = 1; n <= count; n++) {
      const key = this.attempt();
      work(key);
      this.finish(key, "failed", `error ${n}`);
    }
    return this;
  }
}

describe("a run with retries left", () => {
  test("has a warning with its last error from four minutes of failures until it succeeds", () => {
    const s = new Nightly().fail(8);
    expect(s.listed()).toEqual([]);
    s.finish(s.attempt(), "failed", "no route to db");
    expect(s.listed()).toEqual(["run-failed warning"]);
    expect(s.explained().answer).toMatch(/failed 9 times.*on web1. Note: no route to db/);
    const key = s.attempt();
    expect(s.listed()).toEqual(["run-failed warning"]);
    expect(s.finish(key).listed()).toEqual([]);
  });

  test("needs three failures, however slow they are", () => {
    const s = new Nightly();
    const slowly = (): void => s.pass(10 * MINUTE);
    expect(s.fail(2, slowly).listed()).toEqual([]);
    expect(s.fail(1, slowly).listed()).toEqual(["run-failed warning"]);
  });

  test("has a warning if every attempt gets equally far", () => {
    const s = new Nightly();
    expect(s.fail(10, key => s.progress(key)).listed()).toEqual(["run-failed warning"]);
    const key = s.attempt();
    s.pass(2_000);
    s.do("lock.annotate", { key, progress: "row 3" });
    expect(s.listed()).toEqual(["run-failed warning"]);
  });

  test("has no finding during a long attempt that follows quick failures", () => {
    const s = new Nightly().fail(3);
    s.attempt();
    s.pass(10 * MINUTE);
    expect(s.listed()).toEqual([]);
  });

  test("loses its warning when an attempt reports progress, even if that attempt fails", () => {
    const s = new Nightly().fail(9);
    const key = s.attempt();
    s.progress(key);
    expect(s.listed()).toEqual([]);
    expect(s.finish(key, "failed").listed()).toEqual([]);
  });

  test("does not hide the warning about a run that has finally failed", () => {
    const s = new Story().define().run("failed", "disk full");
    s.define({ everyMs: 24 * HOUR, retries: 20, maxRunMs: HOUR }).do("job.run", { job });
    for (let n = 0; n < 3; n++) {
      s.pass(3 * MINUTE);
      s.finish(s.take(), "failed");
    }
    expect(s.explained().answer).toContain("disk full");
  });

  test("is not blamed for the old attempts of a time that is repeated", () => {
    const s = new Story().define({ retries: 3 }).enlist();
    const slot = s.untilDue();
    for (let n = 0; n < 4; n++) s.finish(s.take(), "failed").pass(130_000);
    s.run("done").do("job.request", { job, slot });
    s.take();
    expect(s.listed()).toEqual([]);
  });

  test("is not hidden by the notice about an earlier failure", () => {
    const s = new Story().define().run("failed").run("done");
    s.define({ everyMs: 24 * HOUR, retries: 20, maxRunMs: HOUR }).do("job.run", { job });
    for (let n = 0; n < 3; n++) {
      s.pass(3 * MINUTE);
      s.finish(s.take(), "failed");
    }
    expect(s.explained()).toMatchObject({ needsPerson: true });
  });
});

test("the advice about skipped runs does not suggest the overlap that is already set", () => {
  const s = new Story().define({ overlap: "wait", maxRunMs: HOUR });
  s.start();
  for (let n = 0; n < 3; n++) s.untilDue();
  const advice = expect.stringMatching(/less often, or set overlap to allow if/);
  expect(s.findings()).toMatchObject([{ code: "run-skipped", advice }]);
});
