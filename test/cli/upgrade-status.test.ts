/** What `holdfast upgrade status` makes of the answer of a node that runs the previous release. */
import type { Client } from "holdfast-client";
import { expect, test } from "vitest";
import { statusOf } from "../../src/cli/cluster/upgrade.js";

const PREVIOUS = { id: "a", name: "n1", version: "0.12.1", newestFormat: 12 };
const UPGRADED = { id: "b", name: "n2", version: "0.13.0", newestFormat: 13 };

function statusThroughPrevious(format: number, oldestRelease: string, members: object[]) {
  const answer = { format, newestFormat: 12, isPending: format < 12, oldestRelease, members };
  return statusOf({ call: async () => answer } as unknown as Client);
}

test("an upgraded member makes the upgrade pending", async () => {
  expect(await statusThroughPrevious(12, "0.12.0", [UPGRADED, PREVIOUS])).toMatchObject({
    newestFormat: 13,
    isPending: true,
    oldestRelease: "0.12.0",
  });
});

test("beside an upgraded member, an older format promises only the previous release", async () => {
  expect(await statusThroughPrevious(8, "0.7.0", [UPGRADED, PREVIOUS])).toMatchObject({
    format: 8,
    oldestRelease: "0.12.1",
  });
  expect(await statusThroughPrevious(8, "0.7.0", [PREVIOUS])).toMatchObject({
    newestFormat: 12,
    oldestRelease: "0.7.0",
  });
});
