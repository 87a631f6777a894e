/**
 * The clients of all languages against the same scenarios. For another one:
 *
 *     CONFORMANCE_DRIVER="ruby driver.rb" npx vitest run test/conformance/clients
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import { Driver } from "../../clients/conformance/driver.js";
import { Player, type Scenario } from "../../clients/conformance/scenario.js";
import { buildGoDriver, GO_DRIVER, hasGo } from "./go-driver.js";
import { FOLDER, inLanes, PYTHON_DRIVER, SCENARIOS } from "./suite.js";

const LANES = 12;

const WARM_UP: Scenario = {
  name: "the driver has started",
  why: "loading the client must not count towards the timeouts of the first scenarios",
  client: { timeoutMs: 30_000 },
  steps: [{ call: "write", do: "put", key: "a", value: "1" }, { result: "write" }],
};

/** Selects the scenarios whose names contain this text. */
const only = process.env.CONFORMANCE_SCENARIO ?? "";
const scenarios = SCENARIOS.filter(({ name }) => name.includes(only));

const own = process.env.CONFORMANCE_DRIVER;
const drivers: readonly (readonly [string, readonly string[]])[] =
  own === undefined
    ? [
        ["TypeScript", [process.execPath, join(FOLDER, "drivers/typescript.mjs")]],
        ["Python", PYTHON_DRIVER],
        ["Go", [GO_DRIVER]],
      ]
    : [[own, own.split(" ")]];

/** Returns why a driver cannot run on this machine, or null if it can. */
function missingFor([program = ""]: readonly string[]): string | null {
  if (program === GO_DRIVER) return hasGo() ? null : "no go command";
  return existsSync(program) ? null : `no ${program}`;
}

describe.each(drivers)("the client for %s", (_name, command) => {
  const missing = own === undefined ? missingFor(command) : null;
  let outcomes = new Map<Scenario, Promise<Error | null>>();
  let driver: Driver | undefined;

  beforeAll(async () => {
    if (missing !== null) return;
    if (command[0] === GO_DRIVER) await buildGoDriver();
    const one = new Driver(command);
    driver = one;
    await Player.play(WARM_UP, one, "warm-up.").catch((error: Error) => {
      throw new Error(`${error.message}\n${one.said}`);
    });
    outcomes = inLanes(scenarios, LANES, scenario =>
      Player.play(scenario, one, `${scenarios.indexOf(scenario)}.`),
    );
  });
  afterAll(async () => {
    await Promise.all(outcomes.values());
    await driver?.close();
  });

  test.for(scenarios)("$name", async (scenario, { skip }) => {
    if (missing !== null) return skip(missing);
    const failure = await outcomes.get(scenario);
    if (failure) throw new Error(`${failure.message}\n${driver?.said}`);
  });
});
