/** A requeue never gives one dedupe key two claims, and never runs a replaced value. */

import { describe, expect, it } from "vitest";
import { ENTRY_FORMAT, findItem, type PushedItem, SINCE } from "../../src/state/index.js";
import { name, Queue } from "./queue-driver.js";

const dedupeKey = "k";
const UNIQUE = { dedupeKey, dedupeMode: "untilFinished" } as const;
const REPLACE = { dedupeKey, dedupeMode: "replace" } as const;
const DUPLICATE = { duplicates: [0] };

const requeue = (q: Queue, ...values: string[]) =>
  q.run({ kind: "queue.requeue", name, ids: values.map(value => q.held.get(value)!.id) });
const superseded = (q: Queue) =>
  q.state.observed.superseded.countDead(q.state.workQueues.get(name)!.number);

function kill(q: Queue, texts: string, options: Partial<PushedItem> = UNIQUE): Queue {
  for (const text of texts.split(" ")) {
    q.push(text, options);
    q.nack(q.claim(), "dead");
  }
  return q;
}

describe.each([
  ["in memory", false],
  ["with a snapshot after each command", true],
])("%s", (_, reloads) => {
  it("a dead item is skipped while another item holds its key", () => {
    const q = kill(new Queue(reloads), "-1");
    q.push("-2", UNIQUE);
    expect(requeue(q)).toEqual({ kind: "itemsChanged", count: 0, more: false, skipped: 1 });
    expect(q.claim()).toBe("-2");
    expect([requeue(q, "-1"), q.claim()]).toMatchObject([{ count: 0, skipped: 1 }, ""]);
    expect(superseded(q)).toBe(1);
  });

  it("of several dead items, the holder of the key is requeued", () => {
    const q = kill(new Queue(reloads), "-1 -2 -3");
    expect([requeue(q), q.claim()]).toMatchObject([{ count: 1, skipped: 2 }, "-3"]);
  });

  it.each(["untilFinished", "replace"] as const)(
    "an item stays dead after a later push with %s is done",
    dedupeMode => {
      const q = kill(new Queue(reloads), "-1");
      q.push("-2", UNIQUE);
      q.push("-3", { dedupeKey, dedupeMode });
      q.ack(q.claim());
      expect([requeue(q), requeue(q, "-1")]).toMatchObject(Array(2).fill({ count: 0, skipped: 1 }));
      expect([q.claim(), q.values(), superseded(q)]).toEqual(["", "-1", 1]);
    },
  );

  it("items without a mode take no key back, and are never skipped for each other", () => {
    const plain = { dedupeKey, dedupeMs: 0 };
    const q = kill(new Queue(reloads), "-1 -2", plain);
    requeue(q, "-1");
    q.push("-3", plain);
    expect([requeue(q), q.claim()]).toEqual([
      { kind: "itemsChanged", count: 1, more: false },
      "-1 -3 -2",
    ]);
  });

  it("an item without a mode is skipped while a replacement has its key", () => {
    const q = kill(new Queue(reloads), "-1/g", { dedupeKey, dedupeMs: 0 });
    q.push("-2/g", REPLACE);
    expect(requeue(q)).toMatchObject({ count: 0, skipped: 1 });
  });

  describe("a blocking item", () => {
    function blocked(options: Partial<PushedItem> = UNIQUE): Queue {
      const q = kill(new Queue(reloads), "-1/g");
      q.push("-2/g", options);
      return q;
    }

    it.each([UNIQUE, { dedupeKey }])("runs before a later item of its group with %j", options => {
      const q = blocked(options);
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1 }, "-1"]);
      q.nack("-1", "dead");
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1 }, "-1"]);
      q.ack("-1");
      expect([q.push("-3", UNIQUE), q.claim()]).toMatchObject([DUPLICATE, "-2"]);
      q.ack("-2");
      expect(q.push("-4", REPLACE)).toMatchObject({ duplicates: [] });
    });

    it("stays dead if the later item is in another group", () => {
      const q = kill(new Queue(reloads), "-1/g");
      q.push("-2/h", UNIQUE);
      q.ack(q.claim());
      expect(requeue(q)).toMatchObject({ count: 0, skipped: 1 });
    });

    it("gets its key back if the later item is purged", () => {
      const q = blocked();
      requeue(q);
      q.claim();
      const ids = [findItem(q.state, name, dedupeKey)!.id];
      q.run({ kind: "queue.purge", name, ids, onlyDead: false });
      expect([q.push("-3", UNIQUE), q.claim()]).toMatchObject([DUPLICATE, ""]);
      q.ack("-1");
      expect(q.state.workQueues.takenKeys.size).toBe(0);
    });

    it("is cancelled together with the later item, unless it is running", () => {
      const cancel = { kind: "queue.cancel", name, dedupeKey } as const;
      const [dead, running] = [blocked(), blocked()];
      expect([dead.run(cancel), dead.values()]).toMatchObject([{ outcome: "cancelled" }, ""]);
      requeue(running);
      running.claim();
      expect([running.run(cancel), running.values()]).toMatchObject([{ outcome: "running" }, "-1"]);
      expect(running.push("-3", UNIQUE)).toMatchObject(DUPLICATE);
    });

    it("makes a replacement fail from its requeue until it has finished", () => {
      const q = blocked();
      requeue(q);
      expect(q.push("-3", REPLACE)).toMatchObject({ details: { parameter: "dedupeMode" } });
      q.ack(q.claim());
      expect([q.push("-3", REPLACE), q.values()]).toMatchObject([{ duplicates: [] }, "-3"]);
    });

    it("is superseded by a replacement while it is dead, also within one batch", () => {
      const q = kill(new Queue(reloads), "-1/g");
      const items = [
        { ...UNIQUE, value: "-2", group: "g" },
        { ...REPLACE, value: "-3" },
      ];
      q.run({ kind: "queue.push", name, items });
      q.ack(q.claim());
      expect([requeue(q), q.values()]).toMatchObject([{ count: 0, skipped: 1 }, "-1"]);
    });

    it("loses its key if it dies again without blocking", () => {
      const q = blocked();
      requeue(q);
      q.configure({ blockOnDead: false });
      q.nack(q.claim(), "dead");
      q.push("-3/g", REPLACE);
      expect(q.values()).toBe("-1 -3");
      q.ack(q.claim());
      expect([requeue(q), q.values()]).toMatchObject([{ count: 0, skipped: 1 }, "-1"]);
    });
  });

  describe("an item from an earlier format", () => {
    /** The items -1 and -2 are dead, and nothing shows whether they have lost their keys. */
    function finalized(options: Partial<PushedItem>): Queue {
      const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1 -2", options);
      q.push("-3", options);
      q.ack(q.claim());
      q.format = ENTRY_FORMAT;
      q.configure({});
      return q;
    }

    it("reclaims its free key, so the items of that key run one at a time and in order", () => {
      const q = finalized(UNIQUE);
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1, skipped: 1 }, "-1"]);
      expect([requeue(q), q.push("-4", UNIQUE)]).toMatchObject([{ count: 0 }, DUPLICATE]);
      q.ack("-1");
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1 }, "-2"]);
    });

    it.each([UNIQUE, REPLACE])("stays dead if a later item has its key with %j", options => {
      const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1 -2", options);
      q.format = ENTRY_FORMAT;
      requeue(q, "-2");
      q.ack(q.claim());
      expect([requeue(q), superseded(q)]).toMatchObject([{ count: 0, skipped: 1 }, 1]);
    });

    it("stays dead if it dies after finalizing, while its replacement has the key", () => {
      const q = new Queue(reloads, {}, SINCE.requeueChecksKeys - 1);
      q.push("-1", REPLACE);
      q.claim();
      q.push("-2", REPLACE);
      q.format = ENTRY_FORMAT;
      q.nack("-1", "dead");
      q.ack(q.claim());
      expect(requeue(q)).toMatchObject({ count: 0, skipped: 1 });
    });

    it("reclaims a finished item's key, which keeps its minimum time", () => {
      const q = finalized(UNIQUE);
      q.push("-4", { ...REPLACE, dedupeMs: 1_000 });
      q.ack(q.claim());
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1, skipped: 1 }, "-1"]);
      q.ack("-1");
      expect(q.push("-5", { dedupeKey })).toMatchObject(DUPLICATE);
      q.pass(1_000);
      expect(q.state.workQueues.dedupeBytes).toBe(0);
    });

    it("lets another item reclaim its key if it dies again", () => {
      const q = finalized(UNIQUE);
      requeue(q);
      q.nack(q.claim(), "dead");
      expect([requeue(q, "-2"), q.claim()]).toMatchObject([{ count: 1 }, "-2"]);
    });

    it("keeps its reclaimed key if it dies again, so that a replacement deletes it", () => {
      const q = finalized(UNIQUE);
      requeue(q, "-1");
      q.nack(q.claim(), "dead");
      q.push("-4", REPLACE);
      expect(q.values()).toBe("-2 -4");
    });

    it("without a mode drops no push after a reclaimed key has returned to it", () => {
      const plain = { dedupeKey, dedupeMs: 0 };
      const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1/g", plain);
      q.configure({ blockOnDead: true });
      kill(q, "-2/g", plain).format = ENTRY_FORMAT;
      requeue(q, "-1");
      requeue(q, "-2");
      expect(q.claim()).toBe("-2");
      q.run({ kind: "queue.purge", name, ids: [q.held.get("-1")!.id], onlyDead: false });
      expect(q.push("-3", plain)).toMatchObject({ duplicates: [] });
    });

    it("is superseded if it blocks, and a replacement follows finalizing", () => {
      const q = new Queue(reloads, {}, SINCE.requeueChecksKeys - 1);
      q.configure({ blockOnDead: true });
      kill(q, "-1/g", REPLACE).push("-2/g", REPLACE);
      q.format = ENTRY_FORMAT;
      q.push("-3", REPLACE);
      q.ack(q.claim());
      expect(requeue(q)).toMatchObject({ count: 0, skipped: 1 });
    });

    it.each(["waiting", "running", "retried", "dead"] as const)(
      "is unaffected by a push without a mode while it is %s",
      state => {
        const plain = { dedupeKey, dedupeMs: 0 };
        const q = finalized(plain);
        requeue(q, "-1");
        if (state !== "waiting") q.claim();
        if (state === "retried") q.nack("-1", "retry", 1_000);
        if (state === "dead") q.nack("-1", "dead");
        expect([q.push("-4", plain), q.values()]).toMatchObject([{ duplicates: [] }, "-1 -2 -4"]);
        expect(requeue(q)).not.toHaveProperty("skipped");
      },
    );

    it("without a mode is not marked because a later item without a mode has its key", () => {
      const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1", { dedupeKey });
      q.pass(600_000);
      q.push("-2", { dedupeKey, dedupeMs: 1_000 });
      q.ack(q.claim());
      q.format = ENTRY_FORMAT;
      q.pass(1_000);
      expect(requeue(q)).toMatchObject({ count: 1 });
    });

    it("without a mode is not marked because a later item has reclaimed its key", () => {
      const plain = { dedupeKey, dedupeMs: 0 };
      const q = new Queue(reloads, {}, SINCE.requeueChecksKeys - 1);
      q.push("-1", plain);
      q.claim();
      kill(q, "-2", plain).format = ENTRY_FORMAT;
      requeue(q);
      q.nack("-1", "dead");
      q.ack(q.claim());
      expect(requeue(q)).toMatchObject({ count: 1 });
    });

    it("is skipped although it blocks, if the later item of its group is dead too", () => {
      const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1/g -2/g");
      q.configure({ blockOnDead: true });
      requeue(q, "-1");
      q.nack(q.claim(), "dead");
      q.format = ENTRY_FORMAT;
      expect(requeue(q, "-1")).toMatchObject({ count: 0, skipped: 1 });
    });

    it("is skipped although it blocks, while an item of another group has its key", () => {
      const q = new Queue(reloads, {}, SINCE.requeueChecksKeys - 1);
      q.configure({ blockOnDead: true });
      kill(q, "-1/g").push("-2/h", UNIQUE);
      q.format = ENTRY_FORMAT;
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 0, skipped: 1 }, "-2"]);
    });

    it("shares the key with a later item of the group that it blocks", () => {
      const q = new Queue(reloads, {}, SINCE.requeueChecksKeys - 1);
      q.configure({ blockOnDead: true });
      kill(q, "-1/g").push("-2/g", UNIQUE);
      q.format = ENTRY_FORMAT;
      expect([requeue(q), q.claim()]).toMatchObject([{ count: 1 }, "-1"]);
      q.run({ kind: "queue.cancel", name, dedupeKey });
      expect(q.push("-3", UNIQUE)).toMatchObject(DUPLICATE);
    });
  });

  it("an earlier format requeues both items", () => {
    const q = kill(new Queue(reloads, {}, SINCE.requeueChecksKeys - 1), "-1 -2");
    expect([requeue(q), q.claim()]).toEqual([
      { kind: "itemsChanged", count: 2, more: false },
      "-1 -2",
    ]);
  });
});

