/**
 * Decodes the frames of a client. A frame may contain 10,000 requests and millions of values, and
 * handling all of them at once would block the node for a second. A large frame is therefore
 * measured first, and then decoded in slices. Each slice is a separate step of fair scheduling.
 */

import { LIMITS, msgpackProblem } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";
import type { Spelling } from "../calls/byte-strings.js";
import { MAX_VALUES, measureJson, type OnItem, TOO_MANY_VALUES } from "../calls/measure.js";
import { OversizedRequest } from "./messages.js";
import { DecodeError, decodeRequests } from "./msgpack.js";

/** A slice contains the messages that end within this many bytes, which are at most 1,000. */
export const SLICE_BYTES = 16 * 1024;
/**
 * The maximum number of values in a frame from a client that has not logged in. It leaves room for
 * a hello and a keep-alive with 10,000 leases each, and for requests in the same frame.
 */
const MAX_ANONYMOUS_VALUES = 100_000;
/** Decoding this many messages one by one is cheaper than copying them into an array. */
const FEW_MESSAGES = 16;

/** Decodes a whole frame. Throws only {@link DecodeError}. */
export function decodeFrame(data: Buffer, spelling: Spelling): unknown {
  if (spelling === "msgpack") return decodeRequests(data);
  try {
    return JSON.parse(data.toString("utf8"));
  } catch {
    throw new DecodeError(INVALID_JSON);
  }
}

const INVALID_JSON = "invalid JSON in the frame";
const NO_ARRAY = "a frame must be an array of messages";
const [ARRAY_32, MAP_16] = [0xdd, 0xde];
const [OPEN, CLOSE] = [Buffer.from("["), Buffer.from("]")];

const tooLarge = (message: string): Failure => ({
  code: "FRAME_TOO_LARGE",
  message,
  details: { limitBytes: LIMITS.frameBytes },
});

/** Returns the offset of the first byte from `from` up that is not JSON's whitespace. */
function afterSpaces(json: Buffer, from: number): number {
  let at = from;
  for (
    let byte = json[at];
    byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;
    byte = json[at]
  )
    at += 1;
  return at;
}

/**
 * Returns the id of a request without decoding the request, or null unless the id is its first
 * field. The client libraries write the id first, so only that request has to fail.
 */
