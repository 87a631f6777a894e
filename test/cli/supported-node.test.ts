import { expect, test } from "vitest";
import { isSupported } from "../../src/cli/supported-node.js";

test.each([
  ["18.20.8", false],
  ["20.18.3", false],
  ["20.19.0", true],
  ["21.7.3", false],
  ["22.1.0", false],
  ["22.2.0", true],
  ["22.7.0", false],
  ["22.8.0", true],
  ["23.0.0", true],
  ["26.1.0", true],
])("Node %s: %s", (version, expected) => {
  expect(isSupported(version)).toBe(expected);
});
