/** The values of a trial. A key keeps its size, so overwriting does not change the state's size. */
import { randomStream } from "#src/base/random.js";
import { documents } from "../documents.js";
import type { ValueSizes } from "./plan.js";

const MIN_BYTES = 100;
const MAX_BYTES = 1_000_000;
const DOCUMENT_BYTES = 20_000;
/** A page of V8's heap has 256 KiB, so it holds only two or three strings of these sizes. */
const AWKWARD_BYTES = [66_000, 88_000, 100_000];
const RANDOM_SIZES = 58;

/** Every value is a JSON object whose first field is the number of the write. */
const head = (write: number): string => `{"write":"${String(write).padStart(10, "0")}",`;
const HEAD_BYTES = head(0).length;
const textTail = (bytes: number): string =>
  `${'"text":"'.padEnd(bytes - HEAD_BYTES - 2, "lorem ipsum ")}"}`;
const documentTails = (): string[] =>
  documents(DOCUMENT_BYTES - HEAD_BYTES + 1).map(text => text.slice(1));

function tailsOf(sizes: ValueSizes, seed: number): readonly string[] {
  if (sizes === "json") return documentTails();
  if (sizes !== "mixed") return [textTail(sizes)];
  const random = randomStream(seed, "sizes");
  // Every order of magnitude is equally likely.
  const size = () => Math.round(MIN_BYTES * (MAX_BYTES / MIN_BYTES) ** (random.u32() / 2 ** 32));
  const generated = Array.from({ length: RANDOM_SIZES }, size);
  const texts = [MIN_BYTES, MAX_BYTES, ...AWKWARD_BYTES, ...generated].map(textTail);
  return [...documentTails().slice(0, 1), ...texts];
}

export class Values {
  readonly meanBytes: number;
  readonly #tails: readonly string[];
  readonly #sizes: readonly number[];

  constructor(sizes: ValueSizes, seed: number) {
    this.#tails = tailsOf(sizes, seed);
    this.#sizes = this.#tails.map(tail => HEAD_BYTES + Buffer.byteLength(tail));
    this.meanBytes = this.#sizes.reduce((sum, bytes) => sum + bytes) / this.#sizes.length;
  }

  bytes(key: number): number {
    return this.#sizes[key % this.#sizes.length] as number;
  }

  text(key: number, write: number): string {
    return head(write) + this.#tails[key % this.#tails.length];
  }
}

/** Returns the number of the write that produced a value. */
export const writeOf = (text: string): number => Number(/\d+/.exec(text)?.[0]);
