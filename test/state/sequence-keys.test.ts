/** Numbers for keys, compared with a reference model, and their limits. */

import fc from "fast-check";
import { expect, test } from "vitest";
import { budgetsOf, nextDeadlineMs, nextInSequence } from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";

const DAY_MS = 86_400_000;

interface Draw {
  readonly name: string;
  readonly key: string;
  readonly count: number;
  readonly keepMs: number;
}

class Model {
  next: Record<string, number> = {};
  keys: (Draw & { first: number; untilMs: number })[] = [];

  /** Returns the first number of each step, or null if the transaction is rejected. */
  transact(draws: readonly Draw[], nowMs: number): number[] | null {
    this.keys = this.keys.filter(({ untilMs }) => untilMs > nowMs);
    const { next, keys } = structuredClone(this);
    const numbers: number[] = [];
    for (const draw of draws) {
      let known = keys.find(({ name, key }) => name === draw.name && key === draw.key);
      if (known === undefined) {
        known = { ...draw, first: next[draw.name] ?? 1, untilMs: 0 };
        next[draw.name] = known.first + draw.count;
        keys.push(known);
      }
      if (known.count !== draw.count) return null;
      known.untilMs = Math.max(known.untilMs, nowMs + draw.keepMs);
      numbers.push(known.first);
    }
    Object.assign(this, { next, keys });
    return numbers;
  }

  drop(name: string): void {
    this.next[name] = 1;
    this.keys = this.keys.filter(known => known.name !== name);
  }
}

// These names and keys collide if they are simply concatenated.
const name = fc.constantFrom("s", "s0");
const draw = fc.record({
  name,
  key: fc.constantFrom("k", "0k", "\xff"),
  count: fc.constantFrom(1, 1, 1, 1, 3),
  keepMs: fc.constantFrom(1_000, 4_000),
});
const round = fc.record({
  draws: fc.array(draw, { minLength: 1, maxLength: 3 }),
  afterMs: fc.constantFrom(0, 1, 999, 1_000),
  before: fc.constantFrom("", "", "", "set", "drop", "snapshot"),
  name,
});

test("keys behave like the model through expiry, rejections, sets, drops and snapshots", () => {
  const property = fc.property(fc.array(round, { minLength: 10, maxLength: 30 }), rounds => {
    const [driver, model] = [new Driver(), new Model()];
    for (const { draws, afterMs, before, name } of rounds) {
      const next = model.next[name] ?? 1;
      if (before === "snapshot") driver.machine = restored(driver.machine, 4_096);
      if (before === "set") {
        driver.do({ kind: "sequence.set", name, next: next + 5 });
        model.next[name] = next + 5;
      } else if (before === "drop") {
        driver.do({ kind: "sequence.drop", name, next });
        model.drop(name);
      }
      driver.nowMs += afterMs;
      const success = draws.map(one => ({ op: "draw", ...one }) as const);
      const results = model.transact(draws, driver.nowMs)?.map(first => ({ first }));
      expect(driver.do({ kind: "kv.txn", compare: [], success, failure: [] })).toMatchObject(
        results === undefined ? { details: { parameter: "count" } } : { results },
      );
      expect(driver.machine.state.sequenceKeys.records.size).toBe(model.keys.length);
    }
    driver.nowMs += DAY_MS;
    driver.apply();
    expect(driver.machine.counters().sequenceKeyBytes).toBe(0);
  });
  fc.assert(property, { numRuns: cases(100) });
});

const PLAIN = { kind: "sequence.next", name: "s", count: 1 } as const;
const keyed = (key: string) => ({ ...PLAIN, key });

test("keys stay for 30 days, cause no entries, and expire in portions", () => {
  const driver = new Driver();
  for (let n = 0; n < 1_500; n++) driver.do(keyed(`k${n}`));
  expect(nextDeadlineMs(driver.machine.state)).toBe(Number.POSITIVE_INFINITY);
  const sizes = [-1, 0, 0].map(offsetMs => {
    driver.nowMs = 30 * DAY_MS + offsetMs;
    driver.apply();
    return driver.machine.state.sequenceKeys.records.size;
  });
  expect(sizes).toEqual([1_500, 500, 0]);
});

test("a full share rejects only new keys, and uses no number for them", () => {
  const driver = new Driver({ maxStateBytes: 4_000 });
  for (const key of "abc") driver.do(keyed(key));
  expect(driver.do(keyed("d"))).toMatchObject({ code: "STATE_FULL", details: { sequenceKeys: 3 } });
  expect(driver.do(keyed("a"))).toMatchObject({ first: 1 });
  expect(driver.do(PLAIN)).toMatchObject({ first: 4 });
  expect(driver.machine.counters().stateBytes).toBeGreaterThan(900);
  expect(budgetsOf(driver.machine.state)["sequence-keys"].limit).toBe(1_000);
});

test("a full state rejects only new keys", () => {
  const driver = new Driver({ maxStateBytes: 4_000 });
  driver.do(keyed("a"));
  for (let n = 0; n < 40; n++) driver.do({ ...PLAIN, name: `other${n}` });
  expect(driver.do(keyed("b"))).toMatchObject({ code: "STATE_FULL" });
  expect(driver.do(keyed("a"))).toMatchObject({ first: 1 });
});

test("a key in a backup keeps its number when the sequence jumps", () => {
  const driver = new Driver();
  driver.do(keyed("a"));
  driver.do({ kind: "system.restore", quietMs: 0, keepsSequences: false });
  expect(driver.do(keyed("a"))).toMatchObject({ first: 1 });
  expect(nextInSequence(driver.machine.state, "s")).toBeGreaterThan(1e15);
});

test.each([
  ["key", keyed("")],
  ["key", keyed("k".repeat(257))],
  ["key", { ...keyed("k"), item: { queue: "q", token: 1 } }],
  ["keepMs", { ...PLAIN, keepMs: 1_000 }],
  ["keepMs", { ...keyed("k"), keepMs: 0 }],
  ["keepMs", { ...keyed("k"), keepMs: 367 * DAY_MS }],
])("an invalid %s is rejected (%#)", (parameter, command) => {
  expect(new Driver().do(command)).toMatchObject({ details: { parameter } });
});
