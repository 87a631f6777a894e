/** The bundles contain a msgpackr whose fast paths are enabled for frames of any size. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { build, type Plugin, type Rolldown } from "vite";
import { expect, test } from "vitest";
import { msgpackrFastPaths } from "../../scripts/bundle-msgpackr.js";
import { ROOT } from "../tidy/repository.js";

const DECODER = join(ROOT, "node_modules/msgpackr/unpack.js");

async function decoderWith(plugins: Plugin[]): Promise<(frame: Uint8Array) => unknown> {
  const built = await build({
    configFile: false,
    logLevel: "silent",
    plugins,
    build: {
      ssr: true,
      write: false,
      minify: false,
      rolldownOptions: { input: DECODER, output: { format: "cjs" } },
    },
  });
  const exported = {} as typeof import("msgpackr");
  new Function("exports", (built as Rolldown.RolldownOutput).output[0].code)(exported);
  const unpackr = new exported.Unpackr({ useRecords: false, mapsAsObjects: true });
  return frame => unpackr.unpack(frame);
}

const sizes = fc.oneof(fc.nat(5), fc.nat(70), fc.nat(255));
const bytesOf = (byte: fc.Arbitrary<number>) =>
  sizes.chain(length => fc.array(byte, { minLength: length, maxLength: length }));
/** Strings of two letters collide in the cache of field names. Arbitrary bytes are rarely UTF-8. */
const content = fc.oneof(
  bytesOf(fc.constantFrom(0x61, 0x62)),
  bytesOf(fc.nat(0x7f)),
  bytesOf(fc.nat(0xff)),
  fc.string({ unit: "binary", maxLength: 40 }).map(text => [...Buffer.from(text)]),
  fc.constantFrom("__proto__", "\ufeffname").map(text => [...Buffer.from(text)]),
);
const text = fc
  .tuple(content, fc.boolean())
  .map(([bytes, isShortest]) =>
    isShortest && bytes.length < 32
      ? [0xa0 + bytes.length, ...bytes]
      : [0xd9, bytes.length, ...bytes],
  );
const message = fc
  .array(fc.tuple(text, text), { maxLength: 8 })
  .map(fields => [0x80 + fields.length, ...fields.flat(2)]);
const frames = fc
  .array(message, { maxLength: 8 })
  .map(messages => [0x90 + messages.length, ...messages.flat()]);

test("the fast paths decode names and text to the same values as the original", async () => {
  const [original, patched] = [await decoderWith([]), await decoderWith([msgpackrFastPaths])];
  fc.assert(
    fc.property(frames, frame => {
      const expected = JSON.stringify(original(Buffer.from(frame)));
      expect(JSON.stringify(patched(Buffer.from(frame)))).toBe(expected);
      // Browsers have no Buffer, and take another path.
      expect(JSON.stringify(patched(Uint8Array.from(frame)))).toBe(expected);
    }),
    { numRuns: 300 },
  );
});

test("the build fails if another version of msgpackr has different code", () => {
  expect(() => msgpackrFastPaths.transform("export {};", DECODER)).toThrow(/msgpackr has changed/);
});

test.each(["dist/cjs", "dist/client/cjs", "dist/client/esm"])("%s uses the fast paths", folder => {
  const code = readdirSync(join(ROOT, folder))
    .filter(name => /\.c?js$/.test(name))
    .map(name => readFileSync(join(ROOT, folder, name), "utf8"))
    .join("");
  expect(code.includes("longStringInJS(length) ?? readStringJS(length)")).toBe(true);
});