function leadingId(message: Buffer, spelling: Spelling): number | null {
  const start = message.toString("latin1", 0, 64);
  let id = Number(/^\s*\{\s*"id"\s*:\s*(\d+)\s*,/.exec(start)?.[1]);
  if (spelling === "msgpack") {
    // The map has a header of one or three bytes. An unsigned integer has a type from 0xcc to 0xcf.
    const at = message[0] === MAP_16 ? 6 : 4;
    const isMap = message[0] === MAP_16 || (message[0] as number) >> 4 === 8;
    if (!isMap || start.slice(at - 3, at) !== "\xa2id") return null;
    const type = message[at] as number;
    const width = type >= 0xcc && type <= 0xcf ? 2 ** (type - 0xcc) : 0;
    if (width === 0) id = type < 0x80 ? type : 0;
    else id = Number.parseInt(message.toString("hex", at + 1, at + 1 + width), 16);
  }
  return Number.isSafeInteger(id) && id >= 1 ? id : null;
}

/** A frame that is larger than one slice. */
export class LargeFrame {
  /** The number of times that `next` must be called. */
  readonly slices: number;
  readonly #data: Buffer;
  readonly #spelling: Spelling;
  /** The offset at which each message ends. */
  readonly #ends: number[] = [];
  /** The requests that have too many values, by their index. */
  readonly #oversized = new Map<number, OversizedRequest>();
  /** The offset of the first message. */
  #start = 0;
  /** The index of the next message. */
  #message = 0;
  #slice = 0;

  constructor(data: Buffer, spelling: Spelling) {
    this.#data = data;
    this.#spelling = spelling;
    this.slices = Math.ceil(data.length / SLICE_BYTES);
  }

  /** Returns the reason to reject the frame, or null. Must be called once, before `next`. */
  measure(maxMessages: number, isAnonymous: boolean): Failure | null {
    let total = 0;
    const oversized: number[] = [];
    try {
      this.#scan((end, values) => {
        if (this.#ends.length === maxMessages)
          throw new DecodeError(`limit of ${maxMessages} messages in a frame exceeded`);
        if (values > MAX_VALUES) oversized.push(this.#ends.length);
        else total += values;
        this.#ends.push(end);
      });
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return { code: "INVALID_FRAME", message: error.message };
    }
    for (const index of oversized) {
      const id = leadingId(this.#data.subarray(this.#startOf(index)), this.#spelling);
      if (id === null) return tooLarge(TOO_MANY_VALUES);
      this.#oversized.set(index, new OversizedRequest(id));
    }
    if (!isAnonymous || total <= MAX_ANONYMOUS_VALUES) return null;
    return tooLarge(
      `limit of ${MAX_ANONYMOUS_VALUES} values in a frame before the login exceeded; send the hello in a frame of its own`,
    );
  }

  /** Returns the messages of the next slice, if any. Throws {@link DecodeError}. */
  next(): unknown[] {
    this.#slice += 1;
    const first = this.#message;
    while ((this.#ends[this.#message] ?? Number.POSITIVE_INFINITY) <= this.#slice * SLICE_BYTES)
      this.#message += 1;
    // An oversized request is longer than a slice, so it can only be the first message of a slice.
    const oversized = first === this.#message ? undefined : this.#oversized.get(first);
    if (oversized === undefined) return this.#decode(first, this.#message);
    return [oversized, ...this.#decode(first + 1, this.#message)];
  }

  /** Messages in JSON are separated by a comma. */
  #startOf(index: number): number {
    const separator = this.#spelling === "json" ? 1 : 0;
    return index === 0 ? this.#start : (this.#ends[index - 1] as number) + separator;
  }

  #decode(from: number, to: number): unknown[] {
    const count = to - from;
    if (count === 0) return [];
    if (count === this.#ends.length) return decodeFrame(this.#data, this.#spelling) as unknown[];
    const messages = this.#data.subarray(this.#startOf(from), this.#ends[to - 1]);
    if (this.#spelling === "msgpack") {
      if (count <= FEW_MESSAGES)
        return this.#ends
          .slice(from, to)
          .map((end, at) => decodeRequests(this.#data.subarray(this.#startOf(from + at), end)));
      const head = Buffer.of(ARRAY_32, 0, 0, 0, 0);
      head.writeUInt32BE(count, 1);
      return decodeRequests(Buffer.concat([head, messages])) as unknown[];
    }
    const decoded = decodeFrame(Buffer.concat([OPEN, messages, CLOSE]), "json") as unknown[];
    // An empty item between two commas is valid only as a slice of its own.
    if (decoded.length !== count) throw new DecodeError(INVALID_JSON);
    return decoded;
  }

  /** Finds the messages. Throws {@link DecodeError} if the frame around them is invalid. */
  #scan(onItem: OnItem): void {
    const data = this.#data;
    if (this.#spelling === "msgpack") {
      const type = data[0] as number;
      if (type >> 4 !== 9 && type !== ARRAY_32 && type !== ARRAY_32 - 1)
        throw new DecodeError(NO_ARRAY);
      this.#start = type === ARRAY_32 ? 5 : type === ARRAY_32 - 1 ? 3 : 1;
      const problem = msgpackProblem(data, onItem);
      if (problem !== null) throw new DecodeError(problem);
      return;
    }
    const first = afterSpaces(data, 0);
    if (data[first] !== OPEN[0]) throw new DecodeError(NO_ARRAY);
    this.#start = first + 1;
    let [last, isSeparated] = [-1, true];
    measureJson(data, (end, values) => {
      isSeparated &&= last < 0 || data[last] === 0x2c;
      last = end;
      onItem(end, values);
    });
    const isWhole = data[last] === CLOSE[0] && afterSpaces(data, last + 1) === data.length;
    if (!isSeparated || !isWhole) throw new DecodeError(INVALID_JSON);
  }
}
