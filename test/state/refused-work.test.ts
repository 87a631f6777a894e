/**
 * A refused command changes nothing, so a client can put thousands of copies into one entry. The
 * work of refusing them must count against the entry's budget like any other work.
 */
import { describe, expect, test } from "vitest";
import {
  type Command,
  type Compare,
  estimateWork,
  type TxnStep,
  viewWorkQueue,
} from "../../src/state/index.js";
import { ENTRY_WORK, MAX_WORK } from "../../src/state/kernel/work.js";
import { Driver } from "./driver.js";
import { visits } from "./visits.js";

const KEYS = 2_000;
const COPIES = 300;
const span = { from: "d/", to: "d0" };
const LOCK_KEY = "a/00000000000000000002";

const txn = (success: TxnStep[], compare: Compare[] = []): Command => ({
  kind: "kv.txn",
  compare,
  success,
  failure: [],
});
const FAILING: TxnStep = { op: "put", key: "absent", value: "", keepValue: true };

/** The lock `a` has the directory `d/` on its lease, with `KEYS` keys below it. */
function filled(): Driver {
  const driver = new Driver({ maxRangeBytes: 100 * KEYS, maxRangeItems: KEYS });
  driver.do({ kind: "lock.acquire", name: "a", lease: { id: "1", ttlMs: 9_000 }, wait: true });
  driver.do(txn([{ op: "put", key: "d/", value: "", lease: "1", isDirectory: true }]));
  driver.apply(
    ...Array.from({ length: KEYS }, (_, i) => ({
      command: { kind: "kv.put", key: `d/${i}`, value: "v".repeat(101) } as const,
    })),
  );
  return driver;
}

test.each<[string, Command]>([
  ["a transaction that deletes a range and fails", txn([{ op: "delete", span }, FAILING])],
  [
    "a transaction that deletes a directory and fails",
    txn([{ op: "delete", span: { key: LOCK_KEY } }, FAILING]),
  ],
  ["a delete whose response is too large", { kind: "kv.delete", span, prev: true }],
  ["the same delete in a transaction", txn([{ op: "delete", span, prev: true }])],
  ["a transaction that reads a range", txn([{ op: "range", query: { span } }, FAILING])],
  ["a range that must not be truncated", txn([{ op: "range", query: { span, whole: true } }])],
  ["a comparison of a range", txn([FAILING], [{ target: "version", span, op: ">", to: 0 }])],
])("many copies of %s stay within the budget of their entry", (_, command) => {
  const driver = filled();
  const copies = Array.from({ length: COPIES }, () => ({ command }));
  expect(visits(() => driver.apply(...copies))).toBeLessThan(2 * MAX_WORK);
  expect(driver.machine.counters().keys).toBe(KEYS + 2);
});

describe("a step that keeps locks", () => {
  const LOCKS = 1_000;
  function locked(): Driver {
    const driver = new Driver();
    driver.do({ kind: "lease.grant", lease: "1", ttlMs: 9_000 });
    for (let i = 0; i < LOCKS; i++)
      driver.do({ kind: "lock.acquire", name: `d/${i}`, lease: "1", wait: true });
    return driver;
  }

  test("stays within the budget of its entry", () => {
    const driver = locked();
    const copies = Array.from({ length: 1_000 }, () => ({
      command: txn([{ op: "delete", span }]),
    }));
    expect(visits(() => driver.apply(...copies))).toBeLessThan(2 * MAX_WORK);
  });

  test("counts them as scanned", () => {
    const deletes = Array<TxnStep>(101).fill({ op: "delete", span });
    expect(locked().do(txn(deletes))).toMatchObject({ code: "TOO_MANY_KEYS" });
  });
});

test("a small command is not refused because of the refused commands before it", () => {
  const driver = filled();
  const wasteful = { command: txn([{ op: "delete", span }, FAILING]) };
  const small = txn([
    { op: "delete", span: { key: "d/1" } },
    { op: "range", query: { span, limit: 10 } },
  ]);
  const events = driver.apply(wasteful, wasteful, wasteful, { command: small });
  expect(events.flatMap(one => (one.event === "answer" ? [one.result] : []))).toMatchObject([
    { code: "NO_SUCH_KEY" },
    { code: "NO_SUCH_KEY" },
    { code: "STATE_FULL", details: { work: MAX_WORK } },
    { kind: "txn" },
  ]);
});

test.each([
  { kind: "queue.purge", name: "q", ids: [], onlyDead: false },
  { kind: "queue.purgeWaiting", name: "q", ids: [], beforeId: 0 },
] as const)(
  "$kind beyond the budget of its entry is refused without listing the items",
  command => {
    const driver = filled();
    const items = Array.from({ length: 100 }, () => ({ value: "" }));
    for (let i = 0; i < 5; i++) driver.do({ kind: "queue.push", name: "q", items });
    const wasteful = { command: txn([{ op: "delete", span }, FAILING]) };
    const purge = { command };
    const steps = [wasteful, wasteful, ...Array.from({ length: COPIES }, () => purge)];
    expect(visits(() => driver.apply(...steps))).toBeLessThan(MAX_WORK);
    expect(viewWorkQueue(driver.machine.state, "q").counts.ready).toBe(500);
  },
);

test("invalid requests to all holders of a semaphore count against the budget", () => {
  const driver = new Driver();
  const permit = { kind: "lock.acquire", name: "m", mode: "permit", permits: 1_000 } as const;
  driver.apply(
    ...Array.from({ length: 1_000 }, (_, i) => ({
      command: { ...permit, lease: { id: (i + 1).toString(16), ttlMs: 9_000 }, wait: true },
    })),
  );
  const command: Command = { kind: "lock.yield", grant: { name: "m" }, graceMs: 1, to: "absent" };
  const events = driver.apply(...Array.from({ length: 6 }, () => ({ command })));
  expect(events.slice(-2)).toMatchObject([
    { result: { code: "NOT_IN_LINE" } },
    { result: { code: "STATE_FULL" } },
  ]);
});

describe("the estimate of a transaction", () => {
  test("includes the records that its ranges return", () => {
    const { machine } = filled();
    expect(estimateWork(machine.state, txn([{ op: "range", query: { span } }]))).toBe(KEYS);
  });

  test("stops examining deletes once the transaction needs an entry of its own", () => {
    const { machine } = filled();
    const deletes = Array<TxnStep>(128).fill({ op: "delete", span: { key: LOCK_KEY } });
    expect(visits(() => estimateWork(machine.state, txn(deletes)))).toBeLessThan(10_000);
    expect(estimateWork(machine.state, txn(deletes))).toBeGreaterThanOrEqual(ENTRY_WORK);
  });
});
