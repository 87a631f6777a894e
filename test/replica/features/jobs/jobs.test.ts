/** Jobs whose schedule is stored in the cluster: which runs start, and what is recorded. */
import { describe, expect, test } from "vitest";
import { JobWorld } from "../../job-world.js";

describe("a run", () => {
  test("starts on time on one of the waiting workers", () => {
    const s = new JobWorld();
    const waits = [1, 2, 3].map(node => s.worker(`w${node}`, node).wait());
    s.at(9.999);
    expect(waits.filter(({ outcome }) => outcome !== null)).toEqual([]);
    s.at(10.01);
    expect(waits.filter(({ outcome }) => outcome !== null)).toMatchObject([
      { outcome: { result: { slot: s.zeroMs + 10_000, attempt: 1 } } },
    ]);
  });

  test("waits for a worker until the next run is due", () => {
    const s = new JobWorld();
    s.at(45);
    expect(s.records()).toEqual(["10-30 missed", "40 due"]);
    const a = s.worker("a");
    a.finish(a.claim());
    s.at(65);
    expect(s.records()).toEqual(["10-30 missed", "40 done a:done", "50 missed", "60 due"]);
  });

  test("is missed after `late`, which does not limit a takeover", () => {
    const s = new JobWorld({ lateMs: 2_000 });
    s.at(12.1);
    expect(s.records()).toEqual(["10 missed"]);
    const [a, b] = [s.worker("a"), s.worker("b")];
    a.claim();
    s.at(25);
    a.die();
    expect(b.claim()).toMatchObject({ slot: s.zeroMs + 20_000, attempt: 2 });
  });

  test("is taken over with a higher token, at most twice", () => {
    const s = new JobWorld();
    const tokens = ["a", "b", "c"].map(owner => {
      const worker = s.worker(owner);
      const { token } = worker.claim();
      worker.die();
      return token;
    });
    expect(tokens).toEqual([...new Set(tokens)].sort((x, y) => x - y));
    expect(s.records()).toEqual(["10 abandoned a:abandoned b:abandoned c:abandoned"]);
    expect(s.code(s.claimAt(10))).toBe("SLOT_CLOSED");
  });

  test("is not taken over with onAbandon: close", () => {
    const s = new JobWorld({ onAbandon: "close" });
    const a = s.worker("a");
    a.claim();
    a.die();
    expect(s.records()).toEqual(["10 abandoned a:abandoned"]);
  });

  test("is retried after growing delays, until a later run is due", () => {
    const s = new JobWorld({ retries: 10 });
    const a = s.worker("a");
    const startedAt = [1, 2, 3, 4].map(() => {
      a.finish(a.claim(), "failed");
      return Math.floor((s.loop.wallMs() - s.zeroMs) / 1000);
    });
    expect(startedAt).toEqual([10, 11, 13, 17]);
    expect(s.records()).toEqual(["10 retrying a:failed a:failed a:failed a:failed"]);
    s.at(21);
    expect(s.records()).toEqual(["10 failed a:failed a:failed a:failed a:failed", "20 due"]);
  });

  test("fails for good when its retries are used up", () => {
    const s = new JobWorld({ retries: 1 });
    const a = s.worker("a");
    a.finish(a.claim(), "failed");
    a.finish(a.claim(), "failed");
    expect(s.records()).toEqual(["10 failed a:failed a:failed"]);
  });

  test("that is given back unused counts as no attempt", () => {
    const s = new JobWorld();
    const a = s.worker("a");
    a.finish(a.claim(), "unused");
    expect(s.worker("b").claim()).toMatchObject({ slot: s.zeroMs + 10_000, attempt: 1 });
  });

  test("is skipped if a lock has its name, so that workers do not ask for ever", () => {
    const s = new JobWorld();
    const name = `report/${String(s.zeroMs + 10_000).padStart(20, "0")}`;
    s.result(s.client().call("lock.acquire", { name, ttlMs: 600_000 }));
    expect(s.worker("a").claim().slot).toBe(s.zeroMs + 20_000);
    expect(s.records()).toEqual(["10 skipped", "20 running a:running"]);
  });
});

