/** This case also runs on Node 20, which can give each item of a tenant its own hidden class. */
import { expect, test } from "vitest";
import { itemCase } from "./cases.js";
import { stagesOutsideMargin } from "./margin.js";
import type { World } from "./world.js";

// The charge for a tenant is generous, and would hide the size of a single item.
test("many items of a few tenants need no more heap than the margin allows", async () => {
  const items = itemCase(n => ({ labels: { tenant: `customer-${n % 10}` } }));
  const prepare = (world: World): void => {
    items.prepare?.(world);
    world.do({ kind: "queue.configureTenants", name: "mails", label: "tenant", limits: {} });
  };
  expect(await stagesOutsideMargin({ ...items, prepare })).toEqual([]);
});
