import fc from "fast-check";
import { unpackMarked } from "holdfast-protocol";
import { expect, test } from "vitest";
import { decodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import { keepingMarks } from "../../clients/typescript/core/protocol/marks.js";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { decodeMsgpack, decodeRequests, encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { nodeBytes } from "../../src/server/ports/index.js";

const LONG = `\ufeff${"x".repeat(62)}`;
const SHORT = LONG.slice(0, -1);
const asBytes = (text: string) => Buffer.from(text).toString("latin1");

function received(params: object, codec = new FieldCodec(nodeBytes, "msgpack")) {
  const decoded = decodeRequests(Buffer.from(encodeMsgpack(params))) as Record<string, unknown>;
  codec.decode(decoded);
  return decoded;
}

test("the node and the client decode every text exactly, beside binary data", () => {
  const length = fc.constantFrom(0, 61, 62, 249, 250, 252, 253, 600, 65_530, 65_533);
  const text = fc
    .tuple(fc.constantFrom("", "\ufeff", "\ufeff\ufeff"), length)
    .map(([start, count]) => start + "x".repeat(count));
  const leaf = fc.oneof(text, fc.nat(), fc.constant(Buffer.from("\ufeffbinary")));
  const message = fc.oneof(leaf, fc.array(leaf, { maxLength: 3 }), fc.record({ a: leaf, b: leaf }));
  fc.assert(
    fc.property(fc.array(message, { maxLength: 5 }), messages => {
      for (const decode of [decodeMsgpack, decodeRequests, decodeFrame])
        expect(decode(Buffer.from(encodeMsgpack(messages)))).toEqual(messages);
    }),
  );
});

test("a decoder that keeps marks gets the original frame", () => {
  const frame = encodeMsgpack(LONG);
  const exact = (bytes: Uint8Array) => Buffer.from(bytes.subarray(2)).toString();
  expect(unpackMarked(frame, [0], exact)).toBe(LONG);
});

test("over msgpack, a long value loses one mark, and other content keeps its mark", () => {
  const [kept, lost] = [asBytes(LONG), LONG.slice(1)];
  const texts = "error progress note output command description why".split(" ");
  for (const field of texts) expect(received({ [field]: LONG })).toEqual({ [field]: kept });
  expect(received({ items: [{ value: LONG }] })).toEqual({ items: [{ value: lost }] });
  expect(received({ prevValue: LONG })).toEqual({ prevValue: lost });
});

test.each([
  ["name", { name: LONG }],
  ["name", { name: `\ufeff${SHORT}` }],
  ["names", { names: ["a", LONG] }],
  ["key", { success: [{ put: { key: LONG } }] }],
  ["group", { items: [{ group: LONG }] }],
  ["labels", { labels: { value: LONG } }],
])("the client and the node reject a long marked text in %s", (field, params) => {
  const message = `${field} begins with a byte order mark`;
  expect(() => keepingMarks("kv.txn", params, false)).toThrow(message);
  expect(() => received(params)).toThrow(message);
});

test("a name keeps its mark if it is short, bytes, JSON, or sent with a second mark", () => {
  const name = asBytes(LONG);
  expect(received({ name: SHORT })).toEqual({ name: asBytes(SHORT) });
  expect(received({ name: Buffer.from(LONG) })).toEqual({ name });
  expect(received({ name: LONG }, new FieldCodec(nodeBytes, "json"))).toEqual({ name });
  expect(received({ name: `\ufeff${LONG}` })).toEqual({ name });
});

test("from the web UI, every parameter arrives as it was given", () => {
  for (const text of [SHORT, LONG, `\ufeff${LONG}`]) {
    const of = (one: string) => ({
      key: one,
      names: [one],
      after: one,
      error: one,
      heldBy: { key: one },
      items: [{ value: one, group: one, labels: { value: one, error: one } }],
    });
    for (const op of ["kv.put", "lock.release"])
      expect(received(keepingMarks(op, of(text), true))).toEqual(of(asBytes(text)));
  }
});

test("the client sends values, cursors and the keys of grants as bytes", () => {
  const bytes = new Uint8Array(Buffer.from(LONG));
  const params = { value: LONG, after: LONG, heldBy: { key: LONG } };
  const exact = { value: bytes, after: bytes, heldBy: { key: bytes } };
  expect(keepingMarks("kv.put", params, false)).toEqual(exact);
  for (const op of ["lock.release", "election.resign", "slot.finish", "job.finish"])
    expect(keepingMarks(op, { key: LONG }, false)).toEqual({ key: bytes });
  for (const field of ["prevValue", "toKey"])
    expect(keepingMarks("kv.put", { [field]: LONG }, false)).toEqual({ [field]: bytes });
  const plain = { key: "a", items: [{ value: SHORT }] };
  expect(keepingMarks("kv.put", plain, true)).toBe(plain);
});
