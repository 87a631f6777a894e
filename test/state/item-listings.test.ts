/** Listings of a queue's items by state and order, compared with a filter over all items. */
import fc from "fast-check";
import { expect, test } from "vitest";
import {
  type ItemQuery,
  listQueueItems,
  listWorkQueuesWith,
  type QueueItem,
  runToEnd,
  searchItems,
  stateOf,
} from "../../src/state/index.js";
import { name, Queue } from "./queue-driver.js";

type Query = Omit<ItemQuery, "name" | "afterId">;

function pagesOf(queue: Queue, query: Query): QueueItem[][] {
  const pages: QueueItem[][] = [];
  for (let after = { id: 0, sinceMs: 0 }; ; ) {
    const place = { afterId: after.id, afterMs: after.sinceMs };
    const { items, more, next } = runToEnd(searchItems(queue.state, { name, ...query, ...place }));
    pages.push([...items]);
    if (!more) return pages;
    after = next!;
  }
}

const STATES = [undefined, "waiting", "ready", "blocked", "delayed", "claimed", "dead"] as const;

test("every selection lists its items once, in its order", () => {
  const step = fc.tuple(fc.nat(7), fc.constantFrom("", "g", "h", "i"), fc.nat(20));
  const property = fc.property(fc.array(step, { minLength: 60, maxLength: 90 }), steps => {
    const queue = new Queue();
    queue.do({ kind: "queue.push", name: "other", items: [{ value: "" }] });
    queue.do({ kind: "queue.claim", name: "other", lease: "a", limit: 1, asksAgain: false });
    const all = () => listQueueItems(queue.state, name, 0, 1_000).items;
    steps.forEach(([kind, group, dice], at) => {
      const claimed = all().filter(item => item.token > 0);
      const { value } = claimed[dice % claimed.length] ?? {};
      if (kind < 3) queue.push(`-${at}/${group}`, { delayMs: dice === 0 ? 60_000 : 0 });
      else if (kind === 3) queue.claim(3);
      else if (kind === 4) queue.configure({ blockOnDead: dice < 10 });
      else if (value !== undefined) queue.nack(value, dice < 15 ? "dead" : "retry", 60_000);
      queue.pass(dice % 2);
    });

    for (const only of STATES)
      for (const group of [undefined, "g"])
        for (const newestFirst of [false, true]) {
          const states = only === "waiting" ? ["ready", "blocked"] : [only];
          const expected = all()
            .filter(item => only === undefined || states.includes(stateOf(item)))
            .filter(item => (group ?? item.group) === item.group);
          if (newestFirst && only === "dead") expected.sort((a, b) => a.sinceMs - b.sinceMs);
          if (newestFirst) expected.reverse();
          const pages = pagesOf(queue, { only, group, newestFirst, limit: 2 });
          expect(pages.flat()).toEqual(expected);
          expect(pages).toHaveLength(Math.max(1, Math.ceil(expected.length / 2)));
        }
  });
  fc.assert(property, { seed: 5, numRuns: 25 });
});

function withBacklog(thousands: number, item: object): Queue {
  const queue = new Queue();
  queue.push("-first");
  const items = Array(1_000).fill({ value: "", ...item });
  for (let push = 0; push < thousands; push++) queue.do({ kind: "queue.push", name, items });
  queue.do({ kind: "queue.push", name, items: [{ value: "-last" }] });
  return queue;
}

test.each([false, true])("a limited search continues after an empty page: %s", newestFirst => {
  const queue = withBacklog(9, { delayMs: 60_000 });
  const pages = pagesOf(queue, { only: "ready", newestFirst, limit: 9, maxSteps: 1 });
  const values = pages.map(page => page.map(({ value }) => value).join());
  expect(newestFirst ? values.reverse() : values).toEqual(["-first", "", "-last"]);
});

test("claimed items, and a state without items, are listed without searching the backlog", () => {
  const queue = withBacklog(9, {});
  queue.claim(3);
  for (const only of ["claimed", "blocked"] as const) {
    const first = searchItems(queue.state, { name, only, afterId: 0, limit: 9 }).next();
    expect(first).toMatchObject({ done: true, value: { more: false } });
  }
});

test("many claims are listed in steps", () => {
  const queue = withBacklog(9, {});
  for (let claim = 0; claim < 91; claim++) {
    const lease = (claim + 256).toString(16);
    queue.do({ kind: "lease.grant", lease, ttlMs: 60_000, owner: "", labels: {} });
    queue.do({ kind: "queue.claim", name, lease, limit: 100, asksAgain: false });
  }
  const query = { only: "claimed", newestFirst: true, limit: 3_000 } as const;
  expect([...searchItems(queue.state, { name, afterId: 0, ...query })]).toHaveLength(2);
  const ids = pagesOf(queue, query).flatMap(page => page.map(({ id }) => id));
  expect(ids).toEqual([...new Set(ids)].sort((a, b) => b - a));
  expect(ids).toHaveLength(9_002);
});

test("empty queues are listed among the stored queues", () => {
  const queue = new Queue();
  for (const one of ["b", "d", "d2"])
    queue.do({ kind: "queue.push", name: one, items: [{ value: "" }] });
  const list = (prefix: string, after: string, limit: number) => {
    const page = listWorkQueuesWith(queue.state, ["a", "c", "d1", "e"], [prefix, after, limit]);
    return page.queues.map(one => one.name).join(" ") + (page.more ? " ..." : "");
  };
  expect([list("", "", 9), list("", "", 2), list("", "c", 3), list("d", "", 3)]).toEqual([
    "a b c d d1 d2 e",
    "a b ...",
    "d d1 d2 ...",
    "d d1 d2",
  ]);
});
