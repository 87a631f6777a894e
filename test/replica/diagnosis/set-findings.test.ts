/** A partition set has one finding if it is broken, and none while it is healthy. */
import { expect, it } from "vitest";
import { HOUR, MINUTE, Situation } from "./situation.js";

const name = "feeds";
const count = 12;

class Fleet extends Situation {
  /** The fake log does not tick, so a plan can take ten of the slow ticks. */
  join(owner: string, lease = this.alive(owner), planMs = 15_000): string {
    this.do("partition.join", { name, count, lease });
    this.pass(planMs);
    return lease;
  }

  /** Moves all partitions to their assignees. The former owners take `graceMs` to stop. */
  handOver(graceMs = 0): void {
    const { workers } = this.do("partition.inspect", { name });
    const locks = (of: readonly number[], except: readonly number[]): string[] =>
      of.filter(index => !except.includes(index)).map(index => `${name}/${index}`);
    for (const { lease, assigned, held } of workers)
      for (const lock of locks(assigned, held)) this.wait(lock, lease);
    this.pass(graceMs);
    for (const lock of workers.flatMap(({ assigned, held }) => locks(held, assigned)))
      this.do("lock.release", { key: this.do("lock.inspect", { name: lock }).holders[0]!.key });
  }
}

it("long holds, slow hand-overs and rolling deployments cause no finding", () => {
  const w = new Fleet();
  const start = (planMs?: number): string => {
    const lease = w.join("web", w.alive("web"), planMs);
    w.handOver(20_000);
    return lease;
  };
  let leases = [start(), start(), start()];
  for (let round = 0; round < 2; round++) {
    leases = leases.map(lease => {
      w.do("partition.leave", { name, lease });
      w.pass(MINUTE);
      w.handOver(10 * MINUTE);
      return start(MINUTE);
    });
    w.s.logs.elect(w.s.log(2 - round));
    w.pass(2 * HOUR);
    expect(w.findings()).toEqual([]);
  }
  expect(w.do("diagnosis.history", {}).findings).toEqual([]);
  expect(w.do("diagnosis.explain", { name })).toMatchObject({
    answer: "The set has 12 partitions and 3 workers. Every partition has an owner.",
    command: "holdfast partitions show feeds",
  });
  expect(w.do("diagnosis.explain", { name: "feeds/3" }).findings).toEqual([]);
  expect(w.do("diagnosis.find", { text: "eed" }).matches).toEqual([{ kind: "partitions", name }]);
  expect(w.do("diagnosis.find", { text: "s/3" }).matches).toMatchObject([{ name: "feeds/3" }]);
});

it("two workers that exchange partitions are not a deadlock", () => {
  const w = new Fleet();
  const leases = [w.join("a"), w.join("b")];
  for (let index = 0; index < count; index++) w.hold(`feeds/${index}`, leases[index % 2]!);
  for (const index of [0, 1]) w.wait(`feeds/${index}`, leases[1 - index]);
  w.pass(10 * MINUTE);
  expect(w.findings()).toEqual([]);
});

it("a vanished fleet has one finding at a time, until the set is muted or forgotten", () => {
  const w = new Fleet();
  const leases = ["a", "b"].map(owner =>
    w.join(owner, w.do("lease.grant", { ttlMs: 10 * MINUTE, owner }).lease),
  );
  for (const lease of leases) {
    w.do("lease.keepalive", { leases: [lease] });
    w.pass(15_000);
  }
  w.handOver(6 * MINUTE);
  const summary = "b and 1 other worker are probably dead.";
  expect(w.findings()).toMatchObject([{ code: "holder-silent", name, summary, affectedCount: 12 }]);
  w.pass(4 * MINUTE);
  expect(w.findings()).toEqual([]);
  w.pass(MINUTE);
  const subject = { kind: "partitions", name } as const;
  expect(w.findings()).toMatchObject([
    { ...subject, code: "no-owner", severity: "warning", affectedCount: 12 },
  ]);
  const [later] = w.warningsLater();
  expect(later?.sinceMs, "the age survives a leader change").toBeGreaterThan(2 * HOUR);
  expect(w.do("diagnosis.explain", { name }).answer).toMatch(
    /^12 of 12 .* partitions forget feeds/,
  );
  expect(w.s.replicas[2]!.coordinator.partitionMetrics()).toMatchObject([{ name, unowned: 12 }]);
  w.do("diagnosis.mute", { ...subject, forMs: HOUR, why: "maintenance" });
  expect(w.findings()).toMatchObject([{ severity: "notice" }]);
  expect(w.do("diagnosis.unmute", subject)).toEqual({ unmuted: 1 });
  w.do("partition.forget", { name });
  expect(w.findings()).toEqual([]);
});

