/** A cluster that does not write the newest entry format yet. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { ReplicaCore } from "../../src/replica/core.js";
import { EntryFormat } from "../../src/replica/proposals/entry-format.js";
import { Cluster } from "./cluster.js";
import { JobWorld } from "./job-world.js";

afterEach(() => void vi.restoreAllMocks());

const job = "report";

test("a cluster that still writes the older format says so, unless it is a new single node", () => {
  const messageOf = (nodes: number): string => {
    const s = new Cluster(nodes);
    // No operation needs the newest format, so the call's command is replaced with one that does.
    vi.spyOn(ReplicaCore.prototype, "propose").mockImplementationOnce(function (
      this: ReplicaCore,
      _command,
      ...rest
    ) {
      return this.propose({ kind: "lock.giveBack", key: "a/1" }, ...rest);
    });
    const asked = s.client().call("job.stop", { job });
    expect(s.code(asked)).toBe("UNAVAILABLE");
    return asked.outcome?.ok === false ? asked.outcome.failure.message : "";
  };
  expect(messageOf(3)).toContain(
    "lock.giveBack requires all members of the cluster to run this version",
  );
  expect(messageOf(1)).not.toContain("other nodes");
});

test("a job from format 5 keeps its missed times repeatable when a setting changes", () => {
  const format = vi.spyOn(EntryFormat.prototype, "of").mockReturnValue(5);
  const s = new Cluster(3);
  const settings = { job, everyMs: 10_000, lateMs: 1_000 };
  const times = () => s.result(s.client().call("job.preview", { job, fromMs: 0 })).times;
  s.loop.advance(1_000);
  s.result(s.client().call("job.define", settings));
  format.mockRestore();
  s.loop.advance(35_000);
  const before = times();
  expect(before.length).toBeGreaterThan(1);
  s.result(s.client().call("job.define", { ...settings, retries: 2 }));
  expect(times()).toEqual(before);
});

describe("while the log has format 6", () => {
  beforeEach(() => void vi.spyOn(EntryFormat.prototype, "of").mockReturnValue(6));

  test("an aborted acquire releases its lock", () => {
    const s = new Cluster(3);
    const [aborted, request] = [s.caller(), { name: "a", ttlMs: 60_000 }];
    s.result(aborted.call("lock.acquire", request));
    aborted.connection.close(true);
    s.loop.advance(100);
    expect(s.code(s.caller().call("lock.acquire", request))).toBe("ok");
  });

  test("sequence keys and item labels are rejected, never ignored", () => {
    const s = new Cluster(3);
    const client = s.client();
    const draw = { name: "s", key: "k" };
    const push = { name: "q", value: "", labels: { a: "b" } };
    s.loop.advance(1_000);
    expect(s.replicas[0]?.coordinator.features).toEqual([]);
    for (const asked of [
      client.call("sequence.next", draw),
      client.call("queue.push", push),
      client.call("kv.txn", { success: [{ txn: { success: [{ draw }] } }] }),
      client.call("kv.txn", { success: [{ push }] }),
    ]) {
      expect(s.code(asked)).toBe("UNAVAILABLE");
      expect(JSON.stringify(asked.outcome)).toMatch(/(key|labels) requires all members/);
    }
    expect(s.result(client.call("sequence.next", { name: "s" })).first).toBe(1);
    expect(s.code(client.call("queue.push", { ...push, labels: {} }))).toBe("ok");
  });

  test("a node that doubts its clock serves claims", () => {
    const s = new JobWorld({}, 1);
    s.wallAheadMs[0] = 8 * 3_600_000;
    s.at(11);
    expect(s.worker("a").claim().slot).toBe(s.zeroMs + 10_000);
  });

  test("a request is dropped with its record, as on the members that run 0.5.0", () => {
    const s = new JobWorld({}, 1, { slotsPerJob: 1 });
    const a = s.worker("a");
    s.at(51);
    a.finish(a.claim());
    s.do("job.request", { slot: s.zeroMs + 20_000 });
    s.at(61);
    a.finish(a.claim());
    expect(a.claim().slot).toBe(s.zeroMs + 70_000);
  });
});
