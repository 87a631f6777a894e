/** The command line of the simulator, and its help. */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import {
  FIXED_SCENARIOS,
  type FixedScenario,
  PLANS,
  type Plan,
  SLOW_PARTS,
  type SlowPart,
  UPGRADES,
  type Upgrade,
} from "../defaults.js";
import {
  DISASTER_HELP,
  type DisasterPlan,
  formatDisaster,
  parseDisaster,
} from "../disaster/plan.js";
import {
  FLEET_FAULTS,
  type FleetPlan,
  formatPlan,
  parsePlan,
  SILENT_FAULTS,
} from "../fleet/plan.js";
import type { Overrides } from "../script.js";

export const HELP = `The simulator: a whole cluster in one thread, under faults drawn from a seed.

  npm run sim -- --seeds N [--from S]   runs N seeds and N/5 disasters
  npm run sim -- fresh [--minutes M]    the same from a random seed, for a given time
  npm run sim -- --seed S               replays one, and prints its events
  npm run sim -- --script FILE          replays a reduced one
  npm run sim:plant [-- NAME ...]       injects bugs; each must be found
  npm run sim:ci                        what continuous integration runs

  --seeds N      how many seeds                                   (100)
                 plant: the maximum for each bug                  (at least 40)
  --from S       the first of them                                (1; fresh: random)
  --minutes M    start no further seed after this time            (fresh: 10, or N seeds)
  --safety-only  print all violations, but fail only for safety
  --jobs J       worker processes                                 (one a core)
  --plan P       the adversary's plan: none or one of these       (as drawn)
                 ${PLANS.join(" ")}
  --slow PARTS   what is slow for the whole run: none, or some of  (as drawn)
                 ${SLOW_PARTS.join(",")}
  --operator     membership changes in every seed                 (as drawn)
  --upgrade U    the upgrade from the previous release, one of    (as drawn)
                 ${UPGRADES.join(" ")}
  --workloads LIST  the workload of each client, by the names in  (as drawn)
                 workloads.ts, such as locker,crowd+bulk for two clients
  --fleet LIST   run fleets under overload instead: any, or some of
                 silent=${SILENT_FAULTS.join("|")},
                 fault=${FLEET_FAULTS.join("|")},
                 load=N,slowness=N,ttlMs=N,tls=true|false,writes=burst|steady|none
  --disaster LIST  lose and recover the cluster instead: any, or some of
                 ${DISASTER_HELP.join(`,\n${" ".repeat(17)}`)}
  --scenario S   run a fixed scenario instead, one of
                 ${FIXED_SCENARIOS.join(" ")}
  --twice        run each seed twice, and compare the digests
  --out DIR      reduce failing seeds and write them there as scripts
  --log FILE     with --seed or --script: write its events there
  --picture FILE with the same: draw the clients' history with the checker's verdict

Exits with status 1 if a check failed or a bug was not found.`;

export interface Options {
  readonly command: string;
  readonly names: readonly string[];
  readonly seed: number | null;
  readonly script: string | null;
  readonly seeds: number | null;
  readonly from: number | null;
  readonly minutes: number | null;
  readonly safetyOnly: boolean;
  readonly scenario: FixedScenario | null;
  readonly jobs: number;
  readonly plan: Plan | "none" | null;
  readonly slow: readonly SlowPart[] | null;
  readonly operator: boolean;
  readonly upgrade: Upgrade | null;
  readonly workloads: readonly string[] | null;
  readonly fleet: Partial<FleetPlan> | null;
  readonly disaster: Partial<DisasterPlan> | null;
  readonly twice: boolean;
  readonly out: string | null;
  readonly log: string | null;
  readonly picture: string | null;
  readonly help: boolean;
}

const COMMANDS = ["run", "fresh", "plant", "ci"];

