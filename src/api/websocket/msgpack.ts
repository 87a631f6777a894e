/**
 * Encodes and decodes msgpack for clients, using msgpackr. Each frame is checked before it is
 * decoded. Integers are always encoded as integers, and an int64 is decoded as a number.
 */
import { msgpackProblem, unpackMarked } from "holdfast-protocol";
import { Packr } from "msgpackr/pack";
import { withValuesAsBytes } from "./long-values.js";

/** An invalid frame. The connection is closed. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

const packr = new Packr({
  useRecords: false,
  variableMapSize: true,
  mapsAsObjects: true,
  int64AsType: "number",
  bundleStrings: false,
  moreTypes: false,
});

/** Decodes `frame`. Throws only {@link DecodeError}. Binary values are views of `frame`. */
export function decodeMsgpack(frame: Uint8Array): unknown {
  const marked: number[] = [];
  const problem = msgpackProblem(frame, undefined, undefined, marked);
  if (problem !== null) throw new DecodeError(problem);
  return marked.length === 0 ? unpack(frame) : unpackMarked(frame, marked, unpack);
}

/** Like `decodeMsgpack`, but returns long text values as bytes. */
export function decodeRequests(frame: Buffer): unknown {
  const texts: number[] = [];
  const marked: number[] = [];
  const problem = msgpackProblem(frame, undefined, texts, marked);
  if (problem !== null) throw new DecodeError(problem);
  if (marked.length > 0) return unpackMarked(frame, marked, unpack);
  return texts.length === 0 ? unpack(frame) : withValuesAsBytes(frame, texts, () => unpack(frame));
}

function unpack(frame: Uint8Array): unknown {
  try {
    return packr.unpack(frame);
  } catch (error) {
    throw new DecodeError(error instanceof Error ? error.message : "it cannot be decoded");
  }
}

/**
 * Encodes a value that was already converted by a msgpack `FieldCodec`. The result does not share
 * memory with other results.
 */
export const encodeMsgpack = (value: unknown): Uint8Array => packr.pack(value);
