/** Runs all scenarios against one client. */
import { afterAll, beforeAll, describe, test } from "vitest";
import { Driver } from "../../clients/conformance/driver.js";
import { Player, type Scenario } from "../../clients/conformance/scenario.js";
import { variations } from "../effort.js";
import { inLanes, SCENARIOS } from "./suite.js";

const LANES = 12;

const WARM_UP: Scenario = {
  name: "the driver has started",
  why: "loading the client must not count towards the timeouts of the first scenarios",
  client: { timeoutMs: 30_000 },
  steps: [{ call: "write", do: "put", key: "a", value: "1" }, { result: "write" }],
};

/** Selects the scenarios whose names contain this text. */
const only = process.env.CONFORMANCE_SCENARIO ?? "";

/** A brief run repeats only every 25th scenario in a namespace, beside namespaces.yaml. */
const REPEATED = variations(
  SCENARIOS.filter(({ namespace }) => namespace === undefined),
  25,
).map(one => ({ ...one, namespace: "Team-A/ci_7.x" }));

const ALL = [...SCENARIOS, ...REPEATED].map(one =>
  one.namespace === undefined ? one : { ...one, name: `in a namespace, ${one.name}` },
);

/**
 * `command` starts the client's driver. `absent` lists the commands and options of features that the
 * client lacks.
 */
export function describeClient(
  language: string,
  command: readonly string[],
  absent: readonly unknown[] = [],
): void {
  const scenarios = ALL.filter(
    ({ name, client = {}, steps }) =>
      name.includes(only) &&
      ![...Object.keys(client), ...steps.map(step => step.do)].some(one => absent.includes(one)),
  );
  describe(`the client for ${language}`, () => {
    let outcomes = new Map<Scenario, Promise<Error | null>>();
    let driver: Driver | undefined;

    beforeAll(async () => {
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

    test.for(scenarios)("$name", async scenario => {
      const failure = await outcomes.get(scenario);
      // All scenarios share the driver, whose whole output would push the failure out of CI's log.
      const lastLines = failure && driver?.said.split("\n").slice(-8).join("\n");
      if (failure) throw new Error(`${failure.message}\n${lastLines}`);
    });
  });
}
