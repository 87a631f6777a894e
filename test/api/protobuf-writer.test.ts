/** The reused writer produces the bytes that the library's own writer would. */
import fc from "fast-check";
import protobuf from "protobufjs/light.js";
import { expect, test } from "vitest";
import { encodeProtobuf } from "../../src/etcd/v3/protobuf-writer.js";

const List = protobuf.Root.fromJSON({
  nested: {
    List: { fields: { items: { id: 1, type: "Item", rule: "repeated" } } },
    Item: { fields: { value: { id: 1, type: "bytes" }, number: { id: 2, type: "int64" } } },
  },
}).lookupType("List");

const listOf = (values: readonly unknown[]) => ({
  items: values.map((value, number) => ({ value, number })),
});
const expected = (values: readonly Buffer[]): Uint8Array => List.encode(listOf(values)).finish();
const asStrings = (values: readonly Buffer[]) =>
  listOf(values.map(value => value.toString("latin1")));

const value = fc
  .tuple(
    fc.oneof(fc.nat(300), fc.constantFrom(16_383, 16_384, 20_000)),
    fc.uint8Array({ minLength: 1 }),
  )
  .map(([length, pattern]) => Buffer.alloc(length, pattern));

test("byte strings and buffers encode alike, and a later message changes no earlier result", () => {
  fc.assert(
    fc.property(fc.array(fc.array(value), { maxLength: 4 }), fc.nat(5), (lists, headroom) => {
      const results = lists.map(values => [
        encodeProtobuf(List, asStrings(values), headroom),
        encodeProtobuf(List, listOf(values), headroom),
      ]);
      for (const [at, values] of lists.entries())
        for (const result of results[at] ?? [])
          expect(result.subarray(headroom).equals(expected(values))).toBe(true);
    }),
  );
});

test("a message that outgrows the buffer is complete, and so is the next message", () => {
  const large = Array.from({ length: 10 }, (_, at) => Buffer.alloc(1_000_000, 200 + at));
  for (const values of [large, [Buffer.of(255)], large])
    expect(encodeProtobuf(List, asStrings(values), 0).equals(expected(values))).toBe(true);
});

test("a message that fails inside a nested message does not affect the next message", () => {
  expect(() => encodeProtobuf(List, { items: [{ value: "secret" }, null] }, 0)).toThrow();
  const values = [Buffer.from("next")];
  expect(encodeProtobuf(List, asStrings(values), 0)).toEqual(expected(values));
});
