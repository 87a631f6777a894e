/** A client that sends any frames, also those that no real client sends. */
import { connect, type Socket } from "node:net";
import { encodeHeaders, type ResponseHeaders } from "../../src/transport/http2/hpack.js";
import { FLAG, FRAME, numbersFrame } from "../../src/transport/http2/protocol.js";

export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
export const NO_SETTINGS = frame(FRAME.settings, 0, 0);

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Buffer;
}

export function frame(
  type: number,
  flags: number,
  id: number,
  payload: Buffer = Buffer.alloc(0),
): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header.writeUInt8(type, 3);
  header.writeUInt8(flags, 4);
  header.writeUInt32BE(id, 5);
  return Buffer.concat([header, payload]);
}

const REQUEST: ResponseHeaders = [
  [":method", "POST"],
  [":scheme", "http"],
  [":authority", "localhost"],
];

/** A whole request without a body, or the beginning of one. */
export const request = (id: number, path: string, flags: number = FLAG.endStream): Buffer =>
  frame(FRAME.headers, FLAG.endHeaders | flags, id, encodeHeaders([...REQUEST, [":path", path]]));

/** Splits complete frames off `bytes`; returns them with the rest. */
export function framesIn(bytes: Buffer): { frames: Frame[]; rest: Buffer } {
  const frames: Frame[] = [];
  let at = 0;
  while (bytes.length - at >= 9) {
    const end = at + 9 + bytes.readUIntBE(at, 3);
    if (end > bytes.length) break;
    frames.push({
      type: bytes.readUInt8(at + 3),
      flags: bytes.readUInt8(at + 4),
      id: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return { frames, rest: bytes.subarray(at) };
}

export class FrameClient {
  readonly socket: Socket;
  readonly received: Frame[] = [];
  isClosed = false;
  #rest: Buffer = Buffer.alloc(0);

  constructor(port: number) {
    this.socket = connect(port, "127.0.0.1");
    this.socket.on("error", () => {});
    this.socket.on("close", () => {
      this.isClosed = true;
    });
    this.socket.on("data", (chunk: Buffer) => {
      const { frames, rest } = framesIn(Buffer.concat([this.#rest, chunk]));
      this.received.push(...frames);
      this.#rest = rest;
    });
    this.socket.write(Buffer.concat([PREFACE, NO_SETTINGS]));
  }

  send(...frames: readonly Buffer[]): void {
    this.socket.write(Buffer.concat(frames));
  }

  /** Error codes with which the connection, or the stream `id`, was ended. */
  endsOf(id: number): number[] {
    const [type, at] = id === 0 ? [FRAME.goAway, 4] : [FRAME.reset, 0];
    return this.received
      .filter(one => one.type === type && one.id === id)
      .map(({ payload }) => payload.readUInt32BE(at));
  }

  /** What a stream was answered, without headers. */
  bodyOf(id: number): string {
    const parts = this.received.filter(one => one.type === FRAME.data && one.id === id);
    return Buffer.concat(parts.map(({ payload }) => payload)).toString("latin1");
  }
}

export const windowUpdate = (id: number, bytes: number): Buffer =>
  numbersFrame(FRAME.windowUpdate, id, bytes);
