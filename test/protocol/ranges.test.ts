/** Lists of partitions are shown as ranges. */
import { formatRanges } from "holdfast-protocol";
import { expect, it } from "vitest";

it("joins consecutive numbers, and marks omitted ranges", () => {
  expect(formatRanges([])).toBe("");
  expect(formatRanges([0, 1, 2, 5, 7, 8], 3)).toBe("0-2, 5, 7-8");
  expect(formatRanges([0, 1, 2, 5, 7, 8], 2)).toBe("0-2, 5, ...");
});
