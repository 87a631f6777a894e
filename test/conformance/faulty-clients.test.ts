/** Tests the scenarios themselves: each faulty variant of the Python client must fail one. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { Driver } from "../../clients/conformance/driver.js";
import { matches, Player, StepFailure } from "../../clients/conformance/scenario.js";
import { ROOT } from "../tidy/repository.js";
import { FAULTS, type Fault } from "./faulty-clients.js";
import { inLanes, pythonDriver, SCENARIOS } from "./suite.js";

const PACKAGE = join(ROOT, "clients/python/src/holdfast_client");
const SOURCES = readdirSync(PACKAGE, { recursive: true, encoding: "utf8" })
  .filter(file => file.endsWith(".py"))
  .map(file => ({ file, text: readFileSync(join(PACKAGE, file), "utf8") }));

/** The timeout of a step that waits for an event or a request that will never come. */
const EXPECTED_TIMEOUT_MS = 6000;
/** Scenarios favour the client on a slow machine, so a fault that depends on timing can escape. */
const ATTEMPTS = 4;

/** Returns the source file of each match of the fault's pattern. */
const matchesOf = ({ find }: Fault) =>
  SOURCES.flatMap(source =>
    [...source.text.matchAll(new RegExp(find, `${find.flags}g`))].map(() => source),
  );

/** Throws unless the fault's scenario fails at the expected step. */
async function expectRejection(fault: Fault, driver: Driver): Promise<void> {
  const scenario = SCENARIOS.find(({ name }) => name === fault.scenario);
  if (scenario === undefined) throw new Error(`there is no scenario "${fault.scenario}"`);
  let outcome = "the scenario passed";
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    try {
      await Player.play(scenario, driver, `${attempt}.`, step =>
        ["told", "request", "stored"].some(kind => kind in step) && matches(step, fault.step)
          ? EXPECTED_TIMEOUT_MS
          : undefined,
      );
    } catch (error) {
      if (error instanceof StepFailure && matches(error.step, fault.step)) return;
      outcome = `the scenario failed elsewhere: ${(error as Error).message}`;
    }
  }
  throw new Error(`${outcome}\n${driver.said}`);
}

async function playWith(fault: Fault): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-faulty-"));
  try {
    const copy = join(directory, "holdfast_client");
    // With their timestamps, the compiled files of the unchanged sources stay valid.
    cpSync(PACKAGE, copy, { recursive: true, preserveTimestamps: true });
    for (const { file, text } of matchesOf(fault))
      writeFileSync(join(copy, file), text.replace(fault.find, fault.replace));
    const driver = new Driver(pythonDriver(), { ...process.env, PYTHONPATH: directory });
    await expectRejection(fault, driver).finally(() => driver.close());
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

test.for(FAULTS)("the patch still applies: $name", fault => {
  expect(
    matchesOf(fault).map(({ file }) => file),
    `${fault.find}`,
  ).toHaveLength(1);
});

describe("a scenario rejects a client in which", () => {
  let outcomes: ReturnType<typeof inLanes<Fault>>;

  beforeAll(() => {
    outcomes = inLanes(FAULTS, 5, playWith);
    return () => Promise.all(outcomes?.values() ?? []);
  });

  test.for(FAULTS)("$name", async fault => {
    expect(await outcomes.get(fault)).toBeNull();
  });
});
