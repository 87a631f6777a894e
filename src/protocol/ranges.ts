/** Formats lists of partitions for the diagnosis, the command line and the web UI. */

/** Formats ascending numbers as `0-3, 7`. Ranges after the first `limit` are shown as `...`. */
export function formatRanges(numbers: readonly number[], limit: number = numbers.length): string {
  const ranges: string[] = [];
  let first = 0;
  for (const [at, number] of numbers.entries()) {
    if (ranges.length === limit) return `${ranges.join(", ")}, ...`;
    if (numbers[at + 1] === number + 1) continue;
    ranges.push(at === first ? `${number}` : `${numbers[first]}-${number}`);
    first = at + 1;
  }
  return ranges.join(", ");
}
