/**
 * The shortcut for plain frames beside `ws` alone: the same bytes, cut into the same random pieces,
 * must have the same effects, whatever they are.
 */
import { Duplex } from "node:stream";
import { setImmediate } from "node:timers/promises";
import fc from "fast-check";
import { applyMask, takePlainFrames } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { unmaskWith } from "../../src/transport/internals/ws-unmask.js";

const MAX_BYTES = 2_000;

/** `ws` has no public way to open one end alone; its own server does this. */
interface Openable {
  _isServer: boolean;
  setSocket(stream: Duplex, head: Buffer, options: { maxPayload: number }): void;
}

class End {
  readonly effects: string[] = [];
  readonly stream: Duplex;
  readonly socket: WebSocket;

  constructor(isServer: boolean, hasShortcut: boolean) {
    this.stream = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _encoding, done) => {
        this.#note("writes", chunk);
        done();
      },
    });
    const options = { autoPong: true, closeTimeout: 60_000 };
    this.socket = new WebSocket(null as never, undefined, options as object);
    // A client masks what it sends at random: its pongs and closes are compared by their length.
    const note = (what: string) => (data: unknown) => this.#note(what, data);
    for (const event of ["message", "ping", "pong"]) this.socket.on(event, note(event));
    this.socket.on("error", error => this.#note("error", (error as Error).message));
    this.socket.on("close", (code, reason) => this.#note(`close ${code}`, reason));
    const opened = this.socket as unknown as Openable;
    opened._isServer = isServer;
    opened.setSocket(this.stream, Buffer.alloc(0), { maxPayload: MAX_BYTES });
    if (!hasShortcut) return;
    if (isServer) unmaskWith(this.socket, applyMask);
    const { concat } = Buffer;
    takePlainFrames(this.socket, this.stream, { isMasked: isServer, maxBytes: MAX_BYTES, concat });
  }

  #note(what: string, data: unknown): void {
    const isSentByClient = what === "writes" && !(this.socket as unknown as Openable)._isServer;
    const shown = Buffer.isBuffer(data) ? data.toString("hex") : String(data);
    this.effects.push(`${what} ${isSentByClient ? shown.length : shown}`);
  }
}

interface Frame {
  readonly opcode: number;
  readonly fin: boolean;
  readonly rsv1: boolean;
  readonly isMasked: boolean;
  /** Of the field for the length, which may be longer than it needs to be. */
  readonly lengthBytes: 0 | 2 | 8;
  readonly data: Buffer;
}

const MASK = Buffer.from("mask");

function encoded({ opcode, fin, rsv1, isMasked, lengthBytes, data }: Frame): Buffer {
  const first = (fin ? 0x80 : 0) | (rsv1 ? 0x40 : 0) | opcode;
  const masked = isMasked ? 0x80 : 0;
  const length = Buffer.alloc(8);
  length.writeBigUInt64BE(BigInt(data.length));
  const isShort = lengthBytes === 0 && data.length < 126;
  const field = isShort ? data.length : lengthBytes === 8 ? 127 : 126;
  const more = isShort ? 0 : lengthBytes || 2;
  const head = [Buffer.from([first, masked | field]), length.subarray(8 - more)];
  if (!isMasked) return Buffer.concat([...head, data]);
  const payload = data.map((byte, i) => byte ^ (MASK[i % 4] as number));
  return Buffer.concat([...head, MASK, payload]);
}

const usually = <const T>(value: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 30, arbitrary: fc.constant(value) }, fc.constantFrom(...others));

const frames = (isMasked: boolean): fc.Arbitrary<Buffer> =>
  fc
    .record({
      opcode: usually(2, 9, 10, 0, 1, 2, 8, 3),
      fin: usually(true, false),
      rsv1: usually(false, true),
      isMasked: usually(isMasked, !isMasked),
      lengthBytes: usually(0, 2, 8),
      data: fc
        .oneof(
          { weight: 8, arbitrary: fc.integer({ min: 0, max: 140 }) },
          { weight: 1, arbitrary: fc.integer({ min: 1_900, max: 2_002 }) },
        )
        .map(length => Buffer.alloc(length, "content")),
    })
    .map(encoded);

async function effectsOf(
  isServer: boolean,
  hasShortcut: boolean,
  chunks: readonly Buffer[],
  ends: "end" | "destroy",
): Promise<string[]> {
  const end = new End(isServer, hasShortcut);
  for (const [n, chunk] of chunks.entries()) {
    if (end.stream.destroyed) break;
    // `ws` reads what a paused stream still has when it closes.
    if (n === chunks.length - 1 && ends === "destroy") end.socket.pause();
    // Both unmask in place.
    end.stream.push(Buffer.from(chunk));
    await setImmediate();
  }
  if (ends === "end") end.stream.push(null);
  else end.stream.destroy();
  await setImmediate();
  end.socket.terminate();
  await setImmediate();
  return end.effects;
}

function cut(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  for (let at = 0, n = 0; at < bytes.length; n++) {
    const size = sizes[n % sizes.length] as number;
    chunks.push(bytes.subarray(at, at + size));
    at += size;
  }
  return chunks;
}

describe("plain WebSocket frames", () => {
  it.each([true, false])("have the effects that ws gives them (server: %s)", async isServer => {
    const input = fc.record({
      sent: fc.array(frames(isServer), { minLength: 1, maxLength: 12 }),
      noise: fc.oneof(
        { weight: 9, arbitrary: fc.constant(new Uint8Array()) },
        { weight: 1, arbitrary: fc.uint8Array({ maxLength: 20 }) },
      ),
      sizes: fc.array(
        fc.oneof(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 5_000 })),
        {
          minLength: 1,
          maxLength: 6,
        },
      ),
      ends: fc.constantFrom("end" as const, "destroy" as const),
    });
    await fc.assert(
      fc.asyncProperty(input, async ({ sent, noise, sizes, ends }) => {
        const chunks = cut(Buffer.concat([...sent, noise]), sizes);
        const [expected, found] = await Promise.all([
          effectsOf(isServer, false, chunks, ends),
          effectsOf(isServer, true, chunks, ends),
        ]);
        expect(found).toEqual(expected);
      }),
      { numRuns: 300 },
    );
  });

  it("do not pass through ws", async () => {
    const end = new End(true, true);
    const { _receiver: receiver } = end.socket as unknown as { _receiver: { write: unknown } };
    const { write } = receiver;
    receiver.write = () => expect.unreachable("ws was given a plain frame");
    const frame = encoded({
      opcode: 2,
      fin: true,
      rsv1: false,
      isMasked: true,
      lengthBytes: 0,
      data: Buffer.from("ab"),
    });
    end.stream.push(Buffer.concat([frame, frame]));
    await setImmediate();
    expect(end.effects).toEqual(["message 6162", "message 6162"]);
    receiver.write = write;
    end.socket.terminate();
  });
});
