/** Work queues compared with their reference model, and the cases that the model leaves out. */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  type Command,
  type CommandResult,
  claimedItems,
  ENTRY_FORMAT,
  leaseKeysOf,
  listQueueItems,
  listWorkQueues,
  nextDeadlineMs,
  nextInSequence,
  PREVIOUS_BASE_FORMAT,
  type QueueSettings,
  readKey,
  readSequences,
  SINCE,
  type TxnStep,
  viewWorkQueue,
} from "../../src/state/index.js";
import { cases } from "../effort.js";
import { Driver, restored } from "./driver.js";
import { QueueModel } from "./queue-model.js";
import { wrongQueue } from "./random/invariants.js";

const ROUNDS = { numRuns: cases(250) };
const Q = "q";

type Act =
  | { act: "push"; group: string; delayMs: number; key: string; keyMs: number }
  | { act: "claim"; lease: string; limit: number }
  | { act: "ack" | "extend"; nth: number }
  | { act: "nack"; nth: number; outcome: "retry" | "return" | "dead"; delayMs: number | undefined }
  | { act: "endLease"; lease: string; expired: boolean }
  | { act: "requeue" }
  | { act: "requeueOne"; nth: number }
  | { act: "purge"; nth: number }
  | { act: "configure"; settings: Partial<QueueSettings> }
  | { act: "pass"; ms: number }
  | { act: "restore" };

const lease = fc.constantFrom("a", "b");
const nth = fc.nat(30);
const one = <Kind extends Act["act"]>(act: Kind) => fc.constant(act);
const act: fc.Arbitrary<Act> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      act: one("push"),
      group: fc.constantFrom("", "g", "g", "h"),
      delayMs: fc.constantFrom(0, 0, 0, 1_500),
      key: fc.constantFrom("", "", "k", "l"),
      keyMs: fc.constantFrom(0, 2_500),
    }),
  },
  {
    weight: 12,
    arbitrary: fc.record({ act: one("claim"), lease, limit: fc.constantFrom(1, 2, 5) }),
  },
  { weight: 6, arbitrary: fc.record({ act: one("ack"), nth }) },
  { weight: 2, arbitrary: fc.record({ act: one("extend"), nth }) },
  {
    weight: 6,
    arbitrary: fc.record({
      act: one("nack"),
      nth,
      outcome: fc.constantFrom(
        "retry" as const,
        "retry" as const,
        "return" as const,
        "dead" as const,
      ),
      delayMs: fc.constantFrom(undefined, 0, 700),
    }),
  },
  { weight: 2, arbitrary: fc.record({ act: one("endLease"), lease, expired: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ act: one("requeue") }) },
  { weight: 2, arbitrary: fc.record({ act: one("requeueOne"), nth }) },
  { weight: 2, arbitrary: fc.record({ act: one("purge"), nth }) },
  {
    weight: 2,
    arbitrary: fc.record({
      act: one("configure"),
      settings: fc.constantFrom<Partial<QueueSettings>>(
        { maxClaimed: 2 },
        { maxClaimed: 0 },
        { maxRunMs: 2_000 },
        { maxRunMs: 0 },
        { blockOnDead: true },
        { blockOnDead: false },
        { paused: true },
        { paused: false },
        { paused: false },
      ),
    }),
  },
  { weight: 5, arbitrary: fc.record({ act: one("pass"), ms: fc.constantFrom(400, 1_000, 4_000) }) },
  { weight: 2, arbitrary: fc.record({ act: one("restore") }) },
);

const kept = (driver: Driver) => listQueueItems(driver.machine.state, Q, 0, 1_000).items;

/** The machine and the model side by side; every result must be the same. */
class Pair {
  readonly driver = new Driver();
  readonly model = new QueueModel();
  readonly tokens: number[] = [];
  readonly ids: number[] = [];

  constructor(format: number) {
    this.use(format);
    for (const id of ["a", "b"]) this.#lease(id);
    const { maxAttempts, retryMs, retryMaxMs } = this.model.settings;
    this.#do({ kind: "queue.configure", name: Q, settings: { maxAttempts, retryMs, retryMaxMs } });
    this.model.counter = 1;
  }

