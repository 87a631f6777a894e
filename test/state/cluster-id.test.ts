/** `system.identify`, and the cluster's ID in snapshots and restores. */
import { expect, test } from "vitest";
import { CLUSTER_ID, type Command } from "../../src/state/index.js";
import { skip } from "../../src/state/machine/skipping.js";
import { Driver, restored } from "./driver.js";

const [FIRST, SECOND] = ["00c0ffee00c0ffee", "0123456789abcdef"];
const identify = (clusterId: string): Command => ({ kind: "system.identify", clusterId });
const idsOf = ({ machine }: Driver): string[] =>
  [machine, restored(machine, 100)].map(({ state }) => state.clusterId);

test("only a restore lets a command replace the ID, and a snapshot keeps each stage", () => {
  const driver = new Driver();
  driver.do(identify(FIRST));
  driver.do(identify(SECOND));
  expect(idsOf(driver)).toEqual([FIRST, FIRST]);
  driver.do({ kind: "system.restore", quietMs: 0, keepsSequences: false });
  expect(idsOf(driver)).toEqual([CLUSTER_ID.pending, CLUSTER_ID.pending]);
  driver.do(identify(SECOND));
  expect(idsOf(driver)).toEqual([SECOND, SECOND]);
});

test.each(["", "0".repeat(16), CLUSTER_ID.derived, `${FIRST}0`])("%j is no ID", id => {
  const driver = new Driver();
  expect(driver.do(identify(id))).toMatchObject({ code: "INVALID_PARAMETER" });
  expect(driver.machine.awaitsClusterId).toBe(true);
});

test("a cluster that skips the command uses the derived ID instead of waiting forever", () => {
  const driver = new Driver();
  driver.apply();
  expect(driver.machine.awaitsClusterId).toBe(true);
  skip(driver.machine.state as never, identify(FIRST));
  expect(idsOf(driver)).toEqual([CLUSTER_ID.derived, CLUSTER_ID.derived]);
});
