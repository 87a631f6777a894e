/** The client encodes and masks long frames in memory that it reuses. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { Writable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import {
  encodeFrame,
  packable,
  recycleFrame,
} from "../../clients/typescript/core/protocol/codec.js";
import { writeMaskedFrame } from "../../clients/typescript/node/masked-frame.js";
import { defaultPlatform, nodePlatform } from "../../clients/typescript/node/platform.js";
import { SeededRandom } from "../../src/base/random.js";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

function payloadOf(frame: Buffer): Uint8Array {
  const keyAt = frame.length - 8 <= 0xffff ? 4 : 10;
  const length = (frame.length - keyAt - 4).toString(16).padStart(2 * (keyAt - 2), "0");
  expect(frame.toString("hex", 0, keyAt)).toBe(`${keyAt === 4 ? "82fe" : "82ff"}${length}`);
  return frame.subarray(keyAt + 4).map((byte, at) => byte ^ frame.readUInt8(keyAt + (at % 4)));
}

test("a frame contains exactly its payload until a slow socket has written it", async () => {
  const random = new SeededRandom(1);
  const written: string[] = [];
  const socket = new Writable({
    async write(frame: Buffer, _encoding, done) {
      await setImmediate();
      written.push(hex(frame));
      done();
    },
  });
  const sent: string[] = [];
  for (const lengths of [[70_001], [65_536, 65_535, 1_024], [1_025, 1_026], [80_000, 1_027]]) {
    for (const length of lengths) {
      const payload = new Uint8Array(length).map(() => random.below(256));
      sent.push(hex(payload));
      writeMaskedFrame(socket, payload);
      payload.fill(0);
    }
    while (written.length < sent.length) await setImmediate();
  }
  expect(written.map(frame => hex(payloadOf(Buffer.from(frame, "hex"))))).toEqual(sent);
});

test("recycling a frame overwrites no other frame", () => {
  const random = new SeededRandom(2);
  const kept: [Uint8Array, string][] = [];
  const encode = (n: number) => encodeFrame([{ value: `é${n}`.repeat(random.below(500)) }]);
  for (let n = 0; n < 300; n++) {
    const frame = encode(n);
    if (random.chance(1, 2)) {
      const later = encode(-n);
      kept.push([later, hex(later)]);
    }
    recycleFrame(frame);
    recycleFrame(frame);
  }
  for (const [frame, content] of kept) expect(hex(frame)).toBe(content);
});

test("a wrapper of nodePlatform can keep the frames that it has sent", async () => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close());
  await once(server, "listening");
  server.on("connection", socket => socket.send(Buffer.of(1)));
  const wire = nodePlatform.dial(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`, {
    onFrame: () => void server.emit("greeted"),
    onOpen: () => {},
    onClose: () => {},
  });
  onTestFinished(() => wire.close());
  await once(server, "greeted");
  const kept = [..."abcde"].map(letter => {
    const frame = encodeFrame([{ value: letter.repeat(1_100) }]);
    wire.send(frame);
    return frame;
  });
  expect(new Set(kept.map(hex)).size).toBe(5);
});

test("a stub of nodePlatform.dial applies to connect", () => {
  const stub = vi.spyOn(nodePlatform, "dial").mockImplementation(() => {
    throw new Error("stubbed");
  });
  onTestFinished(() => stub.mockRestore());
  const events = { onFrame: () => {}, onOpen: () => {}, onClose: () => {} };
  expect(() => defaultPlatform().dial("", events)).toThrow("stubbed");
});

test("lone surrogates become U+FFFD in text of any length", () => {
  const encoded = (value: string) => hex(encodeFrame([packable({ value })]));
  for (const length of [3, 63, 64, 255, 256, 257, 70_000])
    for (const odd of ["\ud800", "\udfff", "\udc00\ud800", "\ud83d📦"])
      for (const text of [odd.padEnd(length, "é"), odd.padStart(length, "a")])
        expect(encoded(text)).toBe(encoded(Buffer.from(text).toString()));
});
