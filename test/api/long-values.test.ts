/** The shortcuts for long values give the same results as the plain conversions. */
import { expect, test } from "vitest";
import { FieldCodec } from "../../src/api/calls/byte-strings.js";
import { decodeMsgpack, decodeRequests, encodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { SeededRandom } from "../../src/base/random.js";
import { frame, MessageReader } from "../../src/etcd/grpc/frames.js";
import { nodeBytes } from "../../src/server/ports/index.js";
import { FrameReader } from "../../src/transport/http2/frame-reader.js";
import { release } from "../../src/transport/memory/release.js";

const codec = new FieldCodec(nodeBytes, "msgpack");

/** ASCII, characters of each width, a byte order mark, and four kinds of invalid UTF-8. */
const SEQUENCES = ["61", "c3a9", "e282ac", "f09f93a6", "efbbbf", "ff", "e282", "eda080", "c080"];

function* samples(lengths: readonly number[]): Generator<Buffer> {
  for (const length of lengths)
    for (const sequence of SEQUENCES)
      for (const at of [0, length - sequence.length / 2]) {
        const bytes = Buffer.alloc(length, "some text ");
        bytes.write(sequence, at, "hex");
        yield bytes;
      }
}

test("long text becomes the same parameters in any position", () => {
  for (const bytes of samples([511, 512, 513, 65_535, 65_536])) {
    const value = "#".repeat(bytes.length);
    const binary = Buffer.alloc(600, 1);
    // A long name that begins with a byte order mark is rejected.
    const isMarked = bytes.toString().startsWith("\ufeff");
    const items = isMarked ? [{ value }] : [{ value, labels: { value } }, value, value];
    const data = Buffer.from(encodeMsgpack({ value, items, note: value, binary, [value]: 1 }));
    for (let at = data.indexOf(value); at >= 0; at = data.indexOf(value, at)) bytes.copy(data, at);
    const [plain, fast] = [decodeMsgpack, decodeRequests].map(decode => {
      const params = decode(Buffer.from(data)) as Record<string, unknown>;
      codec.decode(params);
      return params;
    });
    expect(fast).toEqual(plain);
  }
});

test("a long value is not decoded, unless its frame contains a byte order mark", () => {
  const decoded = (value: string) => decodeRequests(Buffer.from(encodeMsgpack({ value })));
  const value = "€".repeat(200);
  expect(decoded(value)).toEqual({ value: Buffer.from(value) });
  expect(decoded(`\ufeff${value}`)).toEqual({ value: `\ufeff${value}` });
});

test("bytes and text are converted correctly at every threshold", () => {
  for (const bytes of samples([255, 256, 257, 300, 262_144, 262_145])) {
    const text = bytes.toString();
    expect(codec.textOf(bytes.toString("latin1"))).toBe(text.includes("\ufffd") ? null : text);
  }
  for (const length of [255, 256, 257, 87_381, 87_382])
    for (const last of ["a", "\x80", "\u0100", "📦", "\ud800"])
      for (const text of [last.padStart(length, "a"), last.padStart(length, "€")])
        expect(codec.asByteString(text)).toBe(Buffer.from(text).toString("latin1"));
});

test("only a large array that has its own memory is released", () => {
  const [large, small] = [new Uint8Array(20_000), new Uint8Array(100)];
  for (const kept of [large.subarray(1), large.subarray(0, -1), small]) release(kept);
  expect([large.length, small.length]).toEqual([20_000, 100]);
  release(large);
  expect(large.length).toBe("transfer" in ArrayBuffer.prototype ? 0 : 20_000);
});

const payloads = (random: SeededRandom): Buffer[] =>
  Array.from({ length: 2_000 }, (_, n) => Buffer.alloc(random.below(40), `${n},`));

function* pieces(random: SeededRandom, parts: readonly Buffer[]): Generator<Buffer> {
  for (let rest = Buffer.concat(parts); rest.length > 0; ) {
    const length = random.below(random.chance(1, 40) ? 600 : 30);
    yield rest.subarray(0, length);
    rest = rest.subarray(length);
  }
}

test("gRPC messages arrive unchanged, wherever they are split", () => {
  const random = new SeededRandom(1);
  const [sent, received] = [payloads(random), [] as Buffer[]];
  const reader = new MessageReader(100, false);
  const read = (): void => {
    for (let next = reader.next(); next !== null; next = reader.next()) received.push(next);
  };
  for (const piece of pieces(random, sent.map(frame))) {
    reader.push(piece);
    if (random.chance(3, 4)) read();
    reader.keep();
  }
  read();
  expect(received.map(String)).toEqual(sent.map(String));
  expect(reader.isComplete).toBe(true);
});

test.each([
  [499, 499],
  [500, 1_000],
])("%i of a gRPC message's 1,000 bytes occupy %i bytes", (arrived, occupied) => {
  const reader = new MessageReader(1_000, false);
  reader.push(frame(Buffer.alloc(995)).subarray(0, arrived));
  reader.keep();
  expect([reader.memoryBytes, reader.isComplete]).toEqual([occupied, false]);
  reader.clear();
  expect(reader.memoryBytes).toBe(0);
});

test("HTTP/2 frames arrive unchanged, wherever they are split", () => {
  const random = new SeededRandom(2);
  const [sent, received] = [payloads(random), [] as Buffer[]];
  const reader = new FrameReader({
    data: (_id, bytes) => received.push(bytes),
    headers: () => expect.unreachable(),
    other: () => expect.unreachable(),
    empty: () => {},
    isBusy: () => random.chance(1, 2),
  });
  const frames = sent.flatMap(data => [Buffer.of(0, 0, data.length, 0, 0, 0, 0, 0, 1), data]);
  for (const piece of pieces(random, [Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), ...frames]))
    for (let rest: Buffer | null = piece; rest !== null; ) rest = reader.push(rest);
  expect(received.map(String)).toEqual(sent.map(String));
  expect(reader.memoryBytes).toBe(0);
});
