/** Recovery returns only the end of a long log, and a cursor reads the rest. */
import { expect, it } from "vitest";
import { logIndex } from "../../src/base/ids.js";
import { ENTRY_KIND, type Entry } from "../../src/raft/message/entry.js";
import type { LogCursor } from "../../src/storage/contract.js";
import { flip } from "./file-damage.js";
import { entries, entry, SEGMENT_1, World } from "./world.js";

const read = (world: World, cursor: LogCursor, from: number, last: number) =>
  world.wait<readonly Entry[]>(done =>
    cursor.read(logIndex(from), logIndex(last), 100_000, (_, found) => done(found)),
  );

function crashedWith(log: readonly Entry[], committed: number): World {
  const world = new World();
  const storage = world.fresh();
  for (const one of log) {
    const known = logIndex(Math.min(committed, one.index - 1));
    world.append(storage, { entries: [one], committed: known });
  }
  world.disk.crash();
  world.adjust = options => ({ ...options, tailBytes: 5_000 });
  return world;
}

it.each([
  { committed: 59, stored: 57 },
  { committed: 20, stored: 20 },
  { committed: 0, stored: 0 },
])("with $committed of 60 entries committed, $stored stay on disk", ({ committed, stored }) => {
  const log = entries(1, 60, 1, 800);
  const world = crashedWith(log, committed);
  const { storage, recovered } = world.open();
  expect(recovered).toMatchObject({
    committed,
    stored: { index: stored, term: Math.sign(stored) },
  });
  expect(recovered.entries).toEqual(log.slice(stored));
  // A view would keep its whole segment in memory.
  for (const { payload } of recovered.entries) expect(payload.buffer.byteLength).toBe(800);
  expect(recovered.logBytes).toBeGreaterThan(60 * 800);
  const found: Entry[] = [];
  const cursor = storage.openCursor(logIndex(0));
  while (found.length < stored) found.push(...read(world, cursor, found.length + 1, stored));
  expect(found).toEqual(log.slice(0, stored));
});

it("the entries that stay on disk are verified", () => {
  const world = crashedWith(entries(1, 60, 1, 800), 59);
  world.disk.rot(SEGMENT_1, bytes => flip(bytes, 1_000));
  expect(world.stopped().code).toBe("DAMAGED");
});

it("all configurations are returned, except those that were overwritten", () => {
  const change = (index: number): Entry => ({ ...entry(index, 1), kind: ENTRY_KIND.configuration });
  const log = [change(1), change(2), ...entries(2, 60, 2, 800)];
  const { recovered } = crashedWith(log, 59).open();
  expect(recovered.stored.index).toBeGreaterThan(2);
  expect(recovered.configurations).toEqual([change(1)]);
});

it("a cursor does not return entries that were overwritten after it had read ahead", () => {
  const world = new World();
  const storage = world.fresh();
  world.append(storage, { entries: entries(1, 4, 1) });
  const cursor = storage.openCursor(logIndex(0));
  expect(read(world, cursor, 1, 2)).toEqual(entries(1, 2, 1));
  world.append(storage, { entries: entries(3, 4, 2) });
  expect(read(world, cursor, 3, 4)).toEqual(entries(3, 4, 2));
});

it("the commit index counts only once its batch is durable", () => {
  const world = new World();
  const storage = world.fresh();
  storage.append({ entries: entries(1, 4, 1), committed: logIndex(3) }, () => {});
  expect(storage.committed).toBe(0);
  world.settle();
  expect(storage.committed).toBe(3);
});
