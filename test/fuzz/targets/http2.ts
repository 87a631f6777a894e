/**
 * Bytes on an HTTP/2 connection. The node sends valid frames, no more data than the client's
 * windows allow, and the same however the input is cut into pieces. When the client leaves, nothing
 * remains.
 */
import fc from "fast-check";
import { encodeHeaders } from "../../../src/transport/http2/hpack.js";
import {
  DEFAULT_WINDOW,
  FLAG,
  FRAME,
  numbersFrame,
  SETTING,
  settingsFrame,
} from "../../../src/transport/http2/protocol.js";
import {
  type Frame,
  frame,
  framesIn,
  NO_SETTINGS,
  PREFACE,
  request,
  windowUpdate,
} from "../../http2/frames.js";
import { MemoryCarrier } from "../../http2/memory-carrier.js";
import { mutated } from "../mutator.js";
import { type FuzzTarget, hold } from "../target.js";

interface Input {
  /** Behind the preface. */
  readonly bytes: Uint8Array;
  /** The length of the pieces in which they arrive the second time. */
  readonly pieces: number;
}

/** Sends `bytes`, takes what the node sends at the end, and disconnects. */
function exchange(bytes: Buffer, pieces: number): Buffer {
  const memory = new MemoryCarrier();
  for (let at = 0; at < bytes.length; at += pieces) memory.receive(bytes.subarray(at, at + pieces));
  memory.run();
  memory.socket.emit("end");
  const { echo, sent } = memory;
  hold(echo.open === 0 && echo.connections.size === 0, "nothing is left of a connection");
  hold(echo.bugs.length === 0, `an error was thrown: ${String(echo.bugs[0])}`);
  return Buffer.concat(sent);
}

/** How many bytes of data the client may get at most. */
function windowOf(frames: readonly Frame[]): number {
  const isWindow = ({ type, payload }: Frame) =>
    type === FRAME.windowUpdate && payload.length === 4;
  const widened = frames.filter(isWindow).map(one => one.payload.readUInt32BE(0) & 0x7fffffff);
  return widened.reduce((sum, bytes) => sum + bytes, DEFAULT_WINDOW);
}

function outcomeOf(frames: readonly Frame[]): string {
  const last = frames.find(({ type }) => type === FRAME.goAway);
  if (last !== undefined) return `connection ended with ${last.payload.readUInt32BE(4)}`;
  if (frames.some(({ type }) => type === FRAME.reset)) return "request reset";
  const isAnswer = ({ type, flags }: Frame) => type === FRAME.data && (flags & 1) !== 0;
  return frames.some(isAnswer) ? "answered" : "no answer";
}

const HUFFMAN = Buffer.from("828684418cf1e3c2e5f23a6ba0ab90f4ff", "hex");
const INSERTED = Buffer.from("828684be5886a8eb10649cbf", "hex");
const END = FLAG.endHeaders | FLAG.endStream;
const SAMPLES: Readonly<Record<string, readonly Buffer[]>> = {
  requests: [
    NO_SETTINGS,
    frame(FRAME.headers, END, 1, HUFFMAN),
    frame(FRAME.headers, END, 3, INSERTED),
    frame(FRAME.ping, 0, 0, Buffer.from("01234567")),
  ],
  body: [
    settingsFrame([[SETTING.initialWindowSize, 9]]),
    request(1, "/", 0),
    frame(FRAME.data, FLAG.padded, 1, Buffer.from("\x02a body of some length\0\0")),
    windowUpdate(1, 500),
    frame(FRAME.headers, END, 1, encodeHeaders([["x-sum", "1"]])),
  ],
  large: [
    settingsFrame([[SETTING.initialWindowSize, 500_000]]),
    request(1, "/large"),
    windowUpdate(0, 1_000),
  ],
  parts: [
    settingsFrame([[SETTING.headerTableSize, 0]]),
    frame(FRAME.headers, FLAG.endStream, 1, HUFFMAN.subarray(0, 5)),
    frame(FRAME.continuation, FLAG.endHeaders, 1, HUFFMAN.subarray(5)),
    request(3, "/wait"),
    numbersFrame(FRAME.reset, 3, 8),
    numbersFrame(FRAME.goAway, 0, 0, 0),
  ],
};

export const http2: FuzzTarget<Input> = {
  name: "http2",
  promise: "valid frames within the windows, however the input is cut, and nothing is left behind",
  reaches: [
    "answered",
    "no answer",
    "request reset",
    ...[0, 1, 6, 9].map(code => `connection ended with ${code}`),
  ],
  shortRuns: 700,

  samples: () =>
    Object.fromEntries(
      Object.entries(SAMPLES).map(([name, frames]) => [
        name,
        { bytes: Buffer.concat(frames), pieces: 7 },
      ]),
    ),

  inputs: (corpus, size) =>
    fc.record({
      bytes:
        corpus.length === 0
          ? fc.uint8Array({ maxLength: 100 * size })
          : mutated(
              corpus.map(({ bytes }) => bytes),
              size,
            ),
      pieces: fc.integer({ min: 1, max: 40 }),
    }),

  fuzz: ({ bytes, pieces }) => {
    const input = Buffer.concat([PREFACE, bytes]);
    const output = exchange(input, input.length);
    hold(output.equals(exchange(input, pieces)), "pieces of any length are read alike");
    const { frames, rest } = framesIn(output);
    hold(rest.length === 0 && frames[0]?.type === FRAME.settings, "the node sends whole frames");
    const data = frames.filter(({ type }) => type === FRAME.data);
    const size = data.reduce((sum, { payload }) => sum + payload.length, 0);
    const known = framesIn(Buffer.from(bytes)).frames;
    hold(size <= windowOf(known), "the node sends no more than the windows allow");
    return outcomeOf(frames);
  },
};
