/**
 * The header of the requests that replicas send to each other through the log's `request` method.
 */
import { DecodeError, type Reader, type Writer } from "../../../base/codec.js";

/** The request codes of the protocol between members. Never reuse a code. */
export const RPC = {
  propose: 1,
  openStream: 2,
  keepAlive: 3,
  remaining: 4,
  members: 5,
  entryFormat: 6,
  // The code 7 is retired.
  lastKeepAlives: 8,
  silentLeases: 9,
  nodeReport: 10,
  status: 11,
  fittingState: 12,
  skipReport: 20,
  wallClock: 30,
  pastFindings: 40,
  keepAliveWithDeadlines: 50,
  clusterTime: 51,
  offerToLead: 70,
  keepLeadership: 71,
  enforcedRevision: 80,
  uncheckedKeepAlive: 81,
  enforcementBegan: 82,
  openFormat: 90,
  syncTime: 100,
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
