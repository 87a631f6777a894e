/** Which streams watch a key, compared with trying all of them. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { InterestIndex } from "../../../../src/replica/features/watch/index-of-interests.js";
import type { KeySpan } from "../../../../src/state/index.js";

interface Stream {
  readonly interest: KeySpan;
}

const concerns = ({ interest }: Stream, key: string): boolean =>
  "key" in interest
    ? interest.key === key
    : key >= interest.from && (interest.to === null || key < interest.to);

const key = fc.stringMatching(/^[a-c]{0,3}$/);
const interest: fc.Arbitrary<KeySpan> = fc.oneof(
  fc.record({ key }),
  fc.record({ from: key, to: fc.option(key) }),
);

it("finds each stream that watches a key once, and no other, whatever was added and removed", () => {
  const step = fc.oneof(
    { weight: 3, arbitrary: interest },
    { weight: 2, arbitrary: fc.nat(1_000) },
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: "max" }), fc.array(key), (steps, keys) => {
      const index = new InterestIndex<Stream>();
      const all: Stream[] = [];
      for (const one of steps) {
        if (typeof one === "number") {
          const [removed] = all.splice(one % Math.max(1, all.length), 1);
          if (removed !== undefined) index.remove(removed);
        } else {
          const stream = { interest: one };
          all.push(stream);
          index.add(stream);
        }
      }
      for (const wanted of ["", "a", "bb", ...keys]) {
        const found: Stream[] = [];
        index.each(wanted, stream => found.push(stream));
        expect(found).toHaveLength(new Set(found).size);
        expect(new Set(found)).toEqual(new Set(all.filter(one => concerns(one, wanted))));
      }
    }),
  );
});

const MANY = 50_000;
const INTERESTS: Readonly<Record<string, (n: number) => KeySpan>> = {
  "the same prefix": () => ({ from: "config/", to: "config0" }),
  "the same key": () => ({ key: "config" }),
  "a range each": n => ({ from: `a${n}`, to: `b${n}` }),
  "ascending ranges": n => ({
    from: String(n).padStart(6, "0"),
    to: String(n + 1).padStart(6, "0"),
  }),
};

it.each(Object.keys(INTERESTS))(
  "takes time for the streams that it finds, not for all of them: %s",
  { timeout: 60_000 },
  kind => {
    const streams = Array.from({ length: MANY }, (_, n) => ({
      interest: INTERESTS[kind]?.(n) ?? { key: "" },
    }));
    const index = new InterestIndex<Stream>();
    const since = process.cpuUsage();
    for (const stream of streams) index.add(stream);
    let found = 0;
    for (let i = 0; i < MANY; i++) index.each("other", () => found++);
    for (const stream of streams.reverse()) index.remove(stream);
    // About 0.1 s. Where each looks at all the others, it is a minute.
    expect(process.cpuUsage(since).user / 1_000).toBeLessThan(5_000);
    index.each("config", () => found++);
    expect(found).toBe(0);
  },
);
