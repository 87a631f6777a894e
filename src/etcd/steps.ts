/** Spreads the work on a long response over event-loop iterations. */
import type { ApiContext } from "../api/context.js";
import type { ClientSource } from "../transport/fairness/source.js";

/** Work that yields whenever it may be interrupted. */
export type Steps<Result> = Generator<void, Result, void>;

/** The number of list items that one step converts or encodes, which takes a few milliseconds. */
export const ITEMS_PER_STEP = 1_000;
/** A step also stops after items with this many bytes. */
export const BYTES_PER_STEP = 512 * 1024;
/** Moving an item during a merge is about ten times cheaper than encoding it. */
const MOVES_PER_STEP = 10 * ITEMS_PER_STEP;

/**
 * Runs the first step immediately, and each further step in a later iteration, within the client's
 * share of the main thread. If the client has gone, the work is dropped and the promise stays
 * pending.
 */
export function runSteps<Result>(
  { endOfTurn, input }: Pick<ApiContext, "endOfTurn" | "input">,
  call: { readonly source: ClientSource; readonly isOver: boolean },
  steps: Steps<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const step = (): void => {
      if (call.isOver) return;
      try {
        const next = steps.next();
        if (next.done === true) resolve(next.value);
        else endOfTurn.schedule(() => input.handle(call.source, step));
      } catch (error) {
        reject(error);
      }
    };
    step();
  });
}

/** Returns a sorted copy. Items that compare as equal keep their order. */
export function* sorted<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= ITEMS_PER_STEP) return [...items].sort(compare);
  const middle = items.length >> 1;
  const left = yield* sorted(items.slice(0, middle), compare);
  yield;
  const right = yield* sorted(items.slice(middle), compare);
  const merged: T[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    merged.push((compare(left[l] as T, right[r] as T) <= 0 ? left[l++] : right[r++]) as T);
    if (merged.length % MOVES_PER_STEP === 0) yield;
  }
  return merged.concat(left.slice(l), right.slice(r));
}

/** Like `Buffer.concat`. */
export function* joined(parts: readonly Uint8Array[]): Steps<Buffer> {
  const whole = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0));
  let [at, yieldedAt] = [0, 0];
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
    if (at - yieldedAt < 8 * BYTES_PER_STEP) continue;
    yieldedAt = at;
    yield;
  }
  return whole;
}
