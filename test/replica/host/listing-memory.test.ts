/** The pages that concurrent listings keep in memory between their steps. */
import { expect, onTestFinished, test, vi } from "vitest";
import { LastKeepAlives } from "../../../src/replica/features/leases/last-keepalives.js";
import { workingBytes } from "../../../src/replica/host/dispatch/working-bytes.js";
import { Cluster } from "../cluster.js";

function withReaders(count: number): Cluster {
  const s = new Cluster(3);
  // The cluster opens the log format of tenants in this time.
  s.loop.advance(5_000);
  const client = s.client();
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 600_000 }));
  const acquire = () => client.call("lock.acquire", { name: "r", mode: "shared", lease });
  s.results(...Array.from({ length: count }, acquire));
  return s;
}

test.each([
  ["lock.list", {}, 0],
  ["lock.list", { limit: 10_000 }, 30],
  ["lock.list", { limit: 10_000, prefix: "r" }, 30],
  ["lock.list", { limit: 10_000, prefix: "other/" }, 0],
  ["lock.list", { limit: 10_000, orderBy: "wait" }, 0],
  ["lock.inspect", { name: "r", limit: 10_000 }, 30],
  ["lock.inspect", { name: "r", limit: 5 }, 10],
  ["lock.inspect", { name: "absent" }, 0],
  ["queue.groups", { name: "q", limit: 10_000 }, 40],
  ["queue.groups", { name: "q", limit: 5 }, 10],
  ["queue.groups", { name: "absent" }, 0],
  ["queue.groups", { name: "q", group: "g1" }, 0],
  ["queue.tenants", { name: "q", tenant: "t1" }, 0],
  ["queue.tenants", { name: "q" }, 20],
  ["queue.tenants", { name: "q", limit: 5 }, 10],
] as const)("the estimate for %s %j is %i rows", (operation, params, rows) => {
  const s = withReaders(30);
  const items = Array.from({ length: 40 }, (_, n) => ({
    value: "",
    group: `g${n}`,
    labels: { tenant: `t${n % 20}` },
  }));
  s.result(s.client().call("queue.configuretenants", { name: "q", label: "tenant" }));
  s.result(s.client().call("queue.push", { name: "q", items }));
  expect(workingBytes(s.machines[0]!, operation, params)).toBe(200 * rows);
});

test("a page of locks is not read for a client that has disconnected", () => {
  const s = withReaders(1);
  const reports = vi.spyOn(LastKeepAlives.prototype, "of");
  onTestFinished(() => reports.mockRestore());
  const gone = s.client();
  gone.call("lock.list", { limit: 10_000 }, { source: { address: "a", connection: gone } });
  gone.connection.close(false);
  s.result(s.client().call("lock.list", { limit: 10_000 }));
  expect(reports).toHaveBeenCalledTimes(1);
});

test("only a limited number of rows wait for a leader that hangs", () => {
  const s = withReaders(1_000);
  const inspect = () => s.client(2).call("lock.inspect", { name: "r" });
  s.result(inspect());
  const unanswered: ((reply: null) => void)[] = [];
  const hang = vi
    .spyOn(s.log(2), "request")
    .mockImplementation((_node, _request, done) => void unanswered.push(done));
  const waiting = Array.from({ length: 100 }, inspect);
  expect(s.result(inspect()).holders[0]).not.toHaveProperty("remainingMs");
  expect(waiting.filter(({ outcome }) => outcome !== null)).toEqual([]);

  hang.mockRestore();
  const { uses } = s.result(s.client(2).call("diagnosis.explain", { name: "r" }));
  expect(uses[0]?.state).toContain("the last keep-alive was");
  for (const timeOut of unanswered) timeOut(null);
  s.results(...waiting);
  expect(s.result(inspect()).holders[0]).toHaveProperty("remainingMs");
});
