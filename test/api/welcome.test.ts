import { expect, test } from "vitest";
import { greet } from "../../src/api/websocket/welcome.js";
import type { Connection, Coordinator } from "../../src/replica/coordinator/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";

test("a welcome does not wait long for the status of leases, since keep-alives wait behind it", () => {
  const clock = new VirtualEventLoop();
  const status = () => ({ clusterId: "c1", nodeId: 1, leader: null });
  const coordinator = { status, serving: {} } as unknown as Coordinator;
  const connection = { leaseStatuses: () => {} } as unknown as Connection;
  const hello = { leases: ["a1"] } as unknown as Parameters<typeof greet>[2];
  const welcomed: unknown[] = [];
  greet({ coordinator, clock }, connection, hello, ({ leases }) => welcomed.push(leases));
  clock.advance(50);
  expect(welcomed).toEqual([[{ lease: "a1" }]]);
});
