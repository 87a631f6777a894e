/** The estimate of how well V8 can fill the pages of its heap. */
import { expect, test } from "vitest";
import { PageUse } from "../../src/server/page-use.js";

test("the gaps that a collection leaves do not count as waste", () => {
  const pages = new PageUse();
  expect(pages.sample({ usedBytes: 98, pageBytes: 100 })).toBe(0.98);
  expect(pages.collected({ usedBytes: 40, pageBytes: 100 })).toBe(0.98);
  expect(pages.sample({ usedBytes: 60, pageBytes: 100 })).toBe(0.98);
});

test("the estimate follows the pages that V8 has to add, in both directions", () => {
  const pages = new PageUse();
  pages.sample({ usedBytes: 98, pageBytes: 100 });
  pages.collected({ usedBytes: 40, pageBytes: 100 });
  expect(pages.sample({ usedBytes: 136, pageBytes: 200 })).toBe(0.68);
  expect(pages.sample({ usedBytes: 180, pageBytes: 200 })).toBe(0.9);
});
