/** The order of items is rebuilt while a snapshot is read, whatever their ranks and places are. */
import { expect, test } from "vitest";
import { IndexLoader } from "../../src/state/work-queue/index-loader.js";
import type { QueueItem } from "../../src/state/work-queue/item.js";
import { WorkQueue } from "../../src/state/work-queue/work-queue.js";

const COUNT = 1_000;

test.each([
  ["ascending", (id: number) => id],
  ["descending", (id: number) => COUNT + 1 - id],
  ["scattered", (id: number) => (id * 389) % 1_009],
])("items with %s ranks and places are indexed in that order", (_, rankOf) => {
  const items = Array.from({ length: COUNT }, (_, at) => {
    const [id, rank] = [at + 1, rankOf(at + 1)];
    const group = id % 100 === 0 ? "short" : "long";
    return { id, group, place: rank, rank: rank, token: 0, dueMs: 0, atMs: 0 } as QueueItem;
  });
  const queue = new WorkQueue({} as never);
  const loader = new IndexLoader({ item: (_: unknown, id: number) => items[id - 1] } as never);
  for (const item of items) loader.add(queue, item);
  // Only the sorting of groups is left for the end.
  const inOrder = items.toSorted((a, b) => a.rank - b.rank);
  expect(items.map(() => queue.ready.take())).toEqual(inOrder.map(({ id }) => id));
  loader.finish();
  for (const name of ["short", "long"]) {
    const ids = inOrder.filter(({ group }) => group === name).map(({ id }) => id);
    expect(ids.map(() => queue.groups.get(name)?.shift())).toEqual(ids);
  }
});
