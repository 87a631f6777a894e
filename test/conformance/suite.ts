import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Scenario } from "../../clients/conformance/scenario.js";
import { pathOf } from "../../scripts/test/programs.js";
import { ROOT } from "../tidy/repository.js";

export const FOLDER = join(ROOT, "clients/conformance");
export const pythonDriver = (): string[] => [pathOf("python"), join(FOLDER, "drivers/python.py")];

export const SCENARIOS = readdirSync(join(FOLDER, "scenarios")).flatMap(
  file => parse(readFileSync(join(FOLDER, "scenarios", file), "utf8")) as Scenario[],
);

/**
 * Starts `run` for all inputs, `lanes` at a time. Scenarios mostly wait, but if they all started at
 * once, a slow machine could not renew their short leases in time.
 * Each outcome is null or an error.
 */
export function inLanes<T>(
  inputs: readonly T[],
  lanes: number,
  run: (input: T) => Promise<void>,
): Map<T, Promise<Error | null>> {
  const waiting: (() => void)[] = [];
  const start = async (input: T, at: number): Promise<Error | null> => {
    if (at >= lanes) await new Promise<void>(resolve => waiting.push(resolve));
    try {
      await run(input);
      return null;
    } catch (error) {
      return error as Error;
    } finally {
      waiting.shift()?.();
    }
  };
  return new Map(inputs.map((input, at) => [input, start(input, at)]));
}
