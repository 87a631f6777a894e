/** Parses a zone file in the TZif format (RFC 9636), as found in /usr/share/zoneinfo. */
import type { Span, ZoneRules } from "../cron/index.js";
import { MAX_OFFSET_MS, parsePosixRules } from "./posix.js";

const HEADER_BYTES = 44;
const TYPE_BYTES = 6;
const SECOND_MS = 1_000;

/** The positions of the parts of one data block. */
interface Block {
  readonly timeBytes: 4 | 8;
  readonly times: number;
  readonly typeIndexes: number;
  readonly types: number;
  readonly names: number;
  readonly leaps: number;
  readonly flags: number;
  readonly end: number;
}

function blockAt(file: Buffer, start: number, timeBytes: 4 | 8): Block | null {
  const times = start + HEADER_BYTES;
  if (times > file.length || file.toString("latin1", start, start + 4) !== "TZif") return null;
  const count = (index: number): number => file.readUInt32BE(start + 20 + 4 * index);
  const typeIndexes = times + count(3) * timeBytes;
  const types = typeIndexes + count(3);
  const names = types + count(4) * TYPE_BYTES;
  const leaps = names + count(5);
  const flags = leaps + count(2) * (timeBytes + 4);
  const end = flags + count(1) + count(0);
  return end > file.length
    ? null
    : { timeBytes, times, typeIndexes, types, names, leaps, flags, end };
}

/** Returns the spans in order, of which the first has no beginning, or null if any is invalid. */
function spansIn(file: Buffer, block: Block): Span[] | null {
  const { timeBytes, times, typeIndexes, types, names, flags } = block;
  const secondsAt = (at: number): number =>
    timeBytes === 4 ? file.readInt32BE(at) : Number(file.readBigInt64BE(at));
  const offsetOf = (type: number): number => {
    const at = types + type * TYPE_BYTES;
    return at < names ? file.readInt32BE(at) * SECOND_MS : Number.NaN;
  };
  const spans = [{ fromMs: Number.NEGATIVE_INFINITY, offsetMs: offsetOf(0) }];
  // The files under right/ count leap seconds in their times, and JavaScript does not.
  let [leap, leapSeconds] = [block.leaps, 0];
  for (const [index, type] of file.subarray(typeIndexes, types).entries()) {
    const seconds = secondsAt(times + index * timeBytes);
    for (; leap < flags && secondsAt(leap) <= seconds; leap += timeBytes + 4)
      leapSeconds = file.readInt32BE(leap + timeBytes);
    spans.push({ fromMs: (seconds - leapSeconds) * SECOND_MS, offsetMs: offsetOf(type) });
  }
  const isValid = ({ fromMs, offsetMs }: Span, at: number): boolean =>
    Math.abs(offsetMs) <= MAX_OFFSET_MS && fromMs >= (spans[at - 1]?.fromMs ?? fromMs);
  return spans.every(isValid) ? spans : null;
}

/** Returns null if `file` is not a complete and valid zone file. */
export function parseZoneFile(file: Buffer): ZoneRules | null {
  const first = blockAt(file, 0, 4);
  // From version 2 on, a second block has 64-bit times, and a line of rules for the future follows.
  const block = first === null || file[4] === 0 ? first : blockAt(file, first.end, 8);
  if (block === null) return null;
  const footer = block === first ? "" : /^\n(.*)\n/.exec(file.toString("latin1", block.end))?.[1];
  if (footer === undefined) return null;
  const future = parsePosixRules(footer);
  const spans = spansIn(file, block);
  if (spans === null || (future === null && footer !== "")) return null;
  return ms => {
    const at = spans.findLastIndex(({ fromMs }) => fromMs <= ms);
    return future !== null && at === spans.length - 1 ? future(ms) : (spans[at]?.offsetMs ?? 0);
  };
}
