/** Large commands, which can end a slice after each step. */
import { expect, test } from "vitest";
import { type Command, ENTRY_FORMAT, SINCE } from "../../src/state/index.js";
import { Driver } from "./driver.js";

const COUNT = 600;
const span = { from: "a/", to: "a0" };
const DELETE: Command = { kind: "kv.delete", span };
const TXN: Command = {
  kind: "kv.txn",
  compare: [],
  success: [{ op: "delete", span, endsLocks: true }],
  failure: [],
};
const FIRST = { key: "a/0/00000000000000000002" };
const ownLease = (n: number) => ({ id: (0x100 + n).toString(16), ttlMs: 5_000 });

const FILLINGS = {
  "locks with private leases": n => ({
    kind: "lock.acquire",
    name: `a/${n}`,
    wait: false,
    lease: ownLease(n),
  }),
  "locks on one lease": n => ({ kind: "lock.acquire", name: `a/${n}`, wait: false, lease: "1" }),
  "locks on a private lease": n => ({
    kind: "lock.acquire",
    name: `a/${n}`,
    wait: false,
    lease: n === 0 ? ownLease(0) : ownLease(0).id,
  }),
  "keys with a TTL": n => ({ kind: "kv.put", key: `a/${n}`, value: "", lease: ownLease(n) }),
} satisfies Record<string, (n: number) => Command>;

function filled(filling: keyof typeof FILLINGS): Driver {
  const driver = new Driver({ endedEntriesKept: 10, endedLeasesKept: 10 });
  // Only an older format lets locks share a private lease, but they can outlast the upgrade.
  if (filling === "locks on a private lease") driver.format = SINCE.unsharedPrivateLeases - 1;
  driver.do({ kind: "lease.grant", lease: "1", ttlMs: 5_000 });
  driver.apply(...Array.from({ length: COUNT }, (_, n) => ({ command: FILLINGS[filling](n) })));
  driver.format = ENTRY_FORMAT;
  expect(driver.machine.counters().keys).toBe(COUNT);
  return driver;
}

test.each([
  ["kv.delete", "locks with private leases", DELETE],
  ["kv.delete", "keys with a TTL", DELETE],
  ["kv.delete", "locks on a private lease", DELETE],
  ["kv.delete of the first", "locks on a private lease", { kind: "kv.delete", span: FIRST }],
  ["lock.release of the first", "locks on a private lease", { kind: "lock.release", grant: FIRST }],
  ["lock.break of the first", "locks on a private lease", { kind: "lock.break", grant: FIRST }],
  ["kv.txn", "locks on a private lease", TXN],
  ["kv.txn", "locks on one lease", TXN],
  ["kv.txn", "keys with a TTL", TXN],
  ["lease.revoke", "locks on one lease", { kind: "lease.revoke", lease: "1" }],
  ["lease.expire", "locks on one lease", { kind: "lease.expire", leases: ["1"], asOfIndex: 9 }],
] as const)("%s of %s works in short steps that do not change the outcome", (_, what, command) => {
  const [whole, sliced] = [filled(what), filled(what)];
  const { machine, recorder } = sliced;
  recorder.endsSlices = true;
  const after = { command: { kind: "kv.put", key: "after", value: "" } } as const;
  const payload = whole.entry([{ command }, after]).slice();
  whole.applyBytes(payload);
  machine.apply(machine.appliedIndex + 1, payload, recorder);
  let mostEvents = recorder.events.length;
  while (machine.isHalfApplied) {
    const before = recorder.events.length;
    machine.resume();
    mostEvents = Math.max(mostEvents, recorder.events.length - before);
  }
  expect(mostEvents).toBeLessThanOrEqual(128);
  expect(recorder.take()).toEqual(whole.recorder.take());
  expect(machine.counters().keys).toBe(1);
  // The next entry drops the excess of ended requests and leases.
  for (const driver of [whole, sliced]) driver.apply();
  expect(machine.hash()).toBe(whole.machine.hash());
  expect(machine.state.endedLeases.size + machine.state.endedRequests.size).toBeLessThanOrEqual(20);
});

test("the deadline of a break ends a private lease in short steps, with the same outcome", () => {
  const what = "locks on a private lease";
  const [whole, sliced] = [filled(what), filled(what)];
  for (const driver of [whole, sliced]) {
    driver.do({ kind: "lock.break", grant: FIRST, afterMs: 1_000 });
    driver.nowMs = 3_600_000;
  }
  const { machine, recorder } = sliced;
  recorder.endsSlices = true;
  const payload = whole.entry([]).slice();
  whole.applyBytes(payload);
  machine.apply(machine.appliedIndex + 1, payload, recorder);
  expect(recorder.events.length).toBeLessThanOrEqual(128);
  while (machine.isHalfApplied) machine.resume();
  expect(recorder.take()).toEqual(whole.recorder.take());
  expect(machine.counters().keys).toBe(0);
  expect(machine.hash()).toBe(whole.machine.hash());
});

test("a half-applied state can be neither read nor copied, and takes no further entry", () => {
  const driver = filled("locks on one lease");
  const { machine, recorder } = driver;
  const { revision, appliedIndex } = machine;
  recorder.endsSlices = true;
  machine.apply(appliedIndex + 1, driver.entry([{ command: DELETE }]), recorder);
  while (recorder.events.length === 0) machine.resume();
  const uses = [
    () => machine.state,
    () => machine.revision,
    () => machine.range({ span }),
    () => machine.snapshot(),
    () => machine.keyspace(revision),
    () => machine.apply(appliedIndex + 2, new Uint8Array(0), recorder),
  ];
  for (const use of uses) expect(use).toThrow("half-applied");
  expect([machine.finishedIndex, machine.finishedRevision]).toEqual([appliedIndex, revision]);
});