it("a full state rejects a requeue that would add a key", () => {
  const q = kill(new Queue(false, { maxStateBytes: 100_000 }, SINCE.requeueChecksKeys - 1), "-1");
  q.push("-2", UNIQUE);
  q.ack(q.claim());
  q.format = ENTRY_FORMAT;
  const grant = (n: number) => q.do({ kind: "lease.grant", lease: `${n}`, ttlMs: 10_000 });
  for (let n = 1; grant(n).kind !== "refused"; n++);
  expect(requeue(q)).toMatchObject({ code: "STATE_FULL" });
});

it("a requeue without ids passes over any number of superseded items", () => {
  const q = new Queue(false, {}, SINCE.requeueChecksKeys - 1);
  const requeueAll = () => q.do({ kind: "queue.requeue", name, ids: [] });
  const killAll = (items: PushedItem[]): void => {
    q.do({ kind: "queue.push", name, items });
    for (let left = items.length; left > 0; left -= 100) {
      const claim = q.do({ kind: "queue.claim", name, lease: "a", limit: 100, asksAgain: false });
      if (claim.kind !== "claimed") throw new Error(claim.kind);
      const nacks = Array.from({ length: claim.count }, (_, at) => ({
        command: { kind: "queue.nack", name, token: claim.token + at, outcome: "dead" } as const,
      }));
      q.apply(...nacks);
    }
  };
  const keyed = Array.from({ length: 1_000 }, (_, n) => ({
    ...UNIQUE,
    value: "",
    dedupeKey: `${n}`,
  }));
  for (let round = 0; round < 12; round++) killAll(keyed);
  q.format = ENTRY_FORMAT;
  q.pass(1);
  // Finalizing must not stall the nodes.
  expect(q.state.workQueues.countLostKeys(name)).toBe(10_000);
  killAll(keyed);
  expect(requeueAll()).toEqual({
    kind: "itemsChanged",
    count: 1_000,
    more: false,
    skipped: 12_000,
  });

  // Items without a mode are examined, so their number is limited.
  q.do({ kind: "queue.purgeWaiting", name, ids: [], beforeId: 0 });
  const plain = keyed.map(({ value, dedupeKey }) => ({ value, dedupeKey, dedupeMs: 0 }));
  for (let round = 0; round < 11; round++) killAll(plain);
  killAll(keyed);
  expect(requeueAll()).toEqual({ kind: "itemsChanged", count: 0, more: false, skipped: 10_000 });
  expect(q.machine.workOfEntry).toBeGreaterThanOrEqual(10_000);
});
