/** A command that throws when it is applied can be skipped alone, whatever part of it throws. */
import { expect, test, vi } from "vitest";
import { DeadlineHeap } from "../../src/base/deadline-heap.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import {
  type Change,
  CommandFailure,
  inspectLock,
  leaseEndReason,
  nextDeadlineMs,
  readKey,
  StateMachine,
} from "../../src/state/index.js";
import { Driver, restored, type Step } from "./driver.js";

const put = (key: string): Step => ({ command: { kind: "kv.put", key, value: "1" } });

/** A fault of the state machine, by one of the calls that it makes within a command. */
function faulty(driver: Driver, isHit: (what: Change | number) => boolean): void {
  const { recorder } = driver;
  const wrote = recorder.wrote.bind(recorder);
  const answer = recorder.answer.bind(recorder);
  recorder.wrote = change => {
    if (isHit(change)) throw new Error("a bug");
    wrote(change);
  };
  recorder.answer = (boot, number, result) => {
    if (isHit(number)) throw new Error("a bug");
    answer(boot, number, result);
  };
}

/** Applies the entries to a new machine, as a node does that is started again. */
function replay(driver: Driver, entries: readonly Uint8Array[], skipped: readonly string[]) {
  driver.machine = new StateMachine(nodeBytes);
  driver.machine.skip(skipped);
  driver.recorder.take();
  for (const entry of entries) driver.applyBytes(entry);
  return driver.recorder.take();
}

function failureOf(apply: () => unknown): CommandFailure {
  try {
    apply();
  } catch (error) {
    if (error instanceof CommandFailure) return error;
    throw error;
  }
  throw new Error("nothing was thrown");
}

const keys = ({ machine }: Driver) =>
  ["a", "b", "c", "d"].filter(key => {
    const found = readKey(machine.state, key);
    return found.kind === "record" && found.record !== null;
  });

test("only the failing command of an entry is skipped, and answered", () => {
  const driver = new Driver();
  faulty(driver, what => typeof what === "object" && what.key === "b");
  const entries = [driver.entry([put("a"), put("b"), put("c")]), driver.entry([put("d")])];
  const failure = failureOf(() => replay(driver, entries, []));
  expect(failure).toMatchObject({ index: 1, kind: "kv.put", id: expect.stringMatching(/^1\.2\./) });

  const events = replay(driver, entries, [failure.id]);
  expect(keys(driver)).toEqual(["a", "c", "d"]);
  expect(events.flatMap(one => (one.event === "answer" ? [one.result.kind] : []))).toEqual([
    "put",
    "refused",
    "put",
    "put",
  ]);
  expect(driver.machine.skipped).toEqual([failure.id]);
  expect(restored(driver.machine, 100).skipped).toEqual([failure.id]);
  expect(restored(driver.machine, 100).hash()).toBe(driver.machine.hash());
});

test("an id that names another command skips nothing", () => {
  const driver = new Driver();
  const entries = [driver.entry([put("a"), put("b")])];
  replay(driver, entries, ["1.2.00000000", "1.3.00000000", "2.1.00000000"]);
  expect(keys(driver)).toEqual(["a", "b"]);
  expect(driver.machine.skipped).toEqual([]);
});

test("a command that throws although it is refused is passed over", () => {
  const driver = new Driver();
  faulty(driver, what => what === 2);
  const entries = [driver.entry([put("a"), put("b"), put("c")])];
  const first = failureOf(() => replay(driver, entries, [])).id;
  const second = failureOf(() => replay(driver, entries, [first])).id;
  expect(second).not.toBe(first);
  replay(driver, entries, [first, second]);
  expect(keys(driver)).toEqual(["a", "c"]);
});

