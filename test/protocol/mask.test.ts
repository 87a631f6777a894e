import { applyMask } from "holdfast-protocol";
import { expect, test } from "vitest";
import { SeededRandom } from "../../src/base/random.js";

test("masking by words equals masking by bytes, at every alignment and length", () => {
  const random = new SeededRandom(1);
  const bytes = (length: number) => Buffer.alloc(length).map(() => random.below(256));
  for (let length = 0; length < 170; length++)
    for (let place = 0; place < 16; place++) {
      const [offset, start] = [place >> 2, place & 3];
      const key = Buffer.from(bytes(4));
      const memory = bytes(length + 24);
      const expected = memory.map((byte, at) => {
        const position = at - offset - start;
        return position < 0 || position >= length ? byte : byte ^ key.readUInt8(position % 4);
      });
      applyMask(memory.subarray(offset), start, start + length, key.readInt32LE(0));
      expect(Buffer.compare(memory, expected), `${length} bytes at ${place}`).toBe(0);
    }
});
