/** What `why` prints about the cluster. */
import { expect, test } from "vitest";
import { describeFindings } from "../../src/cli/commands/why.js";

type List = Parameters<typeof describeFindings>[0];

const cluster = { voters: 3, reachable: 1, spare: 0, hasLeader: false };

test("a lost majority is said once, by the finding if there is one", () => {
  const finding = {
    severity: "critical",
    kind: "cluster",
    name: "c",
    code: "no-majority",
    cause: "No majority.",
    advice: "Start n2.",
  };
  const list = { cluster, total: 1, findings: [finding] } as unknown as List;
  expect(describeFindings(list, 80)).toBe("critical:\n  No majority. Start n2.");
  expect(describeFindings({ ...list, total: 0, findings: [] }, 80)).toBe(
    "1 of 3 members is reachable, and no leader is known.\n\nNo problems found.",
  );
});

test("an incomplete check is reported", () => {
  const list = { cluster, total: 0, findings: [], isPartial: true } as unknown as List;
  expect(describeFindings(list, 80)).toContain("Only some locks");
});
