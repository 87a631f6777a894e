/** A lease request that nobody waits for stays out of the log. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Proposals } from "../../../../src/replica/kernel/proposals/proposals.js";
import { Cluster } from "../../cluster.js";

const LEASE = { ttlMs: 15_000 };

test.each([1, 2])("node %d drops a request that is resent together with its cancellation", node => {
  const s = new Cluster(3);
  const grant = s.client(node).call("lease.grant", LEASE);
  grant.call.cancel();
  expect(s.code(grant)).toBe("CANCELLED");
  s.loop.advance(100);
  expect(s.commandsCommitted().flat()).toEqual([]);
});

test("only the wanted requests that have waited for a large command are executed", () => {
  const s = new Cluster(1, { commandSliceSteps: 1 });
  const [client, leaving] = [s.client(), s.client()];
  const { lease } = s.result(client.call("lease.grant", LEASE));
  for (let n = 0; n < 50; n++) s.result(client.call("kv.put", { key: `k${n}`, value: "", lease }));
  client.call("lease.revoke", { lease });
  s.loop.runUntil(() => s.machines[0]!.isHalfApplied);
  const cancelled = client.call("lease.grant", LEASE);
  const wanted = client.call("lease.grant", LEASE);
  leaving.call("lease.grant", LEASE);
  s.loop.advance(5);
  expect(s.machines[0]!.isHalfApplied).toBe(true);
  // Each request uses up the gate's slice, so it is submitted before its cancellation has passed.
  const { propose } = Proposals.prototype;
  const slow = vi.spyOn(Proposals.prototype, "propose").mockImplementation(function (
    this: Proposals,
    ...args
  ) {
    s.loop.stall(20);
    propose.apply(this, args);
  });
  onTestFinished(() => slow.mockRestore());
  cancelled.call.cancel();
  leaving.connection.close(false);
  s.result(wanted);
  expect(s.code(cancelled)).toBe("CANCELLED");
  expect(s.machines[0]!.state.leases.size).toBe(1);
});

test("a request that is in the log returns its lease, so that the client can revoke it", () => {
  const s = new Cluster(3);
  s.logs.autoCommit = false;
  const grant = s.client(2).call("lease.grant", LEASE);
  s.loop.advance(20);
  grant.call.cancel();
  s.loop.advance(20);
  s.logs.commit();
  expect(s.result(grant).ttlMs).toBe(15_000);
});

test("a request that chooses its ID is executed, because later writes may use the lease", () => {
  const s = new Cluster();
  const client = s.client();
  client.call("lease.grant", { ...LEASE, lease: "abc" }).call.cancel();
  const put = client.call("kv.put", { key: "k", value: "", lease: "abc" });
  expect(s.result(put).created).toBe(true);
});
