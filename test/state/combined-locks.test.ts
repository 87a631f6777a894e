/** Combinations of lock features: several names, shared mode, settings, elections and job runs. */
import { expect, test } from "vitest";
import {
  type Command,
  type CommandResult,
  checkGrant,
  firstHolder,
  inspectLock,
  type RequestIdentity,
} from "../../src/state/index.js";
import { Driver, restored } from "./driver.js";

const code = (result: CommandResult) => (result.kind === "refused" ? result.code : result.kind);

function sessions(driver: Driver, ...leases: string[]): Driver {
  for (const lease of leases) driver.do({ kind: "lease.grant", lease, ttlMs: 60_000 });
  return driver;
}

function acquire(driver: Driver, name: string, lease: string, more: Partial<Command> = {}) {
  const command = { kind: "lock.acquire", name, lease, wait: true, ...more } as Command;
  return driver.do(command);
}

function keyOf(result: CommandResult): string {
  if (result.kind === "granted") return result.grant.key;
  if (result.kind === "waiting") return result.key;
  throw new Error(`expected a place in line, got ${JSON.stringify(result)}`);
}

function snapshotBytes(driver: Driver): number {
  const view = driver.machine.snapshot();
  let bytes = 0;
  for (let slice = view.next(65_536); slice !== null; slice = view.next(65_536))
    bytes += slice.length;
  return bytes;
}

const manyNames = (bytes: number): string[] =>
  Array.from({ length: 64 }, (_, at) => `${"n".repeat(bytes - 2)}${at + 10}`);

// It is first in the queue of the election, but not granted.
test("a candidate that is first and waits for its other names does not lead", () => {
  const driver = sessions(new Driver(), "a", "b");
  acquire(driver, "x", "a");
  const both = acquire(driver, "elect", "b", { names: ["elect", "x"] });
  expect(both.kind).toBe("waiting");
  expect(firstHolder(driver.machine.state, "elect")).toBeUndefined();
  driver.do({ kind: "lock.release", grant: { name: "x", token: 2 } });
  expect(firstHolder(driver.machine.state, "elect")).toMatchObject({
    key: keyOf(both),
    lease: "b",
  });
});

// If each request stored all keys, 64 long names would push everything else out of the history.
test("the cost of many names grows with their number, and not with its square", () => {
  for (const bytes of [40, 4_000]) {
    const driver = sessions(new Driver(), "a");
    const before = driver.machine.counters();
    const names = manyNames(bytes);
    acquire(driver, names[0] ?? "", "a", { names });
    const after = driver.machine.counters();
    // Each record has its own key and the list of all; the others also have the first one's key.
    const most = 64 * (4 * (bytes + 21) + 700);
    const surcharges = driver.machine.state.surcharge;
    expect(surcharges).toBeLessThan(64 * (bytes + 1_000));
    expect(after.stateBytes - before.stateBytes - surcharges).toBeLessThan(most);
    expect(after.historyBytes - before.historyBytes).toBeLessThan(most);
    expect(snapshotBytes(driver)).toBeLessThan(2 * most);
    const copy = new Driver();
    copy.machine = restored(driver.machine, 10_000);
    expect(copy.machine.hash()).toBe(driver.machine.hash());
    // All of them are released, whichever is named.
    const last = inspectLock(copy.machine.state, names[63] ?? "", 1).holders[0]?.key ?? "";
    expect(code(copy.do({ kind: "lock.release", grant: { key: last } }))).toBe("released");
    expect(copy.machine.counters().entries).toBe(0);
  }
});

test("stored responses with many names count with their size", () => {
  const driver = sessions(new Driver(), "a");
  const names = manyNames(4_000);
  for (let number = 1; number <= 4; number++) {
    const request: RequestIdentity = { client: "00000000000000c1", number, low: 1 };
    const command = { kind: "lock.acquire", name: names[0] ?? "", names, lease: "a", wait: false };
    const grant = { key: keyOf(driver.do(command as Command, request)) };
    expect(code(driver.do({ kind: "lock.release", grant }))).toBe("released");
  }
  // Their names and their keys, four times; nothing else remains of them.
  expect(driver.machine.counters().stateBytes).toBeGreaterThan(4 * 64 * 2 * 4_000);
});

test("the keys of all asked holders count in the stored response", () => {
  const driver = sessions(new Driver(), "a");
  const name = "s".repeat(400);
  for (let i = 0; i < 300; i++) acquire(driver, name, "a", { mode: "permit", permits: 400 });
  const yields: Command = { kind: "lock.yield", grant: { name }, graceMs: 0 };
  driver.do(yields);
  const before = driver.machine.counters().stateBytes;
  const answer = driver.do(yields, { client: "00000000000000c1", number: 1, low: 1 });
  const keys = answer.kind === "yieldAsked" ? answer.keys : [];
  expect(keys).toHaveLength(300);
  const kept = driver.machine.counters().stateBytes - before;
  // Or it is not stored at all, because it is too large.
  const isKept = code(driver.do(yields, { client: "00000000000000c1", number: 1, low: 1 }));
  expect(isKept).toBe("REQUEST_EXPIRED");
  expect(kept).toBeLessThan(1_000);
});

