/**
 * Restrictions that reduce a seed's draw without changing the rest of it: the smaller a failing
 * run, the sooner it is understood. A script is a seed with such restrictions.
 */
import type { Drawn, FixedScenario, Plan, SlowPart, Upgrade } from "./defaults.js";
import type { DisasterPlan } from "./disaster/plan.js";
import type { FleetPlan } from "./fleet/plan.js";

export interface Overrides {
  /** Kinds of faults that do not strike. */
  readonly without?: readonly string[];
  /** Replaces the drawn kinds of faults. These kinds strike with the highest severity. */
  readonly faults?: readonly string[];
  /** False: no random faults, so that only the scenario's faults strike. */
  readonly blind?: boolean;
  /** Replaces the drawn plan of the adversary; "none": no faults at all of that kind. */
  readonly plan?: Plan | "none";
  readonly calm?: boolean;
  /** Whether the cluster begins with one node or with three. */
  readonly single?: boolean;
  /** Strikes that are left out, by their number from 1. */
  readonly skip?: readonly number[];
  /** Replaces the drawn workloads, by the names of workloads.ts. "a+b" is one client with both. */
  readonly workloads?: readonly string[];
  /** Whether workloads with shared, permit and multi-name locks and so on are added. */
  readonly turns?: boolean;
  /** Whether clients are merged, so that each runs several workloads. */
  readonly sharing?: boolean;
  /** Whether values are padded to the sizes of value-sizes.ts. */
  readonly sizes?: boolean;
  /** Of the clients drawn, only these run, by their number from 0. */
  readonly clients?: readonly number[];
  /** Replaces the drawn parts that are slow for the whole run. */
  readonly slow?: readonly SlowPart[];
  /** Whether an operator changes the members. */
  readonly operator?: boolean;
  /** Replaces the drawn course of the upgrade. With "none", all nodes run the current release. */
  readonly upgrade?: Upgrade;
  /** Whether the nodes have different election timeouts, and some are preferred leaders. */
  readonly leaderSettings?: boolean;
  /** False: neither hashes of states nor snapshots are compared with the truth. */
  readonly comparesStates?: boolean;
  /** How long clients work, and when faults begin. */
  readonly workMs?: number;
  readonly faultsAfterMs?: number;
  /** Replaces drawn limits and delays. */
  readonly settings?: Partial<Drawn>;
  /** Runs a fleet under overload with these parameters. All other overrides are then ignored. */
  readonly fleet?: Partial<FleetPlan>;
  /** Runs a disaster with these parameters. All other overrides are then ignored. */
  readonly disaster?: Partial<DisasterPlan>;
  /** Runs this fixed scenario. All other overrides are then ignored. */
  readonly scenario?: FixedScenario;
}

export interface Script {
  readonly seed: number;
  readonly overrides: Overrides;
  /** What it showed when it was written, and where to look. */
  readonly shows: string;
}

const KNOWN = [
  ...["without", "blind", "plan", "calm", "skip", "workloads", "clients", "operator", "turns"],
  ...["single", "slow", "workMs", "faultsAfterMs", "settings", "comparesStates", "faults"],
  "fleet",
  "disaster",
  "scenario",
  "leaderSettings",
  "upgrade",
  "sharing",
  "sizes",
];

/** Parses a script; throws on anything unknown. */
export function parseScript(text: string): Script {
  const { seed, overrides = {}, shows = "" } = JSON.parse(text) as Partial<Script>;
  if (!Number.isSafeInteger(seed)) throw new Error("a script names its seed");
  const unknown = Object.keys(overrides).filter(name => !KNOWN.includes(name));
  if (unknown.length > 0) throw new Error(`a script cannot override ${unknown.join(", ")}`);
  return { seed: Number(seed), overrides, shows };
}

export const formatScript = (script: Script): string => `${JSON.stringify(script, null, 2)}\n`;
