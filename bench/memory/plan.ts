/** The trials of the default run, and how the options change them. */
export const SCENARIOS = ["overwrite", "return", "restart", "kills"] as const;
export type Scenario = (typeof SCENARIOS)[number];

/** One size in bytes, JSON documents of 20 KB, or sizes that are generated from the seed. */
export type ValueSizes = number | "json" | "mixed";

export interface Setting {
  readonly scenario: Scenario;
  readonly containerMib: number;
  readonly values: ValueSizes;
  readonly diskLatencyMs: number;
}

export interface Task extends Setting {
  readonly program: string;
  readonly seed: number;
  readonly seconds: number;
  readonly kills: number;
}

/** All combinations would take hours, so these trials cover each setting at least once. */
const DEFAULT_PLAN: readonly Setting[] = [
  { scenario: "overwrite", containerMib: 512, values: 66_000, diskLatencyMs: 0 },
  { scenario: "overwrite", containerMib: 512, values: 88_000, diskLatencyMs: 10 },
  { scenario: "overwrite", containerMib: 512, values: 100_000, diskLatencyMs: 0 },
  { scenario: "overwrite", containerMib: 512, values: "json", diskLatencyMs: 10 },
  { scenario: "return", containerMib: 512, values: "mixed", diskLatencyMs: 10 },
  { scenario: "return", containerMib: 1024, values: "json", diskLatencyMs: 0 },
  { scenario: "return", containerMib: 2048, values: "mixed", diskLatencyMs: 0 },
  { scenario: "restart", containerMib: 512, values: "json", diskLatencyMs: 10 },
  { scenario: "kills", containerMib: 512, values: "mixed", diskLatencyMs: 0 },
];

export interface Choice {
  readonly scenarios: readonly string[];
  readonly containersMib: readonly number[] | undefined;
  readonly values: readonly ValueSizes[] | undefined;
  readonly diskLatenciesMs: readonly number[] | undefined;
}

/** Each list in `choice` replaces that setting in the default trials. Duplicates are removed. */
export function plan(choice: Choice): Setting[] {
  const settings = new Map<string, Setting>();
  for (const usual of DEFAULT_PLAN.filter(({ scenario }) => choice.scenarios.includes(scenario)))
    for (const containerMib of choice.containersMib ?? [usual.containerMib])
      for (const values of choice.values ?? [usual.values])
        for (const diskLatencyMs of choice.diskLatenciesMs ?? [usual.diskLatencyMs]) {
          const setting = { scenario: usual.scenario, containerMib, values, diskLatencyMs };
          settings.set(JSON.stringify(setting), setting);
        }
  return [...settings.values()];
}