test("deadlines that throw are postponed by an hour", () => {
  const driver = new Driver();
  const entries = [
    driver.entry([
      { command: { kind: "lock.configure", name: "l", maxHoldMs: 1_000 } },
      { command: { kind: "lease.grant", lease: "1", ttlMs: 60_000, owner: "" } },
      { command: { kind: "lock.acquire", name: "l", lease: "1", wait: false } },
    ]),
  ];
  replay(driver, entries, []);
  expect(inspectLock(driver.machine.state, "l", 1).holderCount).toBe(1);
  faulty(driver, what => typeof what === "object" && what.cause === "overdue");
  driver.nowMs = 5_000;
  entries.push(driver.entry([put("a")]));
  const failure = failureOf(() => replay(driver, entries, []));
  expect(failure).toMatchObject({ index: 2, kind: "what is due" });

  replay(driver, entries, [failure.id]);
  expect(keys(driver)).toEqual(["a"]);
  expect(nextDeadlineMs(driver.machine.state)).toBe(5_000 + 3_600_000);
  expect(nextDeadlineMs(restored(driver.machine, 100).state)).toBe(5_000 + 3_600_000);
});

test("what is kept for a time is forgotten while deadlines are postponed", () => {
  const driver = new Driver();
  const entries = [
    driver.entry([
      { command: { kind: "lease.grant", lease: "a1", ttlMs: 5_000 } },
      { command: { kind: "lease.revoke", lease: "a1" } },
    ]),
  ];
  const throwing = vi.spyOn(DeadlineHeap.prototype, "nextDeadline").mockImplementation(() => {
    throw new Error("a bug");
  });
  const { id } = failureOf(() => replay(driver, entries, []));
  throwing.mockRestore();
  replay(driver, entries, [id]);
  expect(leaseEndReason(driver.machine.state, "a1")).toBe("revoked");
  driver.nowMs = 1_200_000;
  driver.apply(put("a"));
  expect(leaseEndReason(driver.machine.state, "a1")).toBeUndefined();

  // Unless that throws as well.
  replay(driver, entries, [`${id}.unrecorded`]);
  driver.apply(put("a"));
  expect(leaseEndReason(driver.machine.state, "a1")).toBe("revoked");
});

test("leases whose expiry was skipped are not to expire for an hour", () => {
  const driver = new Driver();
  const grant = { kind: "lease.grant", lease: "a1", ttlMs: 5_000 } as const;
  const entries = [driver.entry([{ command: grant }])];
  driver.nowMs = 6_000;
  entries.push(
    driver.entry([{ command: { kind: "lease.expire", leases: ["a1", "a2"], asOfIndex: 1 } }]),
  );
  driver.recorder.leaseEnded = () => {
    throw new Error("a bug");
  };
  const { id, kind } = failureOf(() => replay(driver, entries, []));
  expect(kind).toBe("lease.expire");
  replay(driver, entries, [id]);
  const isPostponed = () =>
    [driver.machine, restored(driver.machine, 100)].map(machine => machine.isExpiryPostponed("a1"));
  expect(driver.machine.isExpiryPostponed("b1")).toBe(false);
  expect(isPostponed()).toEqual([true, true]);
  driver.nowMs += 3_600_000;
  driver.apply(put("a"));
  expect(isPostponed()).toEqual([false, false]);
});

test("limits whose change was skipped are not to be changed for an hour", () => {
  const driver = new Driver();
  const entries = [
    driver.entry([{ command: { kind: "system.configure", historyRevisions: 5 } }, put("a")]),
  ];
  faulty(driver, what => what === 1);
  const { id, kind } = failureOf(() => replay(driver, entries, []));
  expect(kind).toBe("system.configure");
  driver.recorder.answer = () => {};
  replay(driver, entries, [id]);
  const arePostponed = () =>
    [driver.machine, restored(driver.machine, 100)].map(machine => machine.areLimitsPostponed);
  expect(arePostponed()).toEqual([true, true]);
  driver.nowMs += 3_600_000;
  driver.apply(put("a"));
  expect(arePostponed()).toEqual([false, false]);
});
