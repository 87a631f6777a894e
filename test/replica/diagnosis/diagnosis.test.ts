/** Each cause that needs a person, planted in a cluster of replicas and found by the diagnosis. */
import type { ResultOf } from "holdfast-protocol";
import { describe, expect, it } from "vitest";
import { MemberWatch } from "../../../src/replica/diagnosis/members/member-watch.js";
import { timeText } from "../../../src/replica/features/jobs/run-texts.js";
import type { NodeHealth } from "../../../src/replica/index.js";
import { Cluster } from "../cluster.js";

const MINUTE = 60_000;
type Finding = ResultOf<"diagnosis.list">["findings"][number];

/** A cluster whose members know all requests of each other. */
function upgraded(nodes = 3, health: NodeHealth = {}): Cluster {
  const s = new Cluster(nodes, {}, {}, () => health);
  s.loop.runUntil(
    () => s.replicas.every(({ coordinator }) => coordinator.status().revision > 0),
    1,
  );
  s.loop.advance(3_000);
  return s;
}

function findings(s: Cluster, node = 1): readonly Finding[] {
  s.loop.advance(1_000);
  return s.result(s.client(node).call("diagnosis.list", {})).findings;
}

/** The only finding. */
function found(s: Cluster, node = 1): Finding {
  const all = findings(s, node);
  expect(all.map(({ code }) => code)).toHaveLength(1);
  return all[0] as Finding;
}

/** A client that renews its lease for as long as the loop runs. */
function alive(s: Cluster, owner: string, ttlMs = 10_000, node = 2): string {
  const client = s.client(node);
  const { lease } = s.result(client.call("lease.grant", { ttlMs, owner }));
  const renew = (): void => {
    client.call("lease.keepalive", { lease });
    s.loop.after(ttlMs / 3, renew);
  };
  renew();
  return lease;
}

/** One that never renews it. */
const dead = (s: Cluster, owner: string, ttlMs: number): string =>
  s.result(s.client(2).call("lease.grant", { ttlMs, owner })).lease;

type Mode = "exclusive" | "shared";

function held(s: Cluster, name: string, lease: string, mode: Mode = "exclusive") {
  const grant = s.result(s.client(2).call("lock.acquire", { name, lease, mode }));
  return grant as { readonly key: string; readonly token: number };
}

const waits = (s: Cluster, name: string, owner: string) =>
  s.client(3).call("lock.acquire", { name, lease: alive(s, owner), waitMs: -1 });

it("finds nothing in a cluster in which all goes well", () => {
  const s = upgraded();
  held(s, "a", alive(s, "web1"));
  s.result(s.client().call("queue.push", { name: "mails", value: "1" }));
  const { items } = s.result(
    s.client().call("queue.claim", { name: "mails", lease: alive(s, "w") }),
  );
  expect(items).toHaveLength(1);
  s.loop.advance(MINUTE);
  const all = s.result(s.client(3).call("diagnosis.list", {}));
  expect(all).toMatchObject({ findings: [], total: 0 });
  expect(all.cluster).toEqual({ voters: 3, reachable: 3, spare: 1, hasLeader: true });
});

it("exempts muted queues and declared waits from the alert about waiting items", () => {
  const s = upgraded();
  const client = s.client();
  for (const name of ["a", "b", "c", "d"]) s.result(client.call("queue.push", { name, value: "" }));
  const mute = { kind: "queue", forMs: MINUTE, why: "known" } as const;
  s.result(client.call("diagnosis.mute", { ...mute, name: "a" }));
  s.result(client.call("diagnosis.mute", { ...mute, name: "b", code: "dead-items" }));
  s.result(client.call("diagnosis.expect", { kind: "queue", name: "c", waitMs: 60 * MINUTE }));
  const accepted = () => s.replicas[0]?.coordinator.queueMetrics().map(one => one.isWaitAccepted);
  expect(accepted()).toEqual([true, false, true, false]);
  s.loop.advance(2 * MINUTE);
  expect(accepted()).toEqual([false, false, true, false]);
});