test.each([
  ["skip", ["10 done a:done", "20-30 skipped"]],
  ["wait", ["10 done a:done", "20 skipped", "30 running b:running"]],
  ["allow", ["10 done a:done", "20 running b:running", "30 due"]],
] as const)("overlap: %s", (overlap, records) => {
  const s = new JobWorld({ overlap });
  const a = s.worker("a");
  const first = a.claim();
  s.worker("b", 2).wait();
  s.at(35);
  a.finish(first);
  s.at(36);
  expect(s.records()).toEqual(records);
});

describe("a definition", () => {
  test("that differs only in spelling changes nothing", () => {
    const s = new JobWorld({ cron: "0 3 * * MON", tz: "Europe/Berlin", by: "a" });
    expect(s.define({ cron: " 0  3 * * mon", tz: "europe/berlin", by: "b" })).toBe(false);
    expect(s.define({ ifAbsent: true })).toBe(false);
    expect(s.do("job.get")).toMatchObject({ changedBy: "a", definition: { cron: "0 3 * * mon" } });
  });

  test.each([
    [{ cron: "61 * * * *" }, /61/],
    [{ cron: "* * * * *", tz: "Europe/Berlim" }, /Europe\/Berlim/],
  ])("that is wrong is rejected and changes nothing: %j", (wrong, message) => {
    const s = new JobWorld();
    const asked = s.client().call("job.define", { job: "report", ...wrong });
    expect(s.code(asked)).toBe("INVALID_PARAMETER");
    expect(asked.outcome).toMatchObject({ failure: { message: expect.stringMatching(message) } });
    expect(s.do("job.get").definition?.everyMs).toBe(10_000);
  });

  test("applies from now on, and a run that is due stays due", () => {
    const s = new JobWorld();
    s.at(15);
    s.define({ cron: "*/2 * * * * *" });
    expect(s.records()).toEqual(["10 due"]);
    s.at(16.5);
    expect(s.records()).toEqual(["10 missed", "16 due"]);
  });
});

test("a pause records the times, survives a definition, and is not made up for", () => {
  const s = new JobWorld();
  const wait = s.worker("a").wait();
  expect(s.do("job.pause", { ifNoWorker: true }).changed).toBe(false);
  expect(s.do("job.pause", { by: "ana", why: "migration" }).changed).toBe(true);
  s.define({ retries: 1 });
  s.at(35);
  expect(s.do("job.get").paused).toMatchObject({ by: "ana", why: "migration" });
  s.do("job.resume");
  expect(s.result(wait).slot).toBe(s.zeroMs + 40_000);
  expect(s.records()).toEqual(["10-30 paused", "40 running a:running"]);
});

test("a manual run ignores a pause and obeys overlap", () => {
  const s = new JobWorld();
  s.do("job.pause");
  const { slot } = s.do("job.run");
  expect(s.do("job.run")).toEqual({ slot, state: "due" });
  expect(s.worker("a").claim().slot).toBe(slot);
  expect(s.do("job.run").state).toBe("skipped");
  expect(s.records()).toEqual(["manual running a:running", "manual skipped"]);
});

describe("a worker", () => {
  test("is listed until it cancels its wait or its lease ends", () => {
    const s = new JobWorld();
    const [a, b] = [s.worker("a"), s.worker("b", 2)];
    const wait = a.wait({ idempotencyKey: "k" });
    b.wait();
    const owners = () => s.do("job.get").workers.map(({ owner }) => owner);
    s.at(5);
    expect(owners()).toEqual(["a", "b"]);
    wait.call.cancel();
    expect(s.code(wait)).toBe("CANCELLED");
    b.die();
    expect(owners()).toEqual([]);
  });

  test("that repeats its request gets the same claim", () => {
    const s = new JobWorld({ overlap: "allow" });
    const a = s.worker("a");
    const first = s.result(a.wait({ idempotencyKey: "k" }));
    s.at(25);
    const { key, slot } = first;
    expect(s.result(a.wait({ idempotencyKey: "k" }))).toMatchObject({ key, slot });
  });

  test("learns at once that its lease has ended", () => {
    const s = new JobWorld();
    const a = s.worker("a", 2);
    const wait = a.wait();
    s.at(2);
    a.die();
    s.at(3);
    expect(wait.outcome).toMatchObject({ failure: { code: "LEASE_ENDED" } });
  });

  test("learns that the job was forgotten", () => {
    const s = new JobWorld();
    const wait = s.worker("a", 2).wait();
    s.at(5);
    s.do("job.forget");
    expect(s.code(wait)).toBe("NO_SUCH_JOB");
    expect(s.code(s.client().call("job.get", { job: "report" }))).toBe("NO_SUCH_JOB");
  });

  test("that does not wait is told that no run is due", () => {
    const s = new JobWorld();
    expect(s.code(s.client().call("job.claim", { job: "report", ttlMs: 5_000 }))).toBe(
      "NO_RUN_DUE",
    );
  });
});

