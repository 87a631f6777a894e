/** Validates the names of time zones, and gives each zone one spelling. */

import { BoundedCache } from "./bounded-cache.js";
import { CronError, quoted } from "./error.js";

/** `Intl` reports these zones by a former name, depending on the version of Node. */
const CURRENT_NAMES: ReadonlyMap<string, string> = new Map([
  ["Africa/Asmera", "Africa/Asmara"],
  ["America/Buenos_Aires", "America/Argentina/Buenos_Aires"],
  ["America/Catamarca", "America/Argentina/Catamarca"],
  ["America/Coral_Harbour", "America/Atikokan"],
  ["America/Cordoba", "America/Argentina/Cordoba"],
  ["America/Godthab", "America/Nuuk"],
  ["America/Indianapolis", "America/Indiana/Indianapolis"],
  ["America/Jujuy", "America/Argentina/Jujuy"],
  ["America/Louisville", "America/Kentucky/Louisville"],
  ["America/Mendoza", "America/Argentina/Mendoza"],
  ["Asia/Calcutta", "Asia/Kolkata"],
  ["Asia/Katmandu", "Asia/Kathmandu"],
  ["Asia/Rangoon", "Asia/Yangon"],
  ["Asia/Saigon", "Asia/Ho_Chi_Minh"],
  ["Atlantic/Faeroe", "Atlantic/Faroe"],
  ["Europe/Kiev", "Europe/Kyiv"],
  ["Pacific/Enderbury", "Pacific/Kanton"],
  ["Pacific/Ponape", "Pacific/Pohnpei"],
  ["Pacific/Truk", "Pacific/Chuuk"],
]);

/**
 * The three-letter names in the IANA database. `Intl` accepts others with surprising meanings: it
 * reads "BST" as the time of Bangladesh.
 */
const IANA_ABBREVIATIONS = /^(utc|uct|gmt|cet|eet|met|wet|est|mst|hst|prc|roc|rok)$/;

const MAX_CACHED_NAMES = 1_024;
const names = new BoundedCache<string, string>(MAX_CACHED_NAMES);

/** Returns the canonical name of an IANA zone given in any letter case, or throws `CronError`. */
export function checkZone(tz: string): string {
  return names.get(tz.toLowerCase(), name => {
    const reject = (reason: string): never => {
      throw new CronError(
        `invalid time zone ${quoted(tz)}: ${reason}; use a name such as "Europe/Berlin" or "UTC"`,
      );
    };
    // Only some versions of Node accept an offset, and all nodes must accept the same zones.
    if (/^[+\-\u2212]/.test(name)) return reject("an offset is not a time zone");
    const resolved = resolve(name) ?? reject("it is not in the time zone database");
    if (name.length === 3 && !IANA_ABBREVIATIONS.test(name))
      return reject("the abbreviation is ambiguous");
    return CURRENT_NAMES.get(resolved) ?? resolved;
  });
}

/** Returns the canonical names of the zones of all countries. */
export const zoneNames = (): string[] =>
  Intl.supportedValuesOf("timeZone").map(name => CURRENT_NAMES.get(name) ?? name);

function resolve(timeZone: string): string | null {
  // The first use of `Intl` loads its data, which a cluster that only uses UTC never needs.
  if (timeZone === "utc") return "UTC";
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone }).resolvedOptions().timeZone;
  } catch {
    return null;
  }
}