test("more holders than one command can ask are refused as a whole", () => {
  const driver = sessions(new Driver(), "a");
  const limit = driver.machine.limits.maxMovesPerCommand;
  const more = { mode: "permit", permits: limit + 2 } as const;
  for (let i = 0; i < limit; i++) acquire(driver, "s", "a", more);
  const yields: Command = { kind: "lock.yield", grant: { name: "s" }, graceMs: 0 };
  expect(driver.do(yields)).toMatchObject({ kind: "yieldAsked" });
  acquire(driver, "s", "a", more);
  expect(driver.do(yields)).toMatchObject({ code: "TOO_MANY_KEYS", details: { limit } });
});

test("a reader's token identifies no single reader, also during another one's lock delay", () => {
  const driver = sessions(new Driver(), "a", "b");
  driver.do({ kind: "lock.configure", name: "r", lockDelayMs: 10_000 });
  const first = acquire(driver, "r", "a", { mode: "shared" });
  const second = acquire(driver, "r", "b", { mode: "shared" });
  driver.do({ kind: "lease.expire", leases: ["a"], asOfIndex: 1_000 });
  const token = first.kind === "granted" ? first.grant.token : 0;
  const breaks: Command = { kind: "lock.break", grant: { name: "r", token } };
  expect(code(driver.do(breaks))).toBe("AMBIGUOUS_GRANT");
  expect(checkGrant(driver.machine.state, { key: keyOf(second) })).toMatchObject({ held: true });
  // Without another holder the request is unambiguous.
  driver.do({ kind: "lock.release", grant: { key: keyOf(second) } });
  expect(driver.do(breaks)).toMatchObject({ kind: "broken", broken: true });
  expect(inspectLock(driver.machine.state, "r", 1).holderCount).toBe(0);
});

// Otherwise a run could be claimed although the settings of its lock forbid it.
test("a run is claimed by the settings of its lock", () => {
  const driver = sessions(new Driver(), "a", "b");
  const claim = (slot: number): Command => ({
    kind: "slot.claim",
    job: "job",
    slot,
    lease: "a",
    onAbandon: "reclaim",
  });
  const line = (slot: number): string => `job/${String(slot).padStart(20, "0")}`;
  driver.do({ kind: "lock.configure", name: line(5), permits: 2 });
  expect(code(driver.do(claim(5)))).toBe("RULE_MISMATCH");
  driver.do({ kind: "lock.configure", name: line(6), maxHoldMs: 1_000 });
  const held = driver.do(claim(6));
  driver.nowMs += 1_000;
  driver.do({ kind: "kv.put", key: "k", value: "" });
  expect(checkGrant(driver.machine.state, { key: keyOf(held) })).toMatchObject({
    reason: "overdue",
  });
});

test("finishing a shared grant is refused with the error that all operations have for it", () => {
  const driver = sessions(new Driver(), "a");
  const reader = acquire(driver, "r", "a", { mode: "shared" });
  const token = reader.kind === "granted" ? reader.grant.token : 0;
  const grant = { name: "r", token };
  const finish: Command = { kind: "slot.finish", grant, outcome: "done" };
  expect(code(driver.do(finish))).toBe("AMBIGUOUS_GRANT");
});

test("a request that only waited is not shown among a lock's recent grants", () => {
  const driver = sessions(new Driver(), "a", "b");
  const held = keyOf(acquire(driver, "m", "a"));
  for (let i = 0; i < 20; i++)
    driver.do({ kind: "lock.cancel", key: keyOf(acquire(driver, "m", "b")) });
  driver.do({ kind: "lock.release", grant: { key: held } });
  expect(inspectLock(driver.machine.state, "m", 1).recent.map(({ key }) => key)).toEqual([held]);
  expect(inspectLock(restored(driver.machine, 1_000).state, "m", 1).recent).toHaveLength(1);
});

test("no leader's clock can create a deadline beyond the greatest integer", () => {
  const driver = sessions(new Driver(), "a");
  driver.do({ kind: "lock.configure", name: "m", maxHoldMs: 60_000 });
  driver.wallAheadMs = 0;
  driver.nowMs = Number.MAX_SAFE_INTEGER;
  expect(acquire(driver, "m", "a").kind).toBe("granted");
  expect(restored(driver.machine, 1_000).hash()).toBe(driver.machine.hash());
});