describe("hosts with their own timer", () => {
  test("and workers do not both get a run, even if the host is early", () => {
    const s = new JobWorld();
    const wait = s.worker("a").wait();
    s.at(8);
    s.result(s.claimAt(10, { owner: "host" }));
    s.at(15);
    expect(wait.outcome).toBeNull();
    expect(s.records()).toEqual(["10 running host:running"]);
  });

  test("obey the definition only with asJob", () => {
    const s = new JobWorld({ external: true });
    s.do("job.pause");
    s.at(11);
    expect(s.code(s.claimAt(10, { asJob: true }))).toBe("SLOT_CLOSED");
    expect(s.code(s.claimAt(10))).toBe("ok");
    expect(s.do("job.get").outsideClaim).toBeUndefined();
    s.result(s.claimAt(11, { owner: "old" }));
    expect(s.do("job.get").outsideClaim).toMatchObject({ owner: "old" });
  });

  test("can make up for a missed time with retry, and the other times stay on record", () => {
    const s = new JobWorld({ external: true });
    s.at(45);
    expect(s.code(s.claimAt(10, { asJob: true }))).toBe("SLOT_CLOSED");
    s.result(s.claimAt(10, { asJob: true, retry: true, owner: "host" }));
    expect(s.records()).toEqual(["10 running host:running", "20-30 missed", "40 due"]);
  });

  test("leave a record when they are killed, and the run can still be claimed", () => {
    const s = new JobWorld({ external: true });
    s.at(11);
    s.result(s.claimAt(10, { owner: "host", asJob: true, ttlMs: 1_000 }));
    s.at(15);
    expect(s.records()).toEqual(["10 abandoned host:abandoned"]);
    expect(s.result(s.client().call("slot.list", { job: "report" })).runs).toEqual([]);
    expect(s.code(s.claimAt(10, { asJob: true }))).toBe("ok");
  });
});

test("the outcome of a run is kept even if it outlasts the remembered runs", () => {
  const s = new JobWorld({ overlap: "allow" }, 1, { slotsPerJob: 2 });
  const a = s.worker("a");
  const long = a.claim();
  for (let run = 0; run < 4; run++) a.finish(a.claim());
  a.finish(long, "failed");
  a.finish(a.claim());
  expect(s.records()).toEqual(["10 failed a:failed", "50 done a:done", "60 done a:done"]);
});

test("pages of runs and of jobs have no gaps", () => {
  const s = new JobWorld();
  const a = s.worker("a");
  for (const seconds of [25, 55, 85]) {
    s.at(seconds);
    a.finish(a.claim());
  }
  const slots: number[] = [];
  for (let more = true; more; ) {
    const page = s.do("job.runs", { limit: 1, before: slots.at(-1) ?? 2 ** 50 });
    slots.push(...page.runs.map(({ slot }) => slot));
    more = page.more;
  }
  expect(slots.map(slot => (slot - s.zeroMs) / 1000)).toEqual([80, 60, 50, 30, 20, 10]);
  s.define({ job: "a" });
  s.result(s.claimAt(1, { job: "plain", ttlMs: 1_000 }));
  s.at(88);
  const list = (after: string) => s.result(s.client().call("job.list", { after, limit: 2 }));
  expect(list("")).toMatchObject({ jobs: [{ job: "a" }, { job: "plain" }], next: "plain" });
  expect(list("plain")).toMatchObject({ jobs: [{ job: "report" }], more: false });
});
