/** Awkward values, at lengths on both sides of each threshold on a value's path. */
import { LIMITS } from "holdfast-protocol";
import type { SeededRandom } from "../../../src/base/random.js";

/** Each of these lengths changes a msgpack header, a decoder, a shortcut or the size of a frame. */
const THRESHOLDS = [16, 32, 64, 256, 512, 8192, 16_384, 65_536, 87_382, 262_144];

/** In base64, a value of the maximum size would not fit into the body of an HTTP request. */
const LARGEST = LIMITS.valueBytes - 1024;

const MARK = "\ufeff";
const CHARACTERS = [...`a;"\\\r\n\0\x7f\u0085\u00e9\u2028\u8a9e\ufffd\u{1f4e6}${MARK}`];

export interface Sample {
  readonly name: string;
  readonly bytes: Buffer;
}

function text(random: SeededRandom, start: string, length: number): Buffer {
  const bytes = Buffer.alloc(length, "x");
  // The longest character has four bytes, and `write` never stores a part of a character.
  for (let at = bytes.write(start); at + 4 <= length; )
    at += bytes.write(CHARACTERS[random.below(CHARACTERS.length)] ?? "", at);
  return bytes;
}

const KINDS: Record<string, (random: SeededRandom, length: number) => Buffer> = {
  text: (random, length) => text(random, "a", length),
  mark: (random, length) => text(random, MARK, length),
  marks: (random, length) => text(random, MARK + MARK, length),
  zeros: (_, length) => Buffer.alloc(length),
  cut: (random, length) => Buffer.concat([text(random, MARK, length - 2), Buffer.of(0xf0, 0x9f)]),
  binary: (random, length) => Buffer.from(Array.from({ length }, () => random.below(256))),
};

export function samplesOf(random: SeededRandom): Sample[] {
  const lengths = THRESHOLDS.flatMap(length => [length - 1, length, length + 1]);
  const all = Object.entries(KINDS).flatMap(([kind, make]) =>
    lengths.map(length => ({ name: `${kind}-${length}`, bytes: make(random, length) })),
  );
  return [
    ...all,
    { name: "empty", bytes: Buffer.alloc(0) },
    { name: "only-a-mark", bytes: Buffer.from(MARK) },
    { name: "largest-zeros", bytes: Buffer.alloc(LARGEST) },
    { name: "largest-mark", bytes: text(random, MARK, LARGEST) },
  ];
}
