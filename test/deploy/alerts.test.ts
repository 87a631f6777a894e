/** Keeps the rule tests complete. test/e2e/kits.test.ts runs them with promtool. */
import { expect, test } from "vitest";
import { read } from "../tidy/repository.js";

test("every alert appears in the rule tests", () => {
  const alerts = read("deploy/prometheus/alerts.yaml").match(/(?<=- alert: )\w+/g) ?? [];
  const tested = new Set(read("deploy/prometheus/alerts.test.yaml").match(/Holdfast\w+/g));
  expect(alerts.length).toBeGreaterThan(20);
  expect(alerts.filter(alert => !tested.has(alert))).toEqual([]);
});