  use(format: number): void {
    this.driver.format = format;
    this.model.alternates = format >= SINCE.alternatingRetries;
  }

  run(act: Act): void {
    const { driver, model } = this;
    if (act.act !== "pass" && act.act !== "restore") {
      if (!model.isSafe && driver.format >= SINCE.groupsWaitForDead)
        model.isSafe = model.settings.blockOnDead = true;
      model.entry(driver.nowMs);
    }
    const token = "nth" in act ? (this.tokens[act.nth % (this.tokens.length || 1)] ?? 0) : 0;
    switch (act.act) {
      case "push": {
        const { group, delayMs, key: dedupeKey, keyMs: dedupeMs } = act;
        const labels = { push: String(this.ids.length) };
        const pushed = { value: "v", group, delayMs, dedupeKey, dedupeMs, labels };
        const result = this.#do({ kind: "queue.push", name: Q, items: [pushed] });
        const id = model.push(group, delayMs, dedupeKey, dedupeMs);
        expect(result).toMatchObject({ kind: "pushed", ids: [id] });
        this.ids.push(id);
        return;
      }
      case "claim": {
        const { lease, limit } = act;
        const command = { kind: "queue.claim", name: Q, lease, limit, asksAgain: false } as const;
        const result = this.#do(command);
        if (result.kind !== "claimed") throw new Error(result.kind);
        const items = claimedItems(driver.machine.state, result);
        const got = items.map(({ id, token, attempt }) => ({ id, token, attempt }));
        expect(got).toEqual(model.claim(lease, limit));
        for (const { id, labels } of items)
          expect(labels).toEqual({ push: String(this.ids.indexOf(id)) });
        for (const { token } of got) this.tokens.push(token);
        return;
      }
      case "ack":
        this.#accepts({ kind: "queue.ack", name: Q, token, puts: [] }, model.ack(token));
        return;
      case "extend":
        this.#accepts({ kind: "queue.extend", name: Q, token }, model.extend(token));
        return;
      case "nack": {
        const { outcome, delayMs } = act;
        const delay = delayMs === undefined ? {} : { delayMs };
        const command = { kind: "queue.nack", name: Q, token, outcome, ...delay } as const;
        this.#accepts(command, model.nack(token, act));
        return;
      }
      case "endLease": {
        const { lease, expired } = act;
        const asOfIndex = driver.machine.appliedIndex;
        if (expired) this.#do({ kind: "lease.expire", leases: [lease], asOfIndex });
        else this.#do({ kind: "lease.revoke", lease });
        model.endLease(lease);
        this.#lease(lease);
        return;
      }
      case "requeue":
        expect(this.#do({ kind: "queue.requeue", name: Q, ids: [] })).toMatchObject({
          count: model.requeueDead(),
        });
        return;
      case "requeueOne": {
        const id = this.ids[act.nth % (this.ids.length || 1)] ?? 1;
        const result = this.#do({ kind: "queue.requeue", name: Q, ids: [id] });
        expect(result.kind === "itemsChanged").toBe(model.requeue(id));
        return;
      }
      case "purge": {
        const id = this.ids[act.nth % (this.ids.length || 1)] ?? 1;
        const result = this.#do({ kind: "queue.purge", name: Q, ids: [id], onlyDead: false });
        expect(result.kind === "itemsChanged").toBe(model.purge([id]) === 1);
        return;
      }
      case "configure":
        this.#do({ kind: "queue.configure", name: Q, settings: act.settings });
        Object.assign(model.settings, act.settings);
        return;
      case "pass":
        driver.nowMs += act.ms;
        return;
      case "restore": {
        const before = driver.machine;
        driver.machine = restored(before, 200);
        expect(driver.machine.hash()).toBe(before.hash());
        expect(driver.machine.counters()).toEqual(before.counters());
        return;
      }
    }
  }

  compare(): void {
    expect(wrongQueue(this.driver.machine, Q)).toBeNull();
    const shown = ({
      id,
      groupPosition,
      rank,
      attempt,
      token,
      dueMs,
      dead,
      blocks,
    }: QueueModel["items"][0]) => ({
      id,
      groupPosition,
      rank,
      attempt,
      token,
      dueMs,
      dead,
      blocks,
    });
    expect(kept(this.driver).map(item => shown(item as never))).toEqual(
      this.model.items.map(shown).sort((a, b) => a.id - b.id),
    );
  }

  #lease(lease: string): void {
    this.#do({ kind: "lease.grant", lease, ttlMs: 10_000 });
  }

  #accepts(command: Command, isHeld: boolean): void {
    const result = this.#do(command);
    expect(result.kind === "refused" ? result.code : "").toBe(isHeld ? "" : "NOT_CLAIMED");
  }

  #do(command: Command): CommandResult {
    return this.driver.do(command);
  }
}

