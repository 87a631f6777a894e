/** Constants, errors and frame encoding of HTTP/2 (RFC 9113). */

export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const FLAG = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const SETTING = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

export const ERROR = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

export const FRAME_HEADER_BYTES = 9;
/** The initial window of a connection and of its streams, in both directions. */
export const DEFAULT_WINDOW = 65_535;
export const MAX_WINDOW = 2 ** 31 - 1;
export const MAX_STREAM_ID = 2 ** 31 - 1;
/** The default maximum frame size. This server never sends or accepts larger frames. */
export const DEFAULT_FRAME_BYTES = 16_384;
/** The highest value that a client may announce as its maximum frame size. */
export const MAX_FRAME_BYTES = 2 ** 24 - 1;

/** An error that closes the whole connection. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

function frameOf(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  payload.copy(frame, writeFrameHeader(frame, 0, payload.length, type, flags, stream));
  return frame;
}

/** Creates a frame whose payload consists of 32-bit numbers. */
export function numbersFrame(type: number, stream: number, ...numbers: readonly number[]): Buffer {
  const payload = Buffer.allocUnsafe(4 * numbers.length);
  for (const [at, number] of numbers.entries()) payload.writeUInt32BE(number, 4 * at);
  return frameOf(type, 0, stream, payload);
}

export const replyFrame = (type: number, payload: Buffer): Buffer =>
  frameOf(type, FLAG.ack, 0, payload);

export function settingsFrame(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const payload = Buffer.allocUnsafe(6 * settings.length);
  let at = 0;
  for (const [id, value] of settings)
    at = payload.writeUInt32BE(value, payload.writeUInt16BE(id, at));
  return frameOf(FRAME.settings, 0, 0, payload);
}

/** `last` is the id of the newest stream that may have been processed. */
export function goAwayFrame(last: number, code: number, why: string): Buffer {
  const payload = Buffer.alloc(8 + why.length);
  payload.writeUInt32BE(code, payload.writeUInt32BE(last, 0));
  payload.write(why, 8, "latin1");
  return frameOf(FRAME.goAway, 0, 0, payload);
}

/** Writes a frame header, and returns the offset at which the payload begins. */
export function writeFrameHeader(
  into: Buffer,
  at: number,
  length: number,
  type: number,
  flags: number,
  stream: number,
): number {
  into[at] = length >>> 16;
  into[at + 1] = length >>> 8;
  into[at + 2] = length;
  into[at + 3] = type;
  into[at + 4] = flags;
  into[at + 5] = stream >>> 24;
  into[at + 6] = stream >>> 16;
  into[at + 7] = stream >>> 8;
  into[at + 8] = stream;
  return at + FRAME_HEADER_BYTES;
}
