/** A test cluster follows the rules of the newest log format from its first call on. */
import { expect, test } from "vitest";
import { begin } from "./begin.js";

test.each([1, 3])("a cluster of %i has nothing to finalize before its clock moves", async nodes => {
  const t = await begin({ nodes });
  const hf = t.connect();
  await hf.kv.put("k", "v");
  expect(await hf.call("cluster.releases", {})).toMatchObject({ isPending: false });
  expect(t.nowMs).toBeLessThan(20);
  await t.dropLeader();
  expect(await hf.call("cluster.releases", {})).toMatchObject({ isPending: false });
});

test.each([1, 3])("a cluster of %i has the newest format before its first write", async nodes => {
  const t = await begin({ nodes });
  const status = await t.connect().call("cluster.releases", {});
  expect(status).toMatchObject({ isPending: false });
});
