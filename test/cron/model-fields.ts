/** Generates fields of cron expressions, each with its meaning in the model. */

import fc from "fast-check";
import { DAY_MS, type ModelField } from "./model.js";

/** Generates a field. `likely` are values that are chosen more often. */
export function fields(
  min: number,
  max: number,
  likely: readonly number[],
  ...moreItems: fc.Arbitrary<ModelField>[]
): fc.Arbitrary<ModelField> {
  const value = fc.oneof(fc.integer({ min, max }), fc.constantFrom(...likely));
  const step = fc.integer({ min: 1, max: Math.ceil(max / 2) });
  const stepped = (text: string, from: number, to: number, by: number): ModelField => ({
    text,
    matches: n => n >= from && n <= to && (n - from) % by === 0,
  });
  const item = fc.oneof(
    value.map(n => stepped(`${n}`, n, n, 1)),
    fc.constant(stepped("*", min, max, 1)),
    value.map(n => stepped(`${n}`, n, n, 1)),
    step.map(by => stepped(`*/${by}`, min, max, by)),
    fc.tuple(value, value, step).map(([a, b, by]) => {
      const [from, to] = [Math.min(a, b), Math.max(a, b)];
      return stepped(`${from}-${to}/${by}`, from, to, by);
    }),
    ...moreItems.map(arbitrary => ({ arbitrary, weight: 3 })),
  );
  return fc.array(item, { minLength: 1, maxLength: 3 }).map(items => ({
    text: items.map(({ text }) => text).join(),
    matches: (n, wall) => items.some(each => each.matches(n, wall)),
  }));
}

export const ANY: ModelField = { text: "*", matches: () => true };

const isInSameMonth = (wall: Date, daysLater: number): boolean =>
  new Date(wall.getTime() + daysLater * DAY_MS).getUTCMonth() === wall.getUTCMonth();

export const RELATIVE_DAY: fc.Arbitrary<ModelField> = fc
  .constantFrom("L", "l")
  .map(text => ({ text, matches: (_, wall) => !isInSameMonth(wall, 1) }));

const NAMES = ["SUN", "mon", "Tue", "wednesday", "THU", "fri", "Saturday", "7"];

/** Generates an item such as `5L` or `fri#2`. */
export const relativeWeekdays = (likely: readonly number[]): fc.Arbitrary<ModelField> =>
  fc
    .tuple(
      fc.oneof(fc.integer({ min: 0, max: 7 }), fc.constantFrom(...likely)),
      fc.boolean(),
      fc.constantFrom<string | number>("L", "l", 1, 2, 3, 4, 5),
    )
    .map(([weekday, isNamed, nth]) => ({
      text: `${isNamed ? NAMES[weekday] : weekday}${typeof nth === "string" ? nth : `#${nth}`}`,
      matches: (n, wall) =>
        n === weekday &&
        (typeof nth === "string"
          ? !isInSameMonth(wall, 7)
          : isInSameMonth(wall, -7 * (nth - 1)) && !isInSameMonth(wall, -7 * nth)),
    }));
