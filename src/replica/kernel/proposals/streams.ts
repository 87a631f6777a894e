/** The encoding of the streams that forward commands to the leader. */
import type { Reader, Writer } from "../../../base/codec.js";

export const TAKEN = {
  /** All commands of the request are in the log of the requested term's leader. */
  all: 0,
  /**
   * The receiver is not the serving leader of the requested term, and accepted none of the
   * commands.
   */
  notLeader: 1,
  /**
   * The request was out of order or only partly accepted. The sender must open a new stream to
   * learn which commands were accepted.
   */
  broken: 2,
} as const;

export interface StreamHead {
  readonly term: number;
  /** The origin's boot id. */
  readonly boot: number;
  readonly stream: number;
}

export function writeStreamHead(to: Writer, term: number, boot: number, stream: number): void {
  to.count(term);
  to.u53(boot);
  to.count(stream);
}

export function readStreamHead(from: Reader): StreamHead {
  return {
    term: from.count("propose.term"),
    boot: from.u53("propose.boot"),
    stream: from.count("propose.stream"),
  };
}

export function writeTaken(to: Writer, taken: number, offset: number): Uint8Array {
  to.reset();
  to.u8(taken);
  to.count(offset);
  return to.finish();
}
