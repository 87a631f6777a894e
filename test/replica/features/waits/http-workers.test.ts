/** Workers that repeat short numbered claims on one lease, each on a connection of its own. */
import type { OperationName, ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { Cluster } from "../../cluster.js";

function httpClient(s: Cluster) {
  let number = 0;
  const shared = s.caller(2);
  return <Name extends OperationName>(name: Name, params: ParamsOf<Name>) => {
    number++;
    const context = { request: { client: "0123456789abcdef", number, low: number } };
    return (name.endsWith(".claim") ? s.caller(2) : shared).call(name, params, context);
  };
}

test("a worker with short waits is listed, and causes no finding", () => {
  const s = new Cluster(3);
  const [post, operator] = [httpClient(s), s.client(3)];
  const { lease } = s.result(post("lease.grant", { ttlMs: 600_000, owner: "thin" }));
  s.result(post("job.define", { job: "report", cron: "0 0 29 2 *" }));
  s.result(post("queue.configure", { name: "mails", maxAttempts: 3 }));
  const findings = () => s.result(operator.call("diagnosis.list", {})).findings;
  for (let round = 0; round < 15; round++) {
    expect(s.code(post("job.claim", { job: "report", lease, waitMs: 5_000 }))).toBe("NO_RUN_DUE");
    const { workers } = s.result(operator.call("job.get", { job: "report" }));
    expect([workers, findings()]).toEqual([[{ lease, owner: "thin" }], []]);
    const claim = post("queue.claim", { name: "mails", lease, waitMs: 5_000 });
    s.loop.advance(4_000);
    const { queues } = s.result(operator.call("queue.list", { workers: true }));
    expect(JSON.stringify(queues)).toContain("thin");
    expect([s.result(claim).items, findings()]).toEqual([[], []]);
  }
});

test("a lease that was used over HTTP does not keep the client's responses", () => {
  const s = new Cluster(3);
  const post = httpClient(s);
  const { lease } = s.result(post("lease.grant", { ttlMs: 3_600_000 }));
  s.result(post("lease.keepalive", { lease }));
  s.result(post("kv.put", { key: "a", value: "", lease }));
  const { dedup } = s.machines[0]!.state;
  expect(dedup.clients).toBe(1);
  s.loop.advance(601_000);
  s.result(s.client().call("kv.put", { key: "b", value: "" }));
  expect(dedup.clients).toBe(0);
});
