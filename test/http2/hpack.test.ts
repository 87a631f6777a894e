/** Header compression: examples of RFC 7541 (appendix C), and what nghttp2, in Node, sends. */
import { connect } from "node:http2";
import { text } from "node:stream/consumers";
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { encodeHeaders, HeaderDecoder, MAX_HEADER_BYTES } from "../../src/transport/http2/hpack.js";
import { serveEcho } from "./echo.js";

const hex = (digits: string): Buffer => Buffer.from(digits.replaceAll(" ", ""), "hex");

const ENCODED = {
  "without Huffman codes": [
    "8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d",
    "8286 84be 5808 6e6f 2d63 6163 6865",
    "8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65",
  ],
  "with Huffman codes": [
    "8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff",
    "8286 84be 5886 a8eb 1064 9cbf",
    "8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf",
  ],
};

test.each(Object.entries(ENCODED))("requests in succession are decoded, %s", (_, blocks) => {
  const decoder = new HeaderDecoder();
  const first = {
    ":method": "GET",
    ":scheme": "http",
    ":path": "/",
    ":authority": "www.example.com",
  };
  const https = { ...first, ":scheme": "https", ":path": "/index.html" };
  expect(blocks.map(block => decoder.decode(hex(block)).values)).toEqual([
    first,
    { ...first, "cache-control": "no-cache" },
    { ...https, "custom-key": "custom-value" },
  ]);
});

test("a block that comes again has another meaning once the table has changed", () => {
  const decoder = new HeaderDecoder();
  const insert = (name: string, value: string): Buffer => {
    const block = encodeHeaders([[name, value]]);
    // The same literal, to be inserted.
    block[0] = 0x40;
    return block;
  };
  const newest = Buffer.of(0x80 | 62);
  decoder.decode(insert("x-a", "1"));
  const known = decoder.decode(newest);
  expect(known.values).toEqual({ "x-a": "1" });
  expect(decoder.decode(newest)).toBe(known);
  decoder.decode(insert("x-a", "2"));
  expect(decoder.decode(newest).values).toEqual({ "x-a": "2" });
  // A client may insert the same once more, also if nothing else was decoded in between.
  const other = new HeaderDecoder();
  for (const _ of [1, 2]) other.decode(insert("x-a", "1"));
  expect(other.decode(Buffer.of(0x80 | 63)).values).toEqual({ "x-a": "1" });
  // The table is emptied.
  decoder.decode(Buffer.of(0x20));
  expect(() => decoder.decode(newest)).toThrow("no entry 62");
});

describe("refused are", () => {
  test.each([
    ["an index of 0", "80"],
    ["an entry that is not there", "be"],
    ["a table above the limit", "3fe2 1f"],
    ["a change of the table behind a field", "82 20"],
    ["an endless integer", "7fff ffff ffff ffff ff7f"],
    ["an incomplete integer", "7f"],
    ["an incomplete text", "4003 61"],
    ["a missing text", "00"],
    ["a Huffman code with a whole byte of padding", "0082 1fff 0161"],
    ["a Huffman code padded with zeros", "0081 1800"],
    ["the Huffman code for the end of a text", "0084 ffff ffff 00"],
  ])("%s", (_, block) => {
    expect(() => new HeaderDecoder().decode(hex(block))).toThrow("invalid header compression");
  });
});

test("entries that are repeated a thousand times are not kept, and the next request is read", () => {
  const decoder = new HeaderDecoder();
  const long = encodeHeaders([["x-long", "v".repeat(4_000)]]);
  long[0] = 0x40;
  decoder.decode(long);
  const bomb = Buffer.alloc(MAX_HEADER_BYTES, 0x80 | 62);
  expect(decoder.decode(bomb)).toMatchObject({ problem: "tooLarge", values: {} });
  expect(decoder.decode(encodeHeaders([["x-a", "1"]])).values).toEqual({ "x-a": "1" });
});

test("any headers arrive as Node sends them", async () => {
  const served = await serveEcho();
  const client = connect(served.url);
  const letter = fc.integer({ min: 0x21, max: 0xff }).filter(code => code !== 0x7f);
  const value = fc
    .array(letter, { maxLength: 200 })
    .map(codes => Buffer.from(codes).toString("latin1"));
  const headers = fc.dictionary(fc.constantFrom("x-a", "x-b", "x-c", "user-agent"), value);
  await fc.assert(
    fc.asyncProperty(headers, async sent => {
      const answer = await text(client.request(sent).setEncoding("latin1"));
      expect(JSON.parse(answer)).toMatchObject(sent);
    }),
    { numRuns: 200, seed: 1 },
  );
  client.destroy();
  await served.stop();
});
