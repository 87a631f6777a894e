/** The members share the times of backups, and report when the backups stop. */
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeId } from "../../../src/base/ids.js";
import type { LogMember } from "../../../src/log/port/index.js";
import { BackupTimes } from "../../../src/replica/diagnosis/backups/backup-times.js";
import { MAX_BACKUP_TIMES } from "../../../src/replica/diagnosis/members/usage-report.js";
import { HOUR, MINUTE, Situation } from "./situation.js";

const DAY = 24 * HOUR;

class Backups extends Situation {
  /** Moves the wall clocks, which is much cheaper than ticking for days. */
  skip(ms: number): void {
    for (const node of [0, 1, 2]) this.s.wallAheadMs[node] = (this.s.wallAheadMs[node] ?? 0) + ms;
    this.pass(MINUTE);
  }

  /** Takes a backup on each of eight nights. */
  nightly(): this {
    for (let night = 0; night < 8; night++) {
      this.skip(DAY - MINUTE);
      this.s.replicas[night % 2]?.coordinator.backupCompleted();
    }
    return this;
  }

  after(ms: number): string[] {
    this.skip(ms);
    return this.findings()
      .filter(({ code }) => code === "backups-stopped")
      .map(({ severity }) => severity);
  }

  mute(forMs: number, why = "retired"): void {
    this.do("diagnosis.mute", {
      kind: "cluster",
      name: "",
      code: "backups-stopped",
      forMs,
      why,
    });
  }

  get metric(): number | undefined {
    const { counters } = this.s.replicas[2]!.coordinator.status();
    return counters.backup_last_success_timestamp_seconds;
  }
}

test("a cluster without backups has no finding", () => {
  const w = new Backups();
  expect([w.after(60 * DAY), w.metric]).toEqual([[], 0]);
});

test("a member misses a backup that other members serve, until the next backup", () => {
  const w = new Backups().nightly();
  const lastMs = w.s.loop.wallMs() + (w.s.wallAheadMs[0] ?? 0);
  expect(w.after(25 * HOUR)).toEqual([]);
  expect(w.metric).toBeCloseTo(lastMs / 1_000, 1);
  expect(w.after(2 * HOUR)).toEqual(["warning"]);
  expect(w.findings()[0]?.summary).toMatch(/^No backup has been completed for 27 h/);
  w.s.replicas[0]?.coordinator.backupCompleted();
  expect(w.after(0)).toEqual([]);
});

test("an idle member keeps its times current without being asked", () => {
  const w = new Backups().nightly();
  w.findings();
  w.pass(3 * HOUR);
  const before = w.metric ?? 0;
  w.s.replicas[0]?.coordinator.backupCompleted();
  w.pass(2 * MINUTE);
  expect(w.metric).toBeGreaterThan(before);
});

test("the finding returns after a short mute, and after a long mute only for new backups", () => {
  const w = new Backups().nightly();
  w.skip(2 * DAY);
  w.mute(DAY);
  expect([w.after(0), w.after(40 * DAY)]).toEqual([["notice"], ["warning"]]);
  w.mute(DAY, "repairing");
  expect(w.after(2 * DAY)).toEqual(["warning"]);
  w.mute(30 * DAY);
  expect([w.after(0), w.after(31 * DAY)]).toEqual([["notice"], []]);
  expect(w.nightly().after(2 * DAY)).toEqual(["warning"]);
});

test("the times are thinned, bounded and stored whenever they change", () => {
  const written: (readonly number[])[] = [];
  const times = new BackupTimes({ read: () => [HOUR + 5, 7], write: all => written.push(all) });
  times.merge(new Map([[nodeId(2), { backupTimesMs: [7, HOUR + 1] }]]));
  expect(written).toEqual([]);
  times.completed(HOUR + 9.5);
  expect(written).toEqual([[7, HOUR + 9]]);
  for (let hour = 2; hour < 500; hour++) times.completed(hour * HOUR);
  expect([times.all.length, times.all.at(-1)]).toEqual([MAX_BACKUP_TIMES, 499 * HOUR]);
  expect(times.until(200 * HOUR).at(-1)).toBe(201 * HOUR);
});

test("the times are incomplete before a majority has reported", () => {
  const members = [1, 2, 3, 4, 5, 6].map(
    id => ({ id: nodeId(id), role: id > 3 ? "learner" : "voter" }) as LogMember,
  );
  const times = new BackupTimes();
  const afterReport = (id: number): boolean => {
    times.merge(new Map([[nodeId(id), { backupTimesMs: [] }]]));
    return times.isComplete(members);
  };
  expect([afterReport(1), afterReport(4), afterReport(2)]).toEqual([false, false, true]);
});

test("incomplete times cause no finding", () => {
  const w = new Backups().nightly();
  const isComplete = vi.spyOn(BackupTimes.prototype, "isComplete").mockReturnValue(false);
  onTestFinished(() => isComplete.mockRestore());
  expect(w.after(2 * DAY)).toEqual([]);
});
