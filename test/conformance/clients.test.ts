/**
 * The clients of all languages against the same scenarios. For another one:
 *
 *     CONFORMANCE_DRIVER="ruby driver.rb" npx vitest run test/conformance
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import { parse } from "yaml";
import { Driver } from "../../clients/conformance/driver.js";
import { Player, type Scenario } from "../../clients/conformance/scenario.js";
import { ROOT } from "../tidy/repository.js";

const FOLDER = join(ROOT, "clients/conformance");
const PYTHON = join(ROOT, "clients/python/.venv/bin/python");

const scenarios = readdirSync(join(FOLDER, "scenarios")).flatMap(
  file => parse(readFileSync(join(FOLDER, "scenarios", file), "utf8")) as Scenario[],
);

const own = process.env.CONFORMANCE_DRIVER;
const drivers: readonly (readonly [string, readonly string[]])[] =
  own === undefined
    ? [
        ["TypeScript", [process.execPath, join(FOLDER, "drivers/typescript.mjs")]],
        ["Python", [PYTHON, join(FOLDER, "drivers/python.py")]],
      ]
    : [[own, own.split(" ")]];

/** Null: it has passed. */
type Outcome = Promise<Error | null>;

describe.each(drivers)("the client for %s", (_name, command) => {
  const missing = own !== undefined || existsSync(command[0] ?? "") ? null : `no ${command[0]}`;
  const outcomes = new Map<Scenario, Outcome>();
  let driver: Driver | undefined;

  // All at once, since most of them wait for time to pass.
  beforeAll(() => {
    if (missing !== null) return;
    const one = new Driver(command);
    driver = one;
    const play = (scenario: Scenario): Outcome =>
      Player.play(scenario, one, `${scenarios.indexOf(scenario)}.`).then(
        () => null,
        (error: Error) => error,
      );
    for (const scenario of scenarios) outcomes.set(scenario, play(scenario));
  });
  afterAll(() => driver?.close());

  test.for(scenarios)("$name", async (scenario, { skip }) => {
    if (missing !== null) return skip(missing);
    const failure = await outcomes.get(scenario);
    if (failure) throw new Error(`${failure.message}\n${driver?.said}`);
  });
});
