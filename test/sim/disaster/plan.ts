/**
 * The parameters of a disaster run. The command line loads this file before the module hooks, so
 * the file must not import values from the product.
 */
import type { Random } from "../../../src/base/ports.js";

/** The values of each parameter. A value that is listed twice is drawn twice as often. */
const VALUES = {
  first: ["restore", "restore", "force", "standby"],
  second: ["none", "none", "none", "restore", "sameBackup", "force"],
  outage: ["short", "short", "long"],
  quiet: ["covers", "covers", "covers", "shortened", "tooShort"],
  sequences: ["hold", "hold", "setBack", "jump", "keep"],
  crashes: ["none", "leader"],
  format: ["newest", "previous"],
  tenants: ["off", "on"],
  hold: ["short", "long"],
  holder: ["usual", "late"],
} as const;

type Parameter = keyof typeof VALUES;
export type DisasterPlan = { readonly [Name in Parameter]: (typeof VALUES)[Name][number] };
export type Recovery = Exclude<DisasterPlan["first" | "second"], "none">;

const PARAMETERS = Object.keys(VALUES) as Parameter[];

export const MIN_TTL_MS = 2_000;
export const MAX_TTL_MS = 4_000;

/** One line for each parameter, for `--help`. */
export const DISASTER_HELP = PARAMETERS.map(
  name => `${name}=${[...new Set(VALUES[name])].join("|")}`,
);

/** Draws the parameters that `given` leaves open. A long hold and a late holder run on request. */
export function drawDisaster(random: Random, given: Partial<DisasterPlan>): DisasterPlan {
  const drawn = PARAMETERS.map(name => [name, VALUES[name][random.below(VALUES[name].length)]]);
  const hold = given.hold === "long" ? { sequences: "hold" } : { hold: "short" };
  const holder =
    given.holder === "late" ? { format: "newest", quiet: "covers" } : { holder: "usual" };
  return { ...Object.fromEntries(drawn), ...given, ...hold, ...holder };
}

/** Parses the value of `--disaster`, such as `any` or `first=force,outage=short`. */
export function parseDisaster(text: string): Partial<DisasterPlan> {
  if (text === "any") return {};
  return Object.fromEntries(text.split(",").map(parseParameter));
}

export const formatDisaster = (plan: Partial<DisasterPlan>): string =>
  Object.entries(plan)
    .map(([name, value]) => `${name}=${value}`)
    .join() || "any";

function parseParameter(text: string): [string, string] {
  const [name, value = ""] = text.split("=");
  const known = PARAMETERS.find(one => one === name);
  if (known === undefined || !(VALUES[known] as readonly string[]).includes(value))
    throw new Error(`--disaster does not accept ${text}; see --help`);
  return [known, value];
}
