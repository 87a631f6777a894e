/** Finds the name of a zone of which only the rules are known. */
import {
  builtInRules,
  comingYear,
  differences,
  type Offsets,
  rulesOf,
  type ZoneRules,
  zoneNames,
} from "../cron/index.js";

const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;

/**
 * The names to choose, in this order, among zones that are equally good. The list starts with the
 * zones that POSIX rules usually stand for. The others share their rules with zones of other
 * countries, which the time zone database defines as links to these names.
 */
const USUAL_NAMES: readonly string[] = Object.entries({
  Europe: "Berlin London Helsinki Brussels Zurich Prague Belgrade Rome Paris",
  America:
    "New_York Chicago Denver Los_Angeles Anchorage Halifax Toronto Phoenix Panama Puerto_Rico",
  Australia: "Sydney Adelaide",
  Pacific: "Auckland Guam Guadalcanal Pago_Pago Port_Moresby Tarawa",
  Asia: "Kolkata Bangkok Dubai Kuching Qatar Riyadh Singapore Urumqi Yangon",
  Africa: "Abidjan Johannesburg Lagos Maputo Nairobi",
  Indian: "Maldives",
}).flatMap(([area, cities]) => cities.split(" ").map(city => `${area}/${city}`));

const samples = (fromYear: number, untilMs: number, days: number): number[] => {
  const fromMs = Date.UTC(fromYear, 0, 15, 12);
  const length = Math.max(0, Math.ceil((untilMs - fromMs) / (days * DAY_MS)));
  return Array.from({ length }, (_, at) => fromMs + at * days * DAY_MS);
};

/** Every release of the database that is still in use has the same offsets for these years. */
const SETTLED_PAST = samples(2000, Date.UTC(2016, 0), 91);

/** Whether Node.js gives `tz` the same offsets as `offsets`, now and in the coming year. */
export function hasSameFuture(tz: string, offsets: Offsets, nowMs: number): boolean {
  const builtIn = builtInRules(tz);
  if (builtIn(nowMs) !== rulesOf(offsets)(nowMs)) return false;
  return differences(comingYear(builtIn, nowMs), offsets, nowMs).length === 0;
}

/** Recognizes a zone even if `rules` come from an older or newer release than Node.js has. */
export function hasSamePast(tz: string, rules: ZoneRules): boolean {
  const builtIn = builtInRules(tz);
  return SETTLED_PAST.every(ms => builtIn(ms) === rules(ms));
}

/** Returns all zones in order of preference. */
export const candidates = (): string[] => [...new Set(["UTC", ...USUAL_NAMES, ...zoneNames()])];

/** Returns a zone that has the same offsets in the coming year, or null. */
export function zoneWithFuture(offsets: Offsets, nowMs: number): string | null {
  const hours = rulesOf(offsets)(nowMs) / HOUR_MS;
  if (offsets.spans.length === 1 && Number.isInteger(hours) && hours >= -12 && hours <= 14)
    // The sign in these names is the opposite of the usual one.
    return hours === 0 ? "UTC" : `Etc/GMT${hours > 0 ? "-" : "+"}${Math.abs(hours)}`;
  return candidates().find(tz => hasSameFuture(tz, offsets, nowMs)) ?? null;
}

/** Returns the zone with the same future whose offsets since 1970 resemble `rules` most, or null. */
export function zoneWithHistory(rules: ZoneRules, offsets: Offsets, nowMs: number): string | null {
  const past = samples(1970, nowMs, 23).map(ms => [ms, rules(ms)] as const);
  let best: { readonly tz: string; readonly errors: number } | null = null;
  for (const tz of candidates()) {
    if (!hasSamePast(tz, rules) || !hasSameFuture(tz, offsets, nowMs)) continue;
    const builtIn = builtInRules(tz);
    const errors = past.filter(([ms, offsetMs]) => builtIn(ms) !== offsetMs).length;
    if (errors === 0) return tz;
    if (best === null || errors < best.errors) best = { tz, errors };
  }
  return best?.tz ?? null;
}
