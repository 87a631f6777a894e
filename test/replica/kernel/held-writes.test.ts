import { expect, test } from "vitest";
import { HeldWrites } from "../../../src/replica/kernel/proposals/held-writes.js";
import type { ReadTask } from "../../../src/replica/kernel/reads/reads.js";

const FAILURE = { code: "UNAVAILABLE", message: "" } as const;

/** Holds the writes `a` to `d`, of which only `b` needs no barrier. */
function fourWrites() {
  const barriers: ReadTask[] = [];
  const writes = new HeldWrites({ read: task => void barriers.push(task) });
  const seen: string[] = [];
  const task = (name: string) => ({
    run: () => void seen.push(name),
    fail: () => void seen.push(`${name} failed`),
  });
  writes.afterBarrier("team/", task("a"));
  writes.follow("team/", task("b"));
  writes.afterBarrier("team/", task("c"));
  writes.afterBarrier("team/", task("d"));
  const [a, c, d] = barriers as [ReadTask, ReadTask, ReadTask];
  return { writes, seen, task, a, c, d };
}

test("a write runs after its own barrier and after all earlier writes of its namespace", () => {
  const { writes, seen, task, a, c, d } = fourWrites();
  expect([writes.has("team/"), writes.has("other/")]).toEqual([true, false]);
  d.run();
  expect(seen).toEqual([]);
  a.run();
  expect(seen).toEqual(["a", "b"]);
  c.run();
  expect(seen).toEqual(["a", "b", "c", "d"]);
  writes.follow("team/", task("e"));
  expect(seen.at(-1)).toBe("e");
});

test("a failed barrier fails the later writes once, and spares the earlier writes", () => {
  const { seen, a, c, d } = fourWrites();
  c.fail(FAILURE);
  d.fail(FAILURE);
  a.run();
  expect(seen).toEqual(["c failed", "d failed", "a", "b"]);
});

test("the barrier of a write that has failed does not affect newer writes", () => {
  const { writes, seen, task, a, c } = fourWrites();
  a.fail(FAILURE);
  writes.afterBarrier("team/", task("e"));
  c.run();
  writes.follow("team/", task("f"));
  expect(seen).toEqual(["a failed", "b failed", "c failed", "d failed"]);
});
