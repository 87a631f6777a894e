/** Ratios between systems that took turns. A ratio is never shown without its range. */
import { median } from "./report.js";

export interface Ratio {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

/** Divides the values of the same round, which the machine's drift has affected alike. */
export function ratioByRound(values: readonly number[], divisors: readonly number[]): Ratio {
  const ratios = values.map((value, round) => value / (divisors[round] ?? Number.NaN));
  return { median: median(ratios), least: Math.min(...ratios), most: Math.max(...ratios) };
}

/** A range that includes 1 is marked, because the rounds then disagree on which side is ahead. */
export function ratioText({ median, least, most }: Ratio): string {
  if (!Number.isFinite(most)) return "–";
  const digits = (ratio: number): string => ratio.toFixed(ratio < 2 ? 2 : 1);
  const mark = least <= 1 && most >= 1 ? "≈ " : "";
  return `${mark}${digits(median)} (${digits(least)} to ${digits(most)})`;
}