it("gives empty queues only the spare places in the gauges", () => {
  const s = upgraded();
  const client = s.client();
  const measured = () => s.replicas[0]?.coordinator.queueMetrics().map(one => one.name) ?? [];
  for (const name of ["a", "b"]) {
    s.result(client.call("queue.push", { name, value: "" }));
    s.result(client.call("queue.purge", { name }));
  }
  for (let at = 0; at < 99; at++)
    s.result(client.call("queue.push", { name: `q${at}`, value: "" }));
  expect([measured().length, measured().at(-1)]).toEqual([100, "a"]);
  s.result(client.call("queue.push", { name: "z", value: "" }));
  expect([measured().length, measured().at(-1)]).toEqual([100, "z"]);
});

describe("locks", () => {
  it("a holder that has stopped sending keep-alives, with its waiters", () => {
    const s = upgraded();
    const { key, token } = held(s, "jobs/import", dead(s, "import@db1", 30 * MINUTE));
    waits(s, "jobs/import", "web2");
    s.loop.advance(10 * MINUTE);
    expect(findings(s).map(({ severity }) => severity)).toEqual(["notice"]);
    s.loop.advance(6 * MINUTE);
    for (const node of [1, 2, 3])
      expect(found(s, node)).toMatchObject({
        code: "holder-silent",
        severity: "warning",
        kind: "lock",
        name: "jobs/import",
        cause: expect.stringMatching(
          /^import@db1 is probably dead: no keep-alive for 16 min, and its lease expires in 13 min\. 1 request has been waiting for 16 min\.$/,
        ),
        waitingCount: 1,
        waiters: ["web2"],
        action: "break",
        key,
        command: `holdfast break jobs/import --token ${token} --reason 'no keep-alive' --force`,
      });
  });

  it("one of several readers, who share a token", () => {
    const s = upgraded();
    held(s, "a", alive(s, "web1"), "shared");
    const { key } = held(s, "a", dead(s, "db1", 30 * MINUTE), "shared");
    s.loop.advance(16 * MINUTE);
    expect(found(s).command).toBe(`holdfast break a --key ${key} --reason 'no keep-alive' --force`);
  });

  it("a new leader says how long it has heard nothing, and no more than that", () => {
    const s = upgraded();
    held(s, "a", dead(s, "db1", 30 * MINUTE));
    waits(s, "a", "web2");
    s.loop.advance(10 * MINUTE);
    s.logs.elect(s.log(2));
    s.loop.advance(MINUTE);
    const [holder] = s.result(s.client().call("lock.inspect", { name: "a" })).holders;
    expect(holder).toMatchObject({ ttlMs: 30 * MINUTE });
    expect(holder?.aliveMs).toBeUndefined();
    s.loop.advance(15 * MINUTE);
    expect(found(s).cause).toContain("no keep-alive for at least 16 min");
  });

  it("a wait that is longer than usual, but not that of a candidate", () => {
    const s = upgraded();
    const lease = alive(s, "web1");
    for (let i = 0; i < 4; i++) {
      const { key } = held(s, "a", lease);
      s.loop.advance(30_000);
      s.result(s.client().call("lock.release", { key }));
    }
    held(s, "a", lease);
    waits(s, "a", "web2");
    s.loop.advance(MINUTE / 2);
    expect(findings(s)).toEqual([]);
    s.loop.advance(1.5 * MINUTE);
    expect(found(s)).toMatchObject({
      code: "wait-long",
      name: "a",
      cause:
        "web1 has held the lock for 2 min; the usual time is at most 30 s. 1 request has been waiting for 2 min.",
      command: "holdfast yield a",
    });
  });

  it("progress that does not change while others wait", () => {
    const s = upgraded();
    const { key } = held(s, "a", alive(s, "web1"));
    const annotate = (progress: string) =>
      s.result(s.client().call("lock.annotate", { key, progress }));
    annotate("11 of 400");
    waits(s, "a", "web2");
    s.loop.advance(9 * MINUTE);
    annotate("12 of 400");
    s.loop.advance(9 * MINUTE);
    annotate("12 of 400");
    expect(findings(s)).toEqual([]);
    s.loop.advance(2 * MINUTE);
    expect(found(s)).toMatchObject({
      code: "progress-stuck",
      severity: "warning",
      cause: expect.stringContaining('its progress "12 of 400" has not changed for 11 min.'),
      action: "yield",
    });
  });
});

