/** The parsers of zone files, and of the POSIX rules in their last line and in `TZ`. */
import fc from "fast-check";
import { comingYear, cronTimetable, MAX_SPANS } from "../../../src/cron/index.js";
import { MAX_OFFSET_MS } from "../../../src/zoneinfo/posix.js";
import { parseZoneFile } from "../../../src/zoneinfo/tzif.js";
import { HOUR_MS, zoneFile } from "../../zoneinfo/zone-file.js";
import { mutated } from "../mutator.js";
import { type FuzzTarget, hold } from "../target.js";

const FROM_MS = Date.UTC(2024, 2, 30);
const SPANS = [
  { fromMs: 0, offsetMs: HOUR_MS },
  { fromMs: FROM_MS + 25 * HOUR_MS, offsetMs: 2 * HOUR_MS },
];

const time = fc.constantFrom("0", "-1", "+2:30", "24", "-25:59:59", "167", "999:99", "", "x");
const date = fc.constantFrom("M3.5.0", "M12.5.6", "M1.1.0", "M13.1.0", "J0", "J365", "0", "999");
const footer = fc
  .tuple(time, time, date, time, date, time)
  .map(([a, b, start, at, end, until]) => `AAA${a}<+1B>${b},${start}/${at},${end}/${until}`);

export const zoneFiles: FuzzTarget<Uint8Array> = {
  name: "zone-file",
  promise: "a zone file is rejected, or has plausible offsets by which a schedule has a next time",
  reaches: ["rejected", "accepted"],
  shortRuns: 300,
  samples: () => ({
    rules: zoneFile(SPANS, "CET-1CEST,M3.5.0,M10.5.0/3"),
    "leap-seconds": zoneFile(SPANS, "", 27),
  }),
  inputs: (corpus, size) =>
    fc.oneof(
      mutated(corpus, size),
      footer.map(text => zoneFile(SPANS, text)),
    ),
  fuzz: bytes => {
    const rules = parseZoneFile(Buffer.from(bytes));
    if (rules === null) return "rejected";
    const { spans } = comingYear(rules, FROM_MS);
    hold(spans.length <= MAX_SPANS, "the offsets fit into a report");
    for (const { offsetMs } of spans)
      hold(Math.abs(offsetMs) <= MAX_OFFSET_MS, "the offsets are plausible");
    for (const { fromMs } of spans.slice(0, 3))
      hold((cronTimetable("30 2 * * *", rules).next(fromMs) ?? 0) > fromMs, "there is a next time");
    return "accepted";
  },
};
