/**
 * Implements the ports with Node's APIs. Disk and network have their own folders, and password
 * hashing is in secrets.ts.
 */
import { Buffer, isUtf8 } from "node:buffer";
import { randomInt } from "node:crypto";
import { performance } from "node:perf_hooks";
import { crc32 } from "node:zlib";
import { assert } from "../../base/assert.js";
import {
  type Bytes,
  type Cancel,
  type Checksum,
  type Clock,
  type EndOfTurn,
  type Random,
  STAGE,
  type TurnStage,
} from "../../base/ports.js";
import { TurnEnd } from "../../base/turn-end.js";
import { latin1Slice, latin1Write } from "../../transport/internals/latin1.js";
import { release } from "../../transport/memory/release.js";

export { nodeSecrets } from "./secrets.js";

/** Holds the bytes during a conversion, which then needs no buffer of its own. */
const SCRATCH = Buffer.alloc(256 * 1024);

/** Buffer's own latin1 routines work on any Uint8Array, so nothing is wrapped or copied. */
export const nodeBytes: Bytes = {
  allocate(length: number): Uint8Array {
    return new Uint8Array(length);
  },
  release,
  latin1Read(from: Uint8Array, start: number, end: number): string {
    return latin1Slice.call(from, start, end);
  },
  latin1Write(into: Uint8Array, offset: number, text: string): void {
    latin1Write.call(into, text, offset);
  },
  utf8Encode(text: string): string {
    // A UTF-16 code unit takes at most three bytes in UTF-8.
    if (3 * text.length > SCRATCH.length) return Buffer.from(text, "utf8").toString("latin1");
    return SCRATCH.toString("latin1", 0, SCRATCH.write(text, "utf8"));
  },
  utf8Decode(bytes: string): string | null {
    const buffer =
      bytes.length > SCRATCH.length
        ? Buffer.from(bytes, "latin1")
        : SCRATCH.subarray(0, SCRATCH.write(bytes, "latin1"));
    return isUtf8(buffer) ? buffer.toString("utf8") : null;
  },
};

/** Computes CRC-32 in native code, which takes 0.9 µs for 4 KiB. */
export const nodeChecksum: Checksum = {
  crc32(bytes: Uint8Array, seed = 0): number {
    return crc32(bytes, seed);
  },
};

/**
 * Added to each timer's delay. Node measures a timer in whole milliseconds from the start of the
 * event-loop iteration, so the timer may fire early. The Clock port forbids firing early, so an
 * early timer has to be set again. The extra millisecond usually avoids that second timer.
 */
const EARLY_MS = 1;
/** The longest delay that Node supports. A timer with a longer delay fires immediately. */
const LONGEST_MS = 2 ** 31 - 1;

export const nodeClock: Clock = {
  monotonicMs(): number {
    return performance.now();
  },
  wallMs(): number {
    return Date.now();
  },
  after(delayMs: number, callback: () => void): Cancel {
    const due = performance.now() + delayMs;
    let timer = setTimeout(fire, delayMs === 0 ? 0 : Math.min(delayMs + EARLY_MS, LONGEST_MS));
    function fire(): void {
      if (performance.now() >= due) callback();
      else timer = setTimeout(fire, EARLY_MS);
    }
    return () => clearTimeout(timer);
  },
};

const turnEnd = new TurnEnd();
let isScheduled = false;

/**
 * If a callback throws and the process survives, the remaining callbacks run in the next iteration.
 */
function endTurn(): void {
  try {
    turnEnd.run();
  } finally {
    isScheduled = !turnEnd.isEmpty;
    if (isScheduled) setImmediate(endTurn);
  }
}

/**
 * Runs callbacks in Node's check phase. That phase follows the handling of all sockets and files
 * that were ready in this event-loop iteration, so a connection can send all its output from the
 * iteration in one write. All callbacks share a single `setImmediate` call, because `setImmediate`
 * is expensive and there is one callback per connection.
 */
export const nodeEndOfTurn: EndOfTurn = {
  schedule(callback: () => void, stage: TurnStage = STAGE.requests): void {
    if (!isScheduled) setImmediate(endTurn);
    isScheduled = true;
    turnEnd.add(callback, stage);
  },
};

const HALF = 2 ** 24;

/**
 * The system's secure random number generator. It generates IDs and incarnation numbers, so its
 * output must be unpredictable and must not repeat after a restart.
 */
export const nodeRandom: Random = {
  below(bound: number): number {
    assert(Number.isInteger(bound) && bound >= 1 && bound <= 2 ** 48, "bound must be 1 to 2^48");
    // The range of randomInt must be smaller than 2^48.
    if (bound === 2 ** 48) return randomInt(HALF) * HALF + randomInt(HALF);
    return randomInt(bound);
  },
};