describe("queues", () => {
  const push = (s: Cluster, more: object = {}) =>
    s.result(s.client().call("queue.push", { name: "mails", value: "1", ...more }));

  it("a paused one, by whom and why", () => {
    const s = upgraded();
    push(s);
    const pause = { name: "mails", paused: true, by: "ana", why: "deploy" };
    s.result(s.client().call("queue.configure", pause));
    s.loop.advance(6 * MINUTE);
    expect(found(s)).toMatchObject({
      code: "queue-paused",
      severity: "warning",
      cause: 'The queue was paused by ana 6 min ago: "deploy". 1 item has been waiting for 6 min.',
      action: "resume",
      command: "holdfast queue configure mails --resume",
    });
    const asked = s.client(2).call("queue.inspect", { name: "mails" });
    expect(s.result(asked).pause).toMatchObject({ by: "ana", why: "deploy" });
    s.result(s.client().call("queue.configure", { name: "mails", paused: false }));
    expect(s.result(s.client(2).call("queue.inspect", { name: "mails" })).pause).toBeUndefined();
  });

  it("items and no worker", () => {
    const s = upgraded();
    push(s);
    expect(findings(s)).toEqual([]);
    s.loop.advance(MINUTE);
    expect(found(s)).toMatchObject({
      code: "no-worker",
      kind: "queue",
      cause: "No worker is claiming items. 1 item has been waiting for 62 s.",
      waitingCount: 1,
    });
  });

  it("a dead item that keeps its group waiting, and a silent worker", () => {
    const s = upgraded();
    s.result(s.client().call("queue.configure", { name: "mails", blockOnDead: true }));
    push(s, { group: "customer-4" });
    push(s, { group: "customer-4" });
    push(s);
    const take = (lease: string) =>
      s.result(s.client().call("queue.claim", { name: "mails", lease })).items[0];
    const first = take(alive(s, "w1"));
    const refused = { name: "mails", token: first?.token ?? 0, error: "card expired" };
    s.result(s.client().call("queue.nack", { ...refused, outcome: "dead" }));
    take(dead(s, "w2", 20 * MINUTE));
    s.loop.advance(11 * MINUTE);
    const [silent, blocks, ...others] = findings(s);
    expect(others).toEqual([]);
    expect(silent).toMatchObject({
      code: "holder-silent",
      kind: "queue",
      cause: expect.stringMatching(
        /^w2 holds 1 item and is probably dead: no keep-alive for 11 min/,
      ),
    });
    expect(blocks).toMatchObject({
      code: "dead-item-blocks",
      itemId: first?.id,
      waitingCount: 1,
      cause: `Item ${first?.id} failed 1 time and is blocking its group "customer-4": card expired. The group contains 1 more item.`,
      command: `holdfast queue requeue mails ${first?.id}`,
    });
  });

  it("workers are counted over all nodes, whether they have an item or wait", () => {
    const s = upgraded();
    push(s);
    s.result(s.client(1).call("queue.claim", { name: "mails", lease: alive(s, "w1") }));
    for (const [node, owner] of [
      [2, "w2"],
      [3, "w3"],
    ] as const)
      s.client(node).call("queue.claim", { name: "mails", lease: alive(s, owner), waitMs: -1 });
    s.loop.advance(1_000);
    const [queue] = s.result(s.client(2).call("queue.list", { workers: true })).queues;
    expect(queue).toMatchObject({ name: "mails", workerCount: 3, workers: ["w1", "w2", "w3"] });
  });
});

