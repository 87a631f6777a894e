import { expect, it } from "vitest";
import { Cluster } from "../cluster.js";

it("while no leader is known, no operation asks to upgrade other nodes, and all can be repeated", () => {
  const s = new Cluster(3);
  s.logs.depose();
  s.loop.settle();
  const client = s.client(2);
  const calls = [
    client.call("kv.compact", { revision: 1 }),
    client.call("kv.put", { key: "a", keepValue: true }),
    client.call("queue.push", { name: "q", value: "" }),
    client.call("user.add", { user: "root" }),
  ];
  for (const call of calls) {
    expect(s.code(call)).toBe("UNAVAILABLE");
    const message = expect.stringContaining("no leader is known");
    expect(call.outcome).toMatchObject({ failure: { message } });
  }
});
