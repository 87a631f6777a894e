/** Items whose workers die with them again and again: one of them may be what kills. */
import "../seed.js";
import fc from "fast-check";
import { expect, test } from "vitest";
import { type Command, claimedItems, listQueueItems } from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";

const Q = "q";
const push = (values: readonly string[]): Command => ({
  kind: "queue.push",
  name: Q,
  items: values.map(value => ({ value })),
});
const claim = (lease: string, limit: number): Command => ({
  kind: "queue.claim",
  name: Q,
  lease,
  limit,
  asksAgain: false,
});
const kept = (driver: Driver) => listQueueItems(driver.machine.state, Q, 0, 1_000).items;

/** A process that is started again each time that it dies, with room for five items. */
function crashing(driver: Driver, deadly: string): void {
  for (let start = 1; start < 200; start++) {
    const lease = start.toString(16);
    driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
    const found = driver.do(claim(lease, 5));
    if (found.kind !== "claimed") throw new Error(found.kind);
    const items = claimedItems(driver.machine.state, found);
    if (items.some(({ value }) => value === deadly)) driver.do({ kind: "lease.revoke", lease });
    else for (const { token } of items) driver.do({ kind: "queue.ack", name: Q, token, puts: [] });
    driver.nowMs += 700_000;
    if (start % 3 === 0) driver.machine = restored(driver.machine, 1_000);
  }
}

test.each(["0", "2", "4"])(
  "of items that die with their worker only the one to blame is dead: %s",
  deadly => {
    const driver = new Driver();
    driver.do(push(["0", "1", "2", "3", "4"]));
    crashing(driver, deadly);
    expect(kept(driver)).toMatchObject([{ value: deadly, dead: true, attempt: 10 }]);
  },
);

test("items that are tried apart do not keep others waiting, and an ended one frees the next", () => {
  const driver = new Driver();
  driver.do(push(["0", "1", "2"]));
  for (const lease of ["1", "2", "3", "4", "5"]) {
    driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
    expect(driver.do(claim(lease, 5))).toMatchObject({ count: 3 });
    driver.do({ kind: "lease.revoke", lease });
    driver.nowMs += 20_000;
  }
  driver.do(push(["new"]));
  driver.do({ kind: "lease.grant", lease: "6", ttlMs: 5_000 });
  const taken = () => {
    const found = driver.do(claim("6", 5));
    return found.kind === "claimed" ? claimedItems(driver.machine.state, found) : [];
  };
  const [first, other] = taken();
  expect([first?.value, other?.value]).toEqual(["0", "new"]);
  expect(taken()).toEqual([]);
  const token = first?.token ?? 0;
  driver.do({ kind: "queue.nack", name: Q, token, outcome: "retry", delayMs: 60_000 });
  expect(taken()).toMatchObject([{ value: "1" }]);
  driver.do({ kind: "queue.purge", name: Q, ids: [kept(driver)[1]?.id ?? 0], onlyDead: false });
  expect(taken()).toMatchObject([{ value: "2" }]);
});

test.each([
  [4, 0],
  [5, 7_200_000],
])("in format %i an item that is tried apart pauses for %i ms", (format, pauseMs) => {
  const driver = new Driver();
  driver.format = format;
  const configure = (retryMs: number) => {
    const settings = { maxAttempts: 6, retryMs, retryMaxMs: retryMs };
    driver.do({ kind: "queue.configure", name: Q, settings });
  };
  const taken = (lease: string) => {
    driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
    const found = driver.do(claim(lease, 5));
    return found.kind === "claimed" ? claimedItems(driver.machine.state, found) : [];
  };
  configure(0);
  driver.do(push(["deadly", "harmless"]));
  for (const lease of ["1", "2", "3", "4"]) {
    taken(lease);
    // The last pause is longer than an item waits for the item before it.
    if (lease === "4") configure(7_200_000);
    driver.do({ kind: "lease.revoke", lease });
  }
  const [harmless] = taken("5");
  expect(harmless?.value).toBe("harmless");
  driver.do({ kind: "queue.ack", name: Q, token: harmless?.token ?? 0, puts: [] });
  driver.machine = restored(driver.machine, 1_000);
  expect(kept(driver)).toMatchObject([{ value: "deadly", dueMs: pauseMs }]);
  driver.nowMs = pauseMs;
  expect(taken("6")).toMatchObject([{ value: "deadly" }]);
});