test("items are claimed and settled as in the reference model, on both formats and after restores", () => {
  fc.assert(
    fc.property(fc.array(act, { minLength: 10, maxLength: 80 }), fc.nat(30), (acts, finalizeAt) => {
      const pair = new Pair(PREVIOUS_BASE_FORMAT);
      for (const [at, act] of acts.entries()) {
        if (at === finalizeAt) pair.use(ENTRY_FORMAT);
        pair.run(act);
        if (act.act !== "pass" && act.act !== "restore") pair.compare();
      }
    }),
    ROUNDS,
  );
});

const push = (values: readonly string[], more: object = {}): Command => ({
  kind: "queue.push",
  name: Q,
  items: values.map(value => ({ value, ...more })),
});
const claim = (lease: string | { id: string; ttlMs: number }, limit = 1): Command => ({
  kind: "queue.claim",
  name: Q,
  lease,
  limit,
  asksAgain: false,
});

describe("a lease created for a claim", () => {
  test("ends with the last of its items, and not before", () => {
    const driver = new Driver();
    driver.do(push(["1", "2"]));
    const result = driver.do(claim({ id: "c", ttlMs: 5_000 }, 5));
    if (result.kind !== "claimed") throw new Error(result.kind);
    expect(result).toMatchObject({ count: 2, lease: "c", ttlMs: 5_000 });
    driver.do({ kind: "queue.ack", name: Q, token: result.token, puts: [] });
    expect(driver.machine.state.leases.get("c")).toBeDefined();
    driver.do({ kind: "queue.nack", name: Q, token: result.token + 1, outcome: "retry" });
    expect(driver.machine.state.leases.get("c")).toBeUndefined();
  });

  test("is not created if there is no item", () => {
    const driver = new Driver();
    expect(driver.do(claim({ id: "c", ttlMs: 5_000 }))).toMatchObject({ count: 0, lease: "" });
    expect(driver.machine.state.leases.get("c")).toBeUndefined();
  });
});

describe("a claim repeated under its identity", () => {
  const request = { client: "00000000000000c1", number: 1, low: 1 };

  test("has the same items, without those that are done", () => {
    const driver = new Driver();
    driver.do(push(["1", "2", "3"]));
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    const first = driver.do(claim("a", 2), request);
    if (first.kind !== "claimed") throw new Error(first.kind);
    driver.do({ kind: "queue.ack", name: Q, token: first.token, puts: [] });
    const again = driver.do(claim("a", 1), request);
    expect(again).toEqual(first);
    expect(claimedItems(driver.machine.state, first).map(({ value }) => value)).toEqual(["2"]);
    expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({ claimed: 1, ready: 1 });
  });

  test.each([
    ["a lease of its client", "a"],
    ["a lease that is made for it", { id: "c", ttlMs: 5_000 }],
  ])("may wait on %s while that makes more requests than are remembered", (_, lease) => {
    const driver = new Driver({ requestWindowPerClient: 8 });
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    const waiting = { ...claim(lease), asksAgain: true } as Command;
    expect(driver.do(waiting, request)).toMatchObject({ count: 0 });
    for (let number = 2; number < 40; number++)
      driver.do({ kind: "kv.put", key: "k", value: "" }, { ...request, number });
    driver.machine = restored(driver.machine, 1_000);
    driver.do(push(["1"]));
    const found = driver.do(waiting, request);
    expect(found).toMatchObject({ count: 1 });
    expect(driver.do(waiting, request)).toEqual(found);
  });

  test("searches again after it found nothing, until its node makes the last attempt", () => {
    const driver = new Driver();
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    const waiting = { ...claim("a"), asksAgain: true } as Command;
    expect(driver.do(waiting, request)).toMatchObject({ count: 0 });
    driver.do(push(["1", "2"]));
    expect(driver.do(waiting, request)).toMatchObject({ count: 1 });
    const other = { ...request, number: 2 };
    driver.do({ kind: "queue.configure", name: Q, settings: { paused: true } });
    expect(driver.do(claim("a"), other)).toMatchObject({ count: 0 });
    driver.do({ kind: "queue.configure", name: Q, settings: { paused: false } });
    expect(driver.do(waiting, other)).toMatchObject({ count: 0 });
  });
});

