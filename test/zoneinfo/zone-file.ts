/** Writes zone files, so that tests do not depend on the release of the machine's tzdata. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { builtInRules, comingYear, type Span } from "../../src/cron/index.js";

export const HOUR_MS = 3_600_000;

const int32s = (...values: number[]): Buffer => {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [at, value] of values.entries()) bytes.writeInt32BE(value, 4 * at);
  return bytes;
};

const int64 = (value: number): Buffer =>
  Buffer.from(BigUint64Array.of(BigInt(value)).buffer).reverse();

/** Returns a file of version 2. The first span's offset also applies to all earlier times. */
export function zoneFile(spans: readonly Span[], footer: string, leapSeconds = 0): Buffer {
  const header = (leaps: number, times: number, types: number): Buffer[] => [
    Buffer.from("TZif2".padEnd(20, "\0")),
    int32s(0, 0, leaps, times, types, 1),
  ];
  const offsets = [...new Set(spans.map(({ offsetMs }) => offsetMs))];
  return Buffer.concat([
    ...[...header(0, 0, 1), Buffer.alloc(7)],
    ...header(leapSeconds === 0 ? 0 : 1, spans.length, offsets.length),
    ...spans.map(({ fromMs }) => int64(fromMs / 1_000 + leapSeconds)),
    Buffer.from(spans.map(({ offsetMs }) => offsets.indexOf(offsetMs))),
    ...offsets.flatMap(ms => [int32s(ms / 1_000), Buffer.alloc(2)]),
    Buffer.alloc(1),
    ...(leapSeconds === 0 ? [] : [int64(0), int32s(leapSeconds)]),
    Buffer.from(`\n${footer}\n`),
  ]);
}

/** Returns a file with the offsets that Node.js has until 2020, and with `footer` from then on. */
export function fileLike(tz: string, footer: string): Buffer {
  const spans: Span[] = [];
  for (let year = 1970; year < 2020; year++)
    spans.push(
      ...comingYear(builtInRules(tz), Date.UTC(year, 0)).spans.filter(
        ({ fromMs }) => fromMs < Date.UTC(year + 1, 0),
      ),
    );
  return zoneFile(spans, footer);
}

export function writeFile(path: string, content: Buffer | string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}