const nth = fc.nat(5);
const anyStep = fc.oneof(
  { weight: 4, arbitrary: fc.record({ does: fc.constant("claim"), nth }) },
  { weight: 4, arbitrary: fc.record({ does: fc.constant("die"), nth }) },
  fc.record({ does: fc.constantFrom("wait", "requeue", "purge", "fail"), nth }),
);
const anyGroups = fc.array(fc.constantFrom("", "a", "b"), { minLength: 3, maxLength: 6 });

test("an item that is tried apart waits for nothing once all others are over", () => {
  const drained = (
    blockOnDead: boolean,
    groups: string[],
    steps: { does: string; nth: number }[],
  ) => {
    const driver = new Driver();
    const settings = { retryMs: 0, retryMaxMs: 0, maxAttempts: 6, blockOnDead };
    driver.do({ kind: "queue.configure", name: Q, settings });
    driver.do({ kind: "queue.push", name: Q, items: groups.map(group => ({ value: "", group })) });
    const ids = kept(driver).map(({ id }) => id);
    const claimed = () => kept(driver).filter(({ token }) => token > 0);
    const start = (lease: string) => driver.do({ kind: "lease.grant", lease, ttlMs: 5_000 });
    const die = (lease: string) => {
      driver.do({ kind: "lease.revoke", lease });
      start(lease);
    };
    for (const lease of ["1", "2", "3"]) start(lease);
    for (let death = 0; death < 2; death++) {
      driver.do(claim("1", 6));
      die("1");
    }
    for (const { does, nth } of steps) {
      const lease = String(1 + (nth % 3));
      const named = { name: Q, ids: [ids[nth] ?? 0] };
      if (does === "claim") driver.do(claim(lease, 1 + nth));
      if (does === "die") die(lease);
      if (does === "wait") driver.nowMs += 3_700_000;
      if (does === "requeue") driver.do({ kind: "queue.requeue", ...named });
      if (does === "purge") driver.do({ kind: "queue.purge", ...named, onlyDead: false });
      const token = claimed()[nth]?.token ?? 0;
      if (does === "fail") driver.do({ kind: "queue.nack", name: Q, token, outcome: "dead" });
    }
    const doAll = () => {
      for (const _ of ids) {
        driver.do(claim("1", 6));
        for (const { token } of claimed())
          driver.do({ kind: "queue.ack", name: Q, token, puts: [] });
      }
      return kept(driver);
    };
    // Those behind a dead one of their group may be left, and wait for no time.
    expect(doAll().filter(({ dueMs }) => dueMs > 0)).toEqual([]);
    driver.do({ kind: "queue.requeue", name: Q, ids: [] });
    expect(doAll()).toEqual([]);
  };
  // The first waits for the second, but not for more than an hour. Then all three die once more.
  const again = ["claim 1", "die 1", "wait 0", "claim 2", "die 2"].map(text => ({
    does: text.slice(0, -2),
    nth: Number(text.slice(-1)),
  }));
  const steps = fc.array(anyStep, { maxLength: 20, size: "max" });
  const examples: [boolean, string[], typeof again][] = [[false, ["", "", ""], again]];
  fc.assert(fc.property(fc.boolean(), anyGroups, steps, drained), {
    numRuns: cases(300),
    examples,
  });
});

test("no item is claimed before the pause after its worker's crash is over", () => {
  const PAUSE_MS = 10_000;
  const steps = fc.array(fc.tuple(fc.integer({ min: 1, max: 4 }), fc.nat(4), fc.boolean()), {
    minLength: 20,
    maxLength: 40,
  });
  const property = fc.property(steps, rounds => {
    const driver = new Driver();
    const settings = { retryMs: PAUSE_MS, retryMaxMs: PAUSE_MS, maxAttempts: 6 };
    driver.do({ kind: "queue.configure", name: Q, settings });
    driver.do(push(["0", "1", "2", "3"]));
    const notBeforeMs = new Map<number, number>();
    for (const [limit, fate, waits] of rounds) {
      if (waits) driver.nowMs += PAUSE_MS;
      driver.do({ kind: "lease.grant", lease: "1", ttlMs: 5_000 });
      driver.do(claim("1", limit));
      for (const { id, token } of kept(driver).filter(item => item.token > 0)) {
        expect(driver.nowMs).toBeGreaterThanOrEqual(notBeforeMs.get(id) ?? 0);
        notBeforeMs.set(id, driver.nowMs + PAUSE_MS);
        if (fate === 0) driver.do({ kind: "queue.ack", name: Q, token, puts: [] });
      }
      driver.do({ kind: "lease.revoke", lease: "1" });
    }
  });
  fc.assert(property, { numRuns: cases(60) });
});