test("a client cannot keep places for any number of claims that wait", () => {
  const driver = new Driver({ requestWindowPerClient: 8 });
  const counts = [0, 1].map(() => {
    for (let number = 1; number <= 200; number++) {
      const waiting = { ...claim({ id: "c", ttlMs: 5_000 }), asksAgain: true } as Command;
      driver.do(waiting, {
        client: "00000000000000c1",
        number: number + 1_000 * driver.nowMs,
        low: 1,
      });
    }
    driver.nowMs++;
    return driver.machine.counters().stateBytes;
  });
  expect(counts[1]).toBeLessThan((counts[0] ?? 0) * 1.5);
});

test.each(["", "g"])(
  "items behind the first are purged, and the last is claimable, group '%s'",
  group => {
    const driver = new Driver();
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    driver.do(
      push(
        Array.from({ length: 500 }, (_, i) => String(i)),
        { group },
      ),
    );
    const ids = listQueueItems(driver.machine.state, Q, 0, 500).items.map(({ id }) => id);
    for (const id of ids.slice(1, -1))
      driver.do({ kind: "queue.purge", name: Q, ids: [id], onlyDead: false });
    for (const value of ["0", "499"]) {
      const found = driver.do(claim("a"));
      if (found.kind !== "claimed") throw new Error(found.kind);
      expect(claimedItems(driver.machine.state, found)).toMatchObject([{ value }]);
      driver.do({ kind: "queue.ack", name: Q, token: found.token, puts: [] });
    }
    expect(driver.do(claim("a"))).toMatchObject({ count: 0 });
  },
);

test("results are written with the acknowledgement, or neither happens", () => {
  const driver = new Driver();
  driver.do(push(["1"]));
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
  const claimed = driver.do(claim("a"));
  if (claimed.kind !== "claimed") throw new Error(claimed.kind);
  const ack = (token: number, key: string): CommandResult => {
    const puts = [
      { key: "result/1", value: "ok" },
      { key, value: "" },
    ];
    return driver.do({ kind: "queue.ack", name: Q, token, puts });
  };
  expect(ack(claimed.token + 1, "k")).toMatchObject({ code: "NOT_CLAIMED" });
  expect(ack(claimed.token, "k".repeat(5_000))).toMatchObject({ code: "KEY_TOO_LARGE" });
  expect(readKey(driver.machine.state, "result/1")).toMatchObject({ record: null });
  expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({ claimed: 1 });
  expect(ack(claimed.token, "k")).toEqual({ kind: "itemAcked" });
  expect(readKey(driver.machine.state, "result/1")).toMatchObject({ record: { value: "ok" } });
  expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({ claimed: 0 });
});

test("the oldest living item is found behind any number of dead ones", () => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
  const oldest = () => viewWorkQueue(driver.machine.state, Q).oldestMs;
  driver.do(push(Array.from({ length: 70 }, () => "v")));
  const pushedMs = driver.machine.clusterTimeMs;
  for (let left = 70; left > 0; left--) {
    expect(oldest()).toBe(pushedMs);
    const claimed = driver.do(claim("a"));
    if (claimed.kind !== "claimed") throw new Error(claimed.kind);
    driver.do({ kind: "queue.nack", name: Q, token: claimed.token, outcome: "dead" });
  }
  expect(oldest()).toBeNull();
  driver.nowMs += 5_000;
  driver.do(push(["v"], { delayMs: 1_000 }));
  expect(oldest()).toBe(pushedMs + 5_000);
});