/** Throws with a description of what is wrong with the command line. */
export function parseOptions(args: readonly string[]): Options {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      seed: text,
      script: text,
      seeds: text,
      from: text,
      minutes: text,
      "safety-only": flag,
      scenario: text,
      jobs: text,
      plan: text,
      slow: text,
      operator: flag,
      upgrade: text,
      workloads: text,
      fleet: text,
      disaster: text,
      twice: flag,
      out: text,
      log: text,
      picture: text,
      help: { ...flag, short: "h" },
    },
  });
  const [command = "run", ...names] = positionals;
  if (!COMMANDS.includes(command)) throw new Error(`there is no command ${command}`);
  if (command !== "plant" && names.length > 0) throw new Error(`what is ${names.join(" ")}?`);
  return {
    command,
    names,
    seed: values.seed === undefined ? null : count("seed", values.seed),
    script: values.script ?? null,
    seeds: values.seeds === undefined ? null : count("seeds", values.seeds),
    from: values.from === undefined ? null : count("from", values.from),
    minutes: values.minutes === undefined ? null : count("minutes", values.minutes),
    safetyOnly: values["safety-only"] === true,
    scenario:
      values.scenario === undefined ? null : oneOf("scenario", FIXED_SCENARIOS, values.scenario),
    jobs: Math.max(1, count("jobs", values.jobs ?? String(availableParallelism()))),
    plan: values.plan === undefined ? null : oneOf("plan", [...PLANS, "none"], values.plan),
    slow: values.slow === undefined ? null : slowOf(values.slow),
    operator: values.operator === true,
    upgrade: values.upgrade === undefined ? null : oneOf("upgrade", UPGRADES, values.upgrade),
    workloads: values.workloads?.split(",") ?? null,
    fleet: values.fleet === undefined ? null : parsePlan(values.fleet),
    disaster: values.disaster === undefined ? null : parseDisaster(values.disaster),
    twice: values.twice === true,
    out: values.out ?? null,
    log: values.log ?? null,
    picture: values.picture ?? null,
    help: values.help === true,
  };
}

/** The options that restrict the draw of every seed. */
export const drawOf = ({
  plan,
  slow,
  operator,
  upgrade,
  workloads,
  fleet,
  disaster,
  scenario,
}: Options): Overrides => ({
  ...(plan === null ? {} : { plan }),
  ...(slow === null ? {} : { slow }),
  ...(operator ? { operator } : {}),
  ...(upgrade === null ? {} : { upgrade }),
  ...(workloads === null ? {} : { workloads }),
  ...(fleet === null ? {} : { fleet }),
  ...(disaster === null ? {} : { disaster }),
  ...(scenario === null ? {} : { scenario }),
});

/** Returns the flags that select the kind of a run, for replaying it. */
export function flagsOf({
  plan,
  slow,
  operator,
  upgrade,
  workloads,
  fleet,
  disaster,
  scenario,
}: Overrides = {}): string {
  if (fleet !== undefined) return ` --fleet ${formatPlan(fleet) || "any"}`;
  if (disaster !== undefined) return ` --disaster ${formatDisaster(disaster) || "any"}`;
  if (scenario !== undefined) return ` --scenario ${scenario}`;
  return [
    plan === undefined ? "" : ` --plan ${plan}`,
    slow === undefined ? "" : ` --slow ${slow.join(",") || "none"}`,
    operator === true ? " --operator" : "",
    upgrade === undefined ? "" : ` --upgrade ${upgrade}`,
    workloads === undefined ? "" : ` --workloads ${workloads.join(",")}`,
  ].join("");
}

function count(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0)
    throw new Error(`--${name} takes a whole number, not ${text}`);
  return value;
}

function slowOf(text: string): readonly SlowPart[] {
  const named = text.split(",");
  const parts = SLOW_PARTS.filter(part => named.includes(part));
  if (text !== "none" && parts.length !== named.length)
    throw new Error(`--slow takes ${SLOW_PARTS.join(", ")} or none`);
  return parts;
}

function oneOf<const Value extends string>(
  name: string,
  values: readonly Value[],
  text: string,
): Value {
  const value = values.find(one => one === text);
  if (value === undefined) throw new Error(`--${name} takes one of ${values.join(", ")}`);
  return value;
}
