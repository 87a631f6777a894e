/** Work that was counted, and compared with what is recorded in a file beside its test. */
import { readFileSync, writeFileSync } from "node:fs";
import { expect } from "vitest";

/** Such as `{ "log entries": 100 }`, for a number of operations that the test chooses. */
export type Work = Readonly<Record<string, number>>;

export interface Margin {
  /** What may be added to a recorded value, as a share of it and as a number. */
  readonly share: number;
  readonly number: number;
}

export const EXACT: Margin = { share: 0, number: 0 };

const HOW =
  "an operation takes more work than it did; if that is meant, run this test with REWRITE=1";

/**
 * Fails if something grew, and says what. Less work passes; record it, so that it stays.
 * `marginOf` tells it of a measure.
 */
export function expectNoMoreWork(
  file: string,
  counted: Readonly<Record<string, Work>>,
  marginOf: (measure: string) => Margin,
): void {
  if (process.env["REWRITE"] === "1") {
    writeFileSync(file, `${JSON.stringify(counted, null, 2)}\n`);
    return;
  }
  const recorded = JSON.parse(readFileSync(file, "utf8")) as Readonly<Record<string, Work>>;
  expect(Object.keys(counted), HOW).toEqual(Object.keys(recorded));
  const grown = Object.entries(counted).flatMap(([operations, work]) =>
    Object.entries(work).flatMap(([measure, now]) => {
      const before = recorded[operations]?.[measure] ?? 0;
      const { share, number } = marginOf(measure);
      if (now <= before * (1 + share) + number) return [];
      const percent = before === 0 ? "" : ` (+${Math.ceil((100 * now) / before - 100)} %)`;
      return [`${operations}: ${measure} grew from ${before} to ${now}${percent}`];
    }),
  );
  if (grown.length > 0) expect.fail([HOW, ...grown].join("\n"));
}
