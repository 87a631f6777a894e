/** The header of each request that one replica sends another, over the log's `request`. */
import { DecodeError, type Reader, type Writer } from "../../base/codec.js";

/** The codes in the protocol between members. Never reuse one. */
export const RPC = {
  propose: 1,
  openStream: 2,
  keepAlive: 3,
  remaining: 4,
  members: 5,
  /** Nodes of the first release do not answer it. */
  entryFormat: 6,
  /** Nodes of 0.2.0 do not answer it. */
  skipped: 7,
  /** Nodes before entry format 4 do not answer these. */
  lastKeepAlives: 8,
  silentLeases: 9,
  nodeReport: 10,
  /** Nodes of 0.2.0 and before do not answer these. */
  status: 11,
  fittingState: 12,
  /** Nodes of 0.3.0 and before do not answer it. */
  skipReport: 20,
} as const;

const VERSION = 1;

export function writeRpc(to: Writer, code: number): void {
  to.u8(VERSION);
  to.u8(code);
}

/** The code of a request, one of {@link RPC}. */
export function readRpc(from: Reader): number {
  const version = from.u8("request.version");
  if (version !== VERSION) throw from.error("request.version", `${version} is unknown here`);
  return from.u8("request.kind");
}

/** Returns null if the bytes are invalid. */
export function decodeOrNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
