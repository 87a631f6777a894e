/**
 * The application's database of invoices, which survives every disaster. A number must never reach
 * two keys, unless the manual says that the sequence may repeat numbers.
 */
import { sometimes } from "../coverage.js";
import type { Site } from "./site.js";

/** Programs use these sequences from the start, after the first copy, and after the disaster. */
export const SEQUENCES = ["invoices", "credits", "receipts"] as const;
/** The first number with 16 digits. */
export const FIRST_JUMPED = 10 ** 15;

export class Ledger {
  readonly #site: Site;
  readonly #keys = new Map<string, string>();
  readonly #last = new Map<string, number>();
  readonly #repeating = new Set<string>();
  readonly #diverged: { sequence: string; first: number; next: number }[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  /** Returns the greatest stored number of a sequence, or 0. */
  last(sequence: string): number {
    return this.#last.get(sequence) ?? 0;
  }

  /** The sequence has continued from a stale number, or from 1, without having been set. */
  mayRepeat(sequence: string): void {
    this.#repeating.add(sequence);
  }

  /**
   * A survivor has allocated the numbers from `first` up to `next` in an entry that the lost
   * cluster had replaced. The forced cluster cannot tell that entry from an acknowledged entry.
   */
  diverged(sequence: string, first: number, next: number): void {
    if (next > first) this.#diverged.push({ sequence, first, next });
  }

  store(sequence: string, key: string, number: number): void {
    const site = this.#site;
    site.count("numbers stored");
    if (number >= FIRST_JUMPED && site.plan.sequences === "hold")
      site.fail(`a held sequence has issued a number with 16 digits (${sequence} ${number})`);
    const other = this.#keys.get(`${sequence} ${number}`) ?? key;
    if (other !== key) this.#repeated(sequence, number, `${other} and ${key}`);
    this.#keys.set(`${sequence} ${number}`, key);
    this.#last.set(sequence, Math.max(number, this.last(sequence)));
  }

  #repeated(sequence: string, number: number, keys: string): void {
    const hasDiverged = this.#diverged.some(
      one => one.sequence === sequence && one.first <= number && number < one.next,
    );
    if (this.#repeating.has(sequence)) sometimes("a sequence that was not set repeated a number");
    else if (hasDiverged) this.#site.count("numbers repeated by a divergent log");
    else this.#site.fail(`a number is issued twice (${sequence} ${number}, to ${keys})`);
  }
}
