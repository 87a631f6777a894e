import { expect, it } from "vitest";
import { Cluster } from "../../cluster.js";

it("a read at a future revision fails with a message that states the current revision", () => {
  const s = new Cluster(1);
  const { revision } = s.result(s.client().call("kv.put", { key: "a", value: "1" }));
  const read = s.client().call("kv.get", { key: "a", revision: revision + 50 });
  s.loop.advance(100);
  expect(JSON.stringify(read.outcome)).toContain(`the current revision is ${revision}"`);
});
