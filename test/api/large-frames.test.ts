/** A large frame is measured, and its slices decode to the same messages as the whole frame. */

import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MAX_VALUES, measureJson } from "../../src/api/calls/measure.js";
import { decodeFrame, LargeFrame, SLICE_BYTES } from "../../src/api/websocket/frames.js";
import { OversizedRequest } from "../../src/api/websocket/messages.js";
import { DecodeError, encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { cases } from "../effort.js";
import { times } from "./hogs.js";

const ENCODINGS = {
  json: (value: unknown) => Buffer.from(JSON.stringify(value)),
  msgpack: (value: unknown) => Buffer.from(encodeMsgpack(value)),
};
type Encoding = keyof typeof ENCODINGS;

/** Returns the slices, or the code of the error. */
function slicesOf(data: Buffer, encoding: Encoding, isAnonymous = false): unknown[][] | string {
  const frame = new LargeFrame(data, encoding);
  const failure = frame.measure(10_000, isAnonymous);
  try {
    return failure?.code ?? times(frame.slices, () => frame.next() as unknown[]);
  } catch (error) {
    if (error instanceof DecodeError) return "INVALID_FRAME";
    throw error;
  }
}

const tricky = fc.array(fc.constantFrom('"', "\\", ",", "[", "]", "{", "}", "x".repeat(31)));
const text = tricky.map(parts => parts.join(""));
const padding = fc.nat(SLICE_BYTES).map(length => "x".repeat(length));
const message = fc.oneof(fc.jsonValue({ maxDepth: 3 }), text, padding);

describe.each(["json", "msgpack"] as const)("with %s", encoding => {
  const encode = ENCODINGS[encoding];

  test("the slices contain all messages in order", () => {
    const same = fc.property(
      fc.array(message, { minLength: 1, maxLength: 20, size: "max" }),
      messages => {
        const data = encode(messages);
        const slices = slicesOf(data, encoding) as unknown[][];
        expect(slices.flat()).toEqual(decodeFrame(data, encoding));
      },
    );
    fc.assert(same, { numRuns: cases(100) });
  });

  test("a frame with the most messages is handled in many slices, and one more is rejected", () => {
    const requests = times(10_001, id => ({ id, op: "kv.get", params: { key: "k" } }));
    const slices = slicesOf(encode(requests.slice(1)), encoding, true) as unknown[][];
    expect(Math.max(...slices.map(slice => slice.length))).toBeLessThan(1_000);
    expect(slicesOf(encode(requests), encoding)).toBe("INVALID_FRAME");
  });

  test("the limit on values applies to each message, and before a login to the frame", () => {
    const largest = times(MAX_VALUES - 1, () => 0);
    expect(slicesOf(encode([0, [...largest, 0]]), encoding)).toBe("FRAME_TOO_LARGE");
    const six = encode(times(6, () => largest));
    expect(slicesOf(six, encoding)).toBeInstanceOf(Array);
    expect(slicesOf(six, encoding, true)).toBe("FRAME_TOO_LARGE");
  });

  test.each([1, 200, 70_000, 2 ** 31])(
    "only the request %i fails if it has too many values",
    id => {
      const frame = [
        { cancel: 1 },
        { id, op: "kv.put", params: { key: times(MAX_VALUES, () => 0) } },
        { cancel: 2 },
      ];
      expect((slicesOf(encode(frame), encoding) as unknown[][]).flat()).toStrictEqual([
        frame[0],
        new OversizedRequest(id),
        frame[2],
      ]);
    },
  );

  test("a hello and a keep-alive with the most leases are accepted before a login", () => {
    const leases = times(10_000, () => "7fffffffffffffff");
    const frame = [
      { hello: { v: 1, leases } },
      { id: 1, op: "lease.keepalive", params: { leases } },
    ];
    expect((slicesOf(encode(frame), encoding, true) as unknown[][]).flat()).toEqual(frame);
  });
});

test.each(["[P,,P]", "[P,P,]", "[P,P}", "[P,P", "[P][P]", "[P,P] 1", "[P}{P]", '{"a":P}', "[P P]"])(
  "the invalid JSON frame %s is rejected, although it is parsed in slices",
  form => {
    const data = Buffer.from(form.replaceAll("P", `"${"x".repeat(SLICE_BYTES - 3)}"`));
    expect(slicesOf(data, "json")).toBe("INVALID_FRAME");
  },
);

test("the content of a JSON string is never counted, and never hides what follows", () => {
  const counted = fc.property(text, one => measureJson(ENCODINGS.json([one, 1, one, 2])) === 5);
  fc.assert(counted, { numRuns: cases(300) });
});
