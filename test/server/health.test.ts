import { expect, test } from "vitest";
import { healthOf, MemoryShortage } from "../../src/server/health.js";
import { heapBytes, oldGenerationBytes } from "../../src/server/heap.js";

test("the health report compares with the old generation, not with V8's whole heap", () => {
  const read = healthOf(
    () => ({}),
    () => ({}),
    () => ({}) as never,
    new MemoryShortage(),
  );
  expect(read(new Set(), 0).heapLimitBytes).toBe(heapBytes());
});

test("new objects do not count as used, because they are outside the old generation", () => {
  const used = { new_space: 1, new_large_object_space: 2, old_space: 40, large_object_space: 80 };
  const spaces = Object.entries(used).map(([name, size]) => ({
    space_name: name,
    space_used_size: size,
  }));
  expect(oldGenerationBytes(spaces)).toBe(120);
});