test("an item has waited for a worker since it could be claimed", () => {
  const driver = new Driver();
  driver.do({ kind: "lease.grant", lease: "a", ttlMs: 50_000 });
  const since = () => viewWorkQueue(driver.machine.state, Q).readySinceMs;
  driver.do(push(["1", "2"], { group: "g" }));
  driver.do(push(["3"], { delayMs: 2_000 }));
  expect(since()).toBe(0);
  const first = driver.do(claim("a"));
  if (first.kind !== "claimed") throw new Error(first.kind);
  expect(since()).toBeNull();
  driver.nowMs = 1_000;
  driver.do({ kind: "queue.ack", name: Q, token: first.token, puts: [] });
  expect(since()).toBe(1_000);
  driver.nowMs = 2_500;
  const [second] = kept(driver);
  driver.do({ kind: "queue.purge", name: Q, ids: [second?.id ?? 0], onlyDead: false });
  expect(since()).toBe(2_500);
});

describe("limits", () => {
  test("a push that does not fit adds nothing", () => {
    const driver = new Driver();
    driver.do({ kind: "queue.configure", name: Q, settings: { maxItems: 2 } });
    expect(driver.do(push(["1", "2", "3"]))).toMatchObject({ code: "QUEUE_FULL" });
    expect(kept(driver)).toEqual([]);
    expect(driver.do(push(["1", "2"]))).toMatchObject({ kind: "pushed" });
    expect(driver.do(push(["3"]))).toMatchObject({ code: "QUEUE_FULL", details: { limit: 2 } });
  });

  test("queues fill half of the state, and locks and keys continue to work", () => {
    const driver = new Driver({ maxStateBytes: 20_000 });
    let refused: CommandResult | null = null;
    for (let i = 0; i < 100 && refused === null; i++) {
      const result = driver.do(push(["x".repeat(2_000)]));
      if (result.kind === "refused") refused = result;
    }
    expect(refused).toMatchObject({ code: "QUEUE_FULL", details: { limitBytes: 10_000 } });
    expect(driver.do({ kind: "kv.put", key: "k", value: "v" })).toMatchObject({ kind: "put" });
  });

  test("one entry returns a thousand items; the others follow", () => {
    const driver = new Driver();
    for (let i = 0; i < 3; i++) driver.do(push(new Array(700).fill("v"), { delayMs: 1_000 }));
    driver.nowMs = 1_000;
    driver.apply();
    expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({
      ready: 1_000,
      delayed: 1_100,
    });
    expect(nextDeadlineMs(driver.machine.state)).toBe(1_000);
    driver.apply();
    driver.apply();
    expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({
      ready: 2_100,
      delayed: 0,
    });
    expect(nextDeadlineMs(driver.machine.state)).toBe(Number.POSITIVE_INFINITY);
  });
});

test("nothing is left of an empty queue, and no byte is counted", () => {
  const driver = new Driver();
  const before = driver.machine.counters();
  driver.do(push(["1", "2"], { group: "g" }));
  driver.do({ kind: "queue.purge", name: Q, ids: [], onlyDead: false });
  expect(driver.machine.counters()).toEqual(before);
  expect(listWorkQueues(driver.machine.state, "", "", 10)).toEqual({ queues: [], more: false });
});

test("a sequence returns each number once, and continues after a restore", () => {
  const driver = new Driver();
  const next = (count: number) => driver.do({ kind: "sequence.next", name: "s", count });
  expect(next(1)).toMatchObject({ first: 1, last: 1 });
  expect(next(10)).toMatchObject({ first: 2, last: 11 });
  driver.machine = restored(driver.machine, 64);
  expect(next(1)).toMatchObject({ first: 12, last: 12 });
});

