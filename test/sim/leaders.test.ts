/** Election timing, the findings about leaders, and preferred leaders, on whole simulated nodes. */
import type { OperationName, ParamsOf, ResultOf } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { SimCluster } from "./cluster.js";
import { PLAIN } from "./defaults.js";
import type { SimNode } from "./node.js";

const MINUTE = 60_000;

async function started(equip: (node: SimNode) => void = () => {}) {
  const cluster = new SimCluster(1, PLAIN);
  const logged: string[] = [];
  for (const node of cluster.nodes) {
    node.onInfo = node.onWarning = message => void logged.push(message);
    equip(node);
    node.start();
  }
  const leader = (): SimNode => cluster.nodes.find(node => node.serves)!;
  const followers = () => cluster.nodes.filter(node => !node.serves) as [SimNode, SimNode];
  await cluster.run(MINUTE, () => leader() !== undefined);
  await cluster.run(1_000);

  /** Returns null if the call fails. */
  async function call<Name extends OperationName>(
    node: SimNode,
    name: Name,
    params: ParamsOf<Name>,
  ) {
    const results: (ResultOf<Name> | null)[] = [];
    node.process.enter(() =>
      node.replica?.coordinator
        .connect(null)
        .call(name, params, {}, outcome => results.push(outcome.ok ? outcome.result : null)),
    );
    await cluster.run(MINUTE, () => results.length > 0);
    return results[0] ?? null;
  }
  async function codesAt(node: SimNode) {
    return (await call(node, "diagnosis.list", {}))?.findings.map(({ code }) => code);
  }
  async function isolate(node: SimNode, ms: number): Promise<void> {
    cluster.network.isolate(node.name, cluster.names);
    await cluster.run(ms);
    cluster.network.heal();
    await cluster.run(3_000);
  }
  async function restart(node: SimNode): Promise<void> {
    node.stop(() => node.start());
    await cluster.run(2_000);
  }
  async function prefer(node: SimNode): Promise<SimNode> {
    node.preference = { isPreferred: true };
    await restart(node);
    return node;
  }
  return { cluster, logged, leader, followers, call, codesAt, isolate, restart, prefer };
}

describe("a long election timeout", () => {
  const patient = (node: SimNode): void => {
    node.timing = { heartbeatIntervalMs: 1_000, electionTimeoutMs: 6_000 };
    node.limits = { ...node.limits, replicaLimits: {} };
  };

  test("keeps the leader and its links through a stall", async () => {
    const { cluster, leader, isolate } = await started(patient);
    cluster.notes.length = 0;
    await isolate(leader(), 4_000);
    expect(cluster.notes.filter(note => /sees term|cannot be reached/.test(note))).toEqual([]);
  });

  test("lets a write outlast an election", async () => {
    const { cluster, leader, followers, call } = await started(patient);
    cluster.network.isolate(leader().name, cluster.names);
    expect(await call(followers()[0], "kv.put", { key: "a", value: "" })).not.toBeNull();
  });

  test("does not delay an expiry on an idle leader", async () => {
    const { cluster, leader, call } = await started(patient);
    expect(await call(leader(), "lease.grant", { ttlMs: 2_400 })).not.toBeNull();
    expect(await cluster.run(2_600, () => cluster.truth.leases.size === 0)).toBe(true);
  });

  test("does not let a replaced leader renew a lease", async () => {
    const { cluster, leader, call } = await started(node => {
      if (node.name === "n1") node.timing = { heartbeatIntervalMs: 60, electionTimeoutMs: 20_000 };
    });
    const old = cluster.node("n1");
    await call(leader(), "cluster.transfer", { to: "n1" });
    const { lease } = (await call(old, "lease.grant", { ttlMs: 2_000 }))!;
    const renew = () => call(old, "lease.keepalive", { leases: [lease] });
    expect(await renew()).not.toBeNull();
    cluster.network.isolate("n1", cluster.names);
    await cluster.run(1_500);
    expect(cluster.nodes.filter(node => node.serves)).toHaveLength(2);
    expect(await renew()).toBeNull();
  });
});