it("a worker that acquires nothing is reported even if nobody has asked before", () => {
  const w = new Fleet();
  w.join("a");
  expect(w.warningsLater()).toMatchObject([
    { details: "The set has 1 worker. Not acquired: 0-11." },
  ]);
});

it("functions that have been failing for a minute cause a warning with the last error", () => {
  const w = new Fleet();
  w.join("a");
  w.handOver();
  const report = (index: number, progress: string): void => {
    const { key } = w.do("lock.inspect", { name: `${name}/${index}` }).holders[0]!;
    w.do("lock.annotate", { key, progress });
    w.pass(MINUTE);
  };
  report(0, "failing for 59 s: timeout");
  report(1, "row 7 of 9");
  expect(w.findings()).toEqual([]);
  report(3, "failing for 90 s: timeout");
  report(2, "failing for 60 s: no route to postgres://app:hunter2@db");
  const [finding] = w.findings();
  expect(finding).toMatchObject({
    code: "partitions-failing",
    severity: "warning",
    affectedCount: 2,
  });
  expect(finding?.cause).toMatch(/2 of 12 partitions.*Affected: 2-3.*no route to postgres/);
  expect(finding?.cause).not.toContain("hunter2");
  for (const index of [2, 3]) report(index, "");
  expect(w.findings()).toEqual([]);
});

it("a crash loop does not hide partitions without an owner", () => {
  const w = new Fleet();
  for (let restart = 0; restart < 12; restart++) {
    const lease = w.join("a");
    w.handOver();
    w.do("lease.revoke", { lease });
  }
  expect(w.findings()).toMatchObject([{ code: "no-owner" }]);
});

it("owners that crash repeatedly cause a warning until an owner survives", () => {
  const w = new Fleet();
  const start = (lease: string): void => {
    w.do("partition.join", { name, count, lease });
    for (let index = 0; index < count; index++) w.hold(`feeds/${index}`, lease);
  };
  for (let crashes = 0; crashes < 5; crashes++) {
    expect(w.findings()).toEqual([]);
    start(w.do("lease.grant", { ttlMs: 15_000, owner: "a" }).lease);
    while (w.do("partition.inspect", { name }).workers.length > 0) w.pass(5_000);
  }
  start(w.alive("b"));
  expect(w.findings()).toMatchObject([
    {
      code: "holder-silent",
      severity: "warning",
      summary: expect.stringContaining("crashing"),
      affectedCount: 12,
    },
  ]);
  w.pass(2 * MINUTE);
  expect(w.findings()).toEqual([]);
});

it("a client outside the set that keeps partitions causes one finding", () => {
  const w = new Fleet();
  const lease = w.join("a");
  for (const index of [3, 4]) w.hold(`feeds/${index}`, w.alive("script"));
  for (let index = 0; index < count; index++) w.wait(`feeds/${index}`, lease);
  expect(w.warningsLater()).toMatchObject([
    { code: "wait-long", name, waitingCount: 2, affectedCount: 2, command: "holdfast who feeds/3" },
  ]);
});