describe("an item's numbers", () => {
  const draw = (token: number, count = 1, name = "s"): Command => ({
    kind: "sequence.next",
    name,
    count,
    item: { queue: Q, token },
  });
  const claimed = (driver: Driver): number => {
    const result = driver.do(claim("a"));
    if (result.kind !== "claimed") throw new Error(result.kind);
    return result.token;
  };
  const begin = (): Driver => {
    const driver = new Driver();
    driver.do(push(["1"]));
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    return driver;
  };

  test("are the same in each attempt, and for the next after a restore", () => {
    const driver = begin();
    const first = claimed(driver);
    expect(driver.do(draw(first, 2))).toEqual({ kind: "sequence", first: 1, last: 2 });
    expect(driver.do(draw(first, 2))).toEqual({ kind: "sequence", first: 1, last: 2 });
    expect(driver.do(draw(first, 1))).toMatchObject({ details: { parameter: "count" } });
    driver.do({ kind: "queue.nack", name: Q, token: first, outcome: "dead" });
    expect(driver.do(draw(first, 2))).toMatchObject({ code: "NOT_CLAIMED" });
    driver.machine = restored(driver.machine, 100);
    driver.do({ kind: "queue.requeue", name: Q, ids: [] });
    const second = claimed(driver);
    expect(driver.do(draw(second, 2))).toEqual({ kind: "sequence", first: 1, last: 2 });
    expect(kept(driver)[0]?.numbers).toEqual([{ sequence: "s", first: 1, last: 2 }]);
    driver.do({ kind: "queue.ack", name: Q, token: second, puts: [] });
    expect(driver.do({ kind: "sequence.next", name: "s", count: 1 })).toMatchObject({ first: 3 });
  });

  test("are of at most eight sequences", () => {
    const driver = begin();
    const token = claimed(driver);
    for (let i = 0; i < 8; i++) expect(driver.do(draw(token, 1, `s${i}`)).kind).toBe("sequence");
    expect(driver.do(draw(token, 1, "s8"))).toMatchObject({ details: { parameter: "item" } });
    expect(driver.do(draw(token, 1, "s7"))).toMatchObject({ first: 1 });
  });
});

test("a sequence is set forward only, and dropped where it stands", () => {
  const driver = new Driver();
  const before = driver.machine.counters();
  const act = (kind: "sequence.set" | "sequence.drop", next: number) =>
    driver.do({ kind, name: "s", next });
  expect(act("sequence.set", 100)).toEqual({ kind: "sequenceChanged" });
  expect(act("sequence.set", 99)).toMatchObject({
    code: "SEQUENCE_MISMATCH",
    details: { nextNumber: 100 },
  });
  expect(driver.do({ kind: "sequence.next", name: "s", count: 1 })).toMatchObject({ first: 100 });
  expect(act("sequence.drop", 100)).toMatchObject({ details: { nextNumber: 101 } });
  expect(nextInSequence(driver.machine.state, "s")).toBe(101);
  expect(act("sequence.drop", 101)).toEqual({ kind: "sequenceChanged" });
  expect(nextInSequence(driver.machine.state, "s")).toBe(1);
  expect(driver.machine.counters()).toEqual(before);
});

test("sequences are listed by name, page by page", () => {
  const driver = new Driver();
  for (const name of ["b", "a/2", "a/1"])
    driver.do({ kind: "sequence.next", name, count: name.length });
  const { machine } = driver;
  const first = { name: "a/1", next: 4 };
  expect(readSequences(machine.state, "a/", "", 1)).toEqual({ sequences: [first], more: true });
  const second = { name: "a/2", next: 4 };
  expect(readSequences(machine.state, "a/", "a/1", 5)).toEqual({
    sequences: [second],
    more: false,
  });
  expect(readSequences(machine.state, "", "", 5).sequences).toHaveLength(3);
});