describe("jobs", () => {
  const HOUR = 60 * MINUTE;

  function run(s: Cluster, outcome: "done" | "failed"): void {
    const slot = Math.floor(s.loop.wallMs() / HOUR) * HOUR;
    const lease = alive(s, "web1");
    const { key } = s.result(s.client().call("slot.claim", { job: "report", slot, lease }));
    s.result(s.client().call("slot.finish", { key, outcome, note: "exit code 7" }));
  }

  it("a failed run", () => {
    const s = upgraded();
    run(s, "failed");
    s.loop.advance(10 * MINUTE);
    expect(found(s)).toMatchObject({
      code: "run-failed",
      kind: "job",
      name: "report",
      cause: expect.stringMatching(
        /^The run scheduled for 20.*Z failed on web1\. Note: exit code 7\.$/,
      ),
      command: "holdfast job show report",
    });
  });
});

describe("the cluster", () => {
  it("a member that is away, and what that means", () => {
    const s = upgraded();
    s.logs.isolate(s.log(3));
    s.loop.advance(MINUTE);
    expect(found(s)).toMatchObject({
      code: "member-away",
      kind: "member",
      name: "n3",
      cause: expect.stringContaining("will lose its majority if one more member fails"),
    });
  });

  it("the advice for a member that has run before begins with its log", () => {
    const s = upgraded();
    const members = s.log(1).members();
    s.log(1).members = () => members.map(member => ({ ...member, clientUrls: ["http://n"] }));
    s.logs.isolate(s.log(3));
    s.loop.advance(MINUTE);
    expect(found(s)).toMatchObject({ advice: expect.stringContaining("last log message first") });
  });

  it("no claim that the cluster is available from a node that is cut off", () => {
    const s = upgraded();
    s.logs.isolate(s.log(3));
    s.loop.advance(MINUTE);
    s.logs.isolate(s.log(1));
    const causes = Array.from({ length: 8 }, () => findings(s).map(({ cause }) => cause)).join();
    expect(causes).toContain("cannot confirm");
    expect(causes).not.toContain("is available");
  });

  it("a member that lags", () => {
    const s = upgraded();
    s.log(3).lagging = true;
    for (let i = 0; i < 10; i++) {
      s.result(s.client().call("kv.put", { key: "a", value: `${i}` }));
      s.loop.advance(1_000);
    }
    expect(found(s)).toMatchObject({ code: "member-behind", name: "n3" });
  });

  it.each([1, 2])("a member that lags after %i snapshots in a row", snapshotsInRow => {
    const s = upgraded();
    const status = s.log(3).status.bind(s.log(3));
    s.log(3).status = () => ({ ...status(), snapshotsInRow });
    s.log(3).lagging = true;
    s.result(s.client().call("kv.put", { key: "a", value: "1" }));
    s.loop.advance(10_000);
    expect(found(s)).toMatchObject({ code: "member-behind" });
    expect(found(s)?.cause.includes("snapshots in a row")).toBe(snapshotsInRow > 1);
  });

  it.each([
    { connected: true, match: 1, behindMs: 9_000 },
    { connected: true, match: 0, behindMs: 0 },
    { connected: false, match: 1, behindMs: 0 },
  ])("a member without a report: %o", ({ connected, match, behindMs }) => {
    const s = upgraded();
    const id = s.log(3).status().nodeId;
    const known = { appliedIndex: 5, peers: [{ id, connected }], followers: [{ id, match }] };
    const status = () => ({ ...s.log(1).status(), ...known }) as never;
    const watch = new MemberWatch(
      { status, members: () => s.log(1).members() },
      {
        view: () => ({ wrong: new Map(), hasMajority: true }),
      },
    );
    watch.tick(1_000);
    const { members } = watch.view(10_000, 10_000, new Map());
    expect(members.find(member => member.id === id)?.behindMs).toBe(behindMs);
  });

  it("no lag from before the restart of a member that replays its log", () => {
    const s = upgraded();
    const watch = new MemberWatch(s.log(1), {
      view: () => ({ wrong: new Map(), hasMajority: true }),
    });
    const other = s.log(3).status().nodeId;
    const behindMs = (atMs: number, appliedIndex: number) => {
      const report = { appliedIndex, blockedMs: 0, holders: 0, capacityPercent: 0, workers: [] };
      const reports = new Map([[other, report]]);
      return watch.view(atMs, atMs, reports).members.find(({ id }) => id === other)?.behindMs;
    };
    watch.tick(0);
    expect(behindMs(10 * MINUTE, s.log(1).status().appliedIndex)).toBe(0);
    s.result(s.client().call("kv.put", { key: "a", value: "" }));
    watch.tick(10 * MINUTE);
    expect(behindMs(11 * MINUTE, 0)).toBe(MINUTE);
  });

  it("no lag in the first entry after a long silence", () => {
    const s = upgraded();
    s.loop.advance(60 * MINUTE);
    s.log(3).lagging = true;
    s.result(s.client().call("kv.put", { key: "a", value: "" }));
    const { findings: all } = s.result(s.client().call("diagnosis.list", {}));
    expect(all).toEqual([]);
  });

  it("a certificate, a disk and a heap that end soon, once for each member", () => {
    const s = upgraded(1, {
      freeDiskBytes: 100 * 1024 ** 2,
      certificateEnds: { client: 0, peer: 9e15 },
      heapUsedBytes: 95,
      heapLimitBytes: 100,
    });
    expect(findings(s).map(({ code, severity }) => [code, severity])).toEqual([
      ["disk-full", "critical"],
      ["certificate-ends", "critical"],
      ["heap-full", "warning"],
    ]);
  });

  it.each([
    [1, 4, []],
    [1, 3, ["warning"]],
    [1, 0.5, ["critical"]],
    [365, 15 * 24, []],
    [30, 13.9 * 24, ["warning"]],
    [90, 13.9 * 24, ["warning"]],
    [90, 47, ["critical"]],
    [null, 13.9 * 24, ["warning"]],
  ])("a certificate for %s days with %d hours left is reported as %j", (days, hours, expected) => {
    const certificateEnds = { client: 9e15, peer: 9e15 };
    const certificateLifetimes = days === null ? {} : { peer: days * 24 * 60 * MINUTE };
    const s = upgraded(3, { certificateEnds, certificateLifetimes });
    certificateEnds.peer = Math.round(s.loop.wallMs() + hours * 60 * MINUTE);
    s.loop.advance(MINUTE);
    expect(findings(s).map(({ severity }) => severity)).toEqual(Array(3).fill(expected).flat());
  });

  it("members whose data directories have vanished, from every node", () => {
    const finding = { code: "data-missing", advice: expect.stringMatching(/backup now.*restore/) };
    expect(findings(upgraded(3, { isDataMissing: true }))).toMatchObject(Array(3).fill(finding));
  });

  it("a member that has run out of memory for clients, from every node", () => {
    const all = findings(upgraded(3, { isShortOfMemory: true }));
    expect(all.map(({ code }) => code)).toEqual(Array(3).fill("client-memory-full"));
  });

  it("a state that is nearly full, until keys are deleted", () => {
    const s = new Cluster(1, {}, { maxStateBytes: 100_000 });
    const put = (key: string, bytes: number) =>
      s.code(s.client().call("kv.put", { key, value: "x".repeat(bytes) }));
    put("a", 92_000);
    expect(found(s)).toMatchObject({ code: "state-full", severity: "warning" });
    for (let n = 0; put(`b${n}`, 100) === "ok"; ) n++;
    expect(found(s)).toMatchObject({ code: "state-full", severity: "critical" });
    s.result(s.client().call("kv.delete", { key: "a" }));
    expect(findings(s)).toEqual([]);
  });

  it("jobs that have used up their share of a state that is far from full", () => {
    const s = new Cluster(1, {}, { maxStateBytes: 200_000 });
    s.loop.advance(3_000);
    const define = (job: string) => s.code(s.client().call("job.define", { job, cron: "@yearly" }));
    let code = "ok";
    for (let n = 0; code === "ok"; n++) code = define(`job${n}`);
    expect(code).toBe("STATE_FULL");
    const ofCluster = findings(s).filter(({ kind }) => kind === "cluster");
    expect(ofCluster.map(one => one.code)).toEqual(["jobs-full"]);
  });

  it("a member with too many clients for a failover, until they follow the advice", () => {
    // Two other members can take over 2 × 0.3 × 10 s ÷ 600 ms = 10 clients with a TTL of 10 s.
    const s = new Cluster(3, { reconnectMs: 600 });
    s.loop.advance(3_000);
    const join = (ttlMs: number) => {
      const client = s.client(2);
      const { lease } = s.result(client.call("lease.grant", { ttlMs }));
      s.result(client.call("lease.keepalive", { lease }));
      return { client, lease };
    };
    const used = () => s.replicas[1]?.coordinator.status().counters.failover_capacity_used_ratio;
    const first = Array.from({ length: 4 }, () => join(10_000));
    expect([findings(s), used()]).toEqual([[], expect.closeTo(0.4)]);
    first.push(join(10_000), join(10_000));
    expect(found(s)).toMatchObject({
      code: "member-crowded",
      cause: expect.stringContaining("6 clients with leases would need about 60 %"),
      advice: expect.stringContaining("Raise TTLs that are below 40 s"),
    });
    for (const [at, { client, lease }] of first.entries())
      if (at % 2 === 0) client.connection.close(false);
      else s.result(client.call("lease.revoke", { lease }));
    expect(used()).toBe(0);
    for (let n = 0; n < 6; n++) join(20_000);
    expect([findings(s), used()]).toEqual([[], expect.closeTo(0.3)]);
    // A TTL counts only up to 40 s.
    for (let n = 0; n < 4; n++) join(600_000);
    expect(used()).toBeCloseTo(0.4);
  });

  it("a lost majority, with what to start and the last known state below it", () => {
    const s = upgraded();
    held(s, "a", alive(s, "web1"));
    s.logs.isolate(s.log(2));
    s.logs.isolate(s.log(3));
    s.logs.depose();
    s.loop.advance(MINUTE);
    const { findings: all, lastKnown } = s.result(s.client().call("diagnosis.list", {}));
    expect(lastKnown?.sinceMs).toBeGreaterThan(MINUTE / 2);
    expect(all[0]).toMatchObject({
      code: "no-majority",
      severity: "critical",
      cause: expect.stringMatching(/^No majority: 1 of 3 .* from n1\. .* continue without it/),
      advice: expect.stringContaining("Otherwise, start 1 of n2, n3."),
    });
    const inspect = { name: "a", consistency: "serializable" } as const;
    const lock = s.result(s.client().call("lock.inspect", inspect));
    expect(lock).toMatchObject({ holders: [{ owner: "web1" }], lastKnown: expect.any(Object) });
  });
});

it.each([
  [1_772_363_100_999, "UTC", "2026-03-01T11:05:00Z"],
  [1_772_363_100_000, "Europe/Berlin", "2026-03-01T12:05:00+01:00"],
  [1_772_363_100_000, "America/St_Johns", "2026-03-01T07:35:00-03:30"],
  [1_772_363_100_000, "Mars/Olympus", "2026-03-01T11:05:00Z"],
  [9e15, "Europe/Berlin", "9000000000000000"],
])("writes the time %i in %s as %s", (ms, zone, text) => {
  expect(timeText(ms, zone)).toBe(text);
});
