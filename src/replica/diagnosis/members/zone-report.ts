/** The part of a node's report that says which rules the node has for the time zones of jobs. */
import type { Reader, Writer } from "../../../base/codec.js";
import { MAX_SPANS, type Offsets, type Span } from "../../../cron/index.js";
import type { ReadonlyState } from "../../../state/index.js";

export interface ZoneOffsets {
  /** The offsets by which the node would make runs due. */
  readonly used: Offsets;
  readonly builtIn: Offsets;
  /** The offsets in the zone's file as it is now, or null if the node has no such file. */
  readonly file: Offsets | null;
}

export interface ZoneReport {
  /** Whether the node was started with `--zone-dir`. */
  readonly usesFiles: boolean;
  /** Releases of the time zone database, such as "2026b". Empty if unknown. */
  readonly builtInRelease: string;
  readonly filesRelease: string;
  /** A zone is absent if the node does not know it or has not examined it yet. */
  readonly zones: ReadonlyMap<string, ZoneOffsets>;
}

/** The database has about 600 names. */
const MAX_ZONES = 1_024;
const MAX_TEXT_BYTES = 256;
/** Added to each offset, because a count cannot be negative. */
const OFFSET_BIAS_MS = 2 * 86_400_000;

/** Returns the zones of all jobs, except UTC, whose rules cannot differ. */
export function zonesOfJobs(state: ReadonlyState): ReadonlySet<string> {
  const zones = new Set<string>();
  state.jobs.defined.scan("", null, (_name, { definition: { tz } }) => {
    if (tz !== "UTC") zones.add(tz);
    return zones.size < MAX_ZONES;
  });
  return zones;
}

function writeOffsets(to: Writer, { spans, untilMs }: Offsets): void {
  to.count(untilMs);
  to.count(spans.length);
  for (const { fromMs, offsetMs } of spans) {
    to.count(fromMs);
    to.count(offsetMs + OFFSET_BIAS_MS);
  }
}

function readOffsets(from: Reader): Offsets {
  const untilMs = from.count("untilMs");
  const spans: Span[] = [];
  for (let left = from.items("spans", MAX_SPANS); left > 0; left--)
    spans.push({
      fromMs: from.count("fromMs"),
      offsetMs: from.count("offsetMs", 2 * OFFSET_BIAS_MS) - OFFSET_BIAS_MS,
    });
  return { spans, untilMs };
}

export function writeZoneReport(to: Writer, report: ZoneReport | undefined): void {
  to.boolean(report !== undefined);
  if (report === undefined) return;
  to.boolean(report.usesFiles);
  to.string(report.builtInRelease);
  to.string(report.filesRelease);
  to.count(report.zones.size);
  for (const [tz, { used, builtIn, file }] of report.zones) {
    to.string(tz);
    writeOffsets(to, used);
    writeOffsets(to, builtIn);
    to.boolean(file !== null);
    if (file !== null) writeOffsets(to, file);
  }
}

export function readZoneReport(from: Reader): { readonly zoneRules?: ZoneReport } {
  if (!from.boolean("hasZones")) return {};
  const usesFiles = from.boolean("usesFiles");
  const builtInRelease = from.string("builtInRelease", MAX_TEXT_BYTES);
  const filesRelease = from.string("filesRelease", MAX_TEXT_BYTES);
  const zones = new Map<string, ZoneOffsets>();
  for (let left = from.items("zones", MAX_ZONES); left > 0; left--)
    zones.set(from.string("tz", MAX_TEXT_BYTES), {
      used: readOffsets(from),
      builtIn: readOffsets(from),
      file: from.boolean("hasFile") ? readOffsets(from) : null,
    });
  return { zoneRules: { usesFiles, builtInRelease, filesRelease, zones } };
}