describe("the diagnosis", () => {
  test("reports the third unplanned election for ten minutes", async () => {
    const { cluster, logged, leader, codesAt, isolate } = await started();
    for (let round = 0; round < 3; round++) {
      expect(await codesAt(leader())).toEqual([]);
      await isolate(leader(), 2_000);
    }
    for (const node of cluster.nodes) expect(await codesAt(node)).toEqual(["elections-repeated"]);
    await cluster.run(10 * MINUTE);
    expect(await codesAt(leader())).toEqual([]);
    expect(logged.filter(line => line.startsWith("repeated elections"))).toHaveLength(3);
  });

  test("does not report transfers and graceful restarts", async () => {
    const { cluster, logged, leader, call, restart } = await started();
    for (let round = 0; round < 8; round++) {
      expect(await call(leader(), "cluster.transfer", {})).not.toBeNull();
      await cluster.run(500);
    }
    for (let round = 0; round < 6; round++) await restart(leader());
    expect(logged).toEqual([]);
  });

  test("reports a leader that commits nothing on every node, until it commits again", async () => {
    const { cluster, logged, leader, followers, call, codesAt } = await started();
    await cluster.run(10_000);
    expect(logged).toEqual([]);
    const repairs = followers().map(node => node.disk.slowDown(() => 10_000));
    await call(leader(), "kv.put", { key: "a", value: "" });
    await cluster.run(1_000);
    for (const node of cluster.nodes) expect(await codesAt(node)).toEqual(["commits-stalled"]);
    const explained = await call(leader(), "diagnosis.explain", { name: "a" });
    expect(explained?.answer).toContain("has committed nothing");
    for (const repair of repairs) repair();
    await cluster.run(20_000);
    expect(await codesAt(leader())).toEqual([]);
    expect(logged).toEqual([expect.stringContaining("has committed nothing for 5")]);
  });
});

describe("a preferred leader", () => {
  test("takes over after 30 s, and keeps leadership beside another preferred member", async () => {
    const { cluster, logged, leader, followers, prefer } = await started();
    for (const node of followers()) await prefer(node);
    await cluster.run(25_000);
    expect(logged).toEqual([]);
    await cluster.run(5_000);
    expect(leader().preference.isPreferred).toBe(true);
    await cluster.run(MINUTE);
    expect(logged).toHaveLength(1);
  });

  test.each(["restarts", "pauses", "misses a voter", "has a wrong clock", "is shutting down"])(
    "does not take over while it %s",
    async fault => {
      const { cluster, logged, followers, prefer, restart } = await started();
      const [node, other] = followers();
      if (fault === "has a wrong clock") node.wallAheadMs = MINUTE;
      await prefer(node);
      if (fault === "misses a voter") cluster.network.isolate(node.name, [other.name]);
      if (fault === "is shutting down")
        node.process.enter(() => node.replica?.prepareStop(() => {}));
      for (let round = 0; round < 3; round++) {
        await cluster.run(15_000);
        if (fault === "restarts") await restart(node);
        if (fault !== "pauses") continue;
        node.process.pause();
        await cluster.run(3_000);
        node.process.resume();
      }
      expect(logged.filter(line => line.includes("preferred"))).toEqual([]);
    },
  );

  test("takes over less and less often if leading crashes it", async () => {
    const { cluster, leader, followers, prefer } = await started();
    const node = await prefer(followers()[0]);
    const endMs = cluster.nowMs + 8 * MINUTE;
    // Each leader keeps its own backoff, and chance decides which member leads after a crash.
    const transfers = new Map<string, number[]>();
    for (;;) {
      await cluster.run(MINUTE, () => leader() !== undefined);
      const { name } = leader();
      if (!(await cluster.run(endMs - cluster.nowMs, () => node.serves))) break;
      transfers.set(name, [...(transfers.get(name) ?? []), cluster.nowMs]);
      node.kill();
      await cluster.run(1_000);
      node.start();
    }
    const gaps = [...transfers.values()].map(times =>
      times.slice(1).map((ms, at) => Math.round((ms - times[at]!) / MINUTE)),
    );
    expect(Math.max(...gaps.map(({ length }) => length))).toBeGreaterThanOrEqual(2);
    expect(gaps).toEqual(gaps.map(({ length }) => [1, 2, 4].slice(0, length)));
  });

  test("yields to move-leader until the leader changes again", async () => {
    const { cluster, leader, followers, call, prefer, restart } = await started();
    const [preferred, chosen] = followers();
    await prefer(preferred);
    await call(leader(), "cluster.transfer", { to: chosen.name });
    await cluster.run(2 * MINUTE);
    expect(leader().name).toBe(chosen.name);
    await restart(chosen);
    expect(await cluster.run(35_000, () => preferred.serves)).toBe(true);
  });
});