describe("a transaction", () => {
  const txn = (success: readonly TxnStep[], more: object = {}): Command => ({
    kind: "kv.txn",
    compare: [],
    success,
    failure: [],
    ...more,
  });
  /** One item is claimed; its token. */
  const begin = (lease: string | { id: string; ttlMs: number } = "a"): [Driver, number] => {
    const driver = new Driver();
    driver.do({ kind: "lease.grant", lease: "a", ttlMs: 5_000 });
    driver.do(push(["1"]));
    const result = driver.do(claim(lease));
    if (result.kind !== "claimed") throw new Error(result.kind);
    return [driver, result.token];
  };

  test("ends an item, pushes the next one and draws a number, or does nothing", () => {
    const [driver, token] = begin();
    const steps = (key: string): readonly TxnStep[] => [
      { op: "ack", name: Q, token },
      { op: "push", name: "next", items: [{ value: "2" }, { value: "3" }] },
      { op: "append", prefix: "invoices", value: "of 1", sequence: "s" },
      { op: "draw", name: "s", count: 2 },
      { op: "put", key, value: "" },
    ];
    expect(driver.do(txn(steps("")))).toMatchObject({ kind: "refused" });
    expect(driver.do(txn([...steps("k"), { op: "ack", name: Q, token }]))).toMatchObject({
      code: "NOT_CLAIMED",
    });
    expect(driver.machine.counters().queueItems).toBe(1);
    expect(nextInSequence(driver.machine.state, "s")).toBe(1);
    const done = driver.do(txn(steps("k")));
    expect(done).toMatchObject({
      succeeded: true,
      results: [
        { kind: "itemAcked" },
        { kind: "pushed", duplicates: [] },
        { kind: "append", key: "invoices/0000000000000001", number: 1 },
        { kind: "sequence", first: 2, last: 3 },
        { kind: "put", key: "k" },
      ],
    });
    const ids = listQueueItems(driver.machine.state, "next", 0, 10).items.map(({ id }) => id);
    expect(done).toMatchObject({ results: [{}, { ids }, {}, {}, {}] });
    expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({ claimed: 0 });
  });

  test("of items alone takes no revision", () => {
    const [driver, token] = begin();
    const { revision } = driver.machine;
    expect(driver.do(txn([{ op: "ack", name: Q, token }]))).toMatchObject({ revision });
    expect(driver.machine.revision).toBe(revision);
  });

  test("happens only while the item is claimed that guards it", () => {
    const [driver, token] = begin();
    const put = { kind: "kv.put", key: "k", value: "v", heldBy: { queue: Q, token } } as const;
    expect(driver.do(put)).toMatchObject({ kind: "put" });
    expect(driver.do(txn([], { heldBy: { queue: "other", token } }))).toMatchObject({
      code: "NOT_CLAIMED",
    });
    driver.do({ kind: "queue.nack", name: Q, token, outcome: "return" });
    expect(driver.do(put)).toMatchObject({ code: "NOT_CLAIMED", details: { name: Q, token } });
  });

  test("may put a key on the lease of the claim that it ends", () => {
    const [driver, token] = begin({ id: "c", ttlMs: 5_000 });
    driver.do(
      txn([
        { op: "ack", name: Q, token },
        { op: "put", key: "k", value: "", lease: "c" },
      ]),
    );
    expect(driver.machine.state.leases.get("c")).toBeDefined();
  });

  test("may end the lease of the claim that it ends", () => {
    const driver = new Driver();
    // Only an older format lets a claim use a lock's private lease, but it can outlast the upgrade.
    driver.format = SINCE.unsharedPrivateLeases - 1;
    driver.do({ kind: "lock.acquire", name: "l", lease: { id: "d", ttlMs: 5_000 }, wait: false });
    driver.do(push(["2"]));
    const result = driver.do(claim("d"));
    if (result.kind !== "claimed") throw new Error(result.kind);
    driver.format = ENTRY_FORMAT;
    const [lock = ""] = leaseKeysOf(driver.machine.state, "d", 1);
    driver.do(
      txn([
        { op: "delete", span: { key: lock } },
        { op: "ack", name: Q, token: result.token },
      ]),
    );
    expect(driver.machine.state.leases.get("d")).toBeUndefined();
    expect(viewWorkQueue(driver.machine.state, Q).counts).toMatchObject({
      claimed: 0,
      delayed: 0,
      ready: 0,
    });
  });

  test("passes an item on where its queues are full", () => {
    const [driver, token] = begin();
    driver.do({ kind: "queue.configure", name: Q, settings: { maxItems: 1 } });
    const next: TxnStep = { op: "push", name: Q, items: [{ value: "2" }] };
    expect(driver.do(txn([next]))).toMatchObject({ code: "QUEUE_FULL" });
    expect(driver.do(txn([next, { op: "ack", name: Q, token }]))).toMatchObject({ kind: "txn" });
  });
});
