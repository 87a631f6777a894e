/** The waits and findings of queues with priorities. */
import { describe, expect, test } from "vitest";
import { MINUTE, Situation } from "../../diagnosis/situation.js";

const name = "exports";

/** A queue with 50 low items of the customer `acme`. */
function begin(tenants: { maxClaimed?: number; rateLimit?: number } | null, waitMs = MINUTE) {
  const t = new Situation();
  const lease = t.alive("worker");
  t.do("queue.configure", { name, priorityLabel: "level" });
  if (tenants !== null) t.do("queue.configuretenants", { name, label: "customer", ...tenants });
  if (waitMs > 0) t.do("diagnosis.expect", { kind: "queue", name, waitMs });

  function push(level: string, { count = 1, customer = "acme", group = "" } = {}): void {
    for (let i = 0; i < count; i++)
      t.do("queue.push", {
        name,
        value: "x",
        labels: { level, customer },
        ...(group && { group }),
      });
  }
  function claim() {
    const [item] = t.do("queue.claim", { name, lease }).items;
    return { token: item?.token ?? 0 };
  }
  /** Completes one item every 20 seconds. */
  function work(count: number): void {
    for (let i = 0; i < count; i++) {
      const { token } = claim();
      t.pass(20_000);
      t.do("queue.ack", { name, token });
    }
  }
  const findings = () => t.findings().filter(({ kind }) => kind === "queue");
  const warnings = () => findings().filter(({ severity }) => severity !== "notice");
  const lagMs = () => t.s.replicas[2]?.coordinator.queueMetrics()[0]?.waitingMs;

  push("low", { count: 50 });
  return { t, push, claim, work, findings, warnings, lagMs };
}

describe.each([
  ["without tenants", null],
  ["with tenants", {}],
])("%s", (_, tenants) => {
  test.each([0, MINUTE])("an advancing low backlog is not late (declared: %i ms)", waitMs => {
    const { t, push, work, findings, warnings, lagMs } = begin(tenants, waitMs);
    for (let i = 0; i < 10; i++) push("low", { count: 3, customer: `customer-${i}` });
    work(18);
    push("high");
    expect(findings()).toEqual([]);
    expect(lagMs()).toBeLessThan(MINUTE);
    const { priorities, waitingMs } = t.do("queue.inspect", { name });
    expect(waitingMs).toBeGreaterThan(6 * MINUTE);
    expect(priorities?.low.waitingMs).toBe(waitingMs);
    expect(priorities?.normal.waitingMs).toBeUndefined();
    expect(priorities?.high.waitingMs).toBeLessThan(MINUTE);

    // The workers are deployed.
    t.pass(20_000);
    expect(warnings()).toEqual([]);
    t.do("queue.configure", { name, paused: true });
    expect(warnings()).toEqual([]);
    t.pass(6 * MINUTE);
    expect(warnings()).toMatchObject([{ code: "queue-paused" }]);
  });

  test("a low backlog is late if its items are claimed or purged, but not completed", () => {
    const { t, claim, work, warnings, lagMs } = begin(tenants);
    work(1);
    t.pass(2 * MINUTE);
    claim();
    const ids = t.do("queue.items", { name }).items.map(({ id }) => id);
    t.do("queue.purge", { name, ids: ids.slice(-1) });
    expect(warnings()).toMatchObject([{ code: "backlog-old", affectedCount: 47 }]);
    expect(warnings()[0]?.cause).toContain("The low backlog last advanced 2 min");
    expect(lagMs()).toBeGreaterThan(2 * MINUTE);
  });

  test.each(["high", "normal"])("a %s item behind a low item of its group is explained", level => {
    const { t, push, work, warnings, lagMs } = begin(tenants);
    push("low", { group: "report" });
    push(level, { group: "report" });
    work(6);
    const text = expect.stringMatching(`1 ${level} item is waiting .*1 behind.*of its first item`);
    const advice = expect.stringContaining("never overtakes");
    expect(warnings()).toMatchObject([
      { code: "backlog-old", affectedCount: 1, cause: text, advice },
    ]);
    expect(t.do("diagnosis.explain", { name }).uses).toMatchObject([{ state: text }]);
    expect(lagMs()).toBeGreaterThan(2 * MINUTE);
  });

  test("a node that loads a snapshot raises no alarm about an advancing low backlog", () => {
    const { t, claim, work, warnings, lagMs } = begin(tenants);
    const { s } = t;
    work(6);
    claim();
    s.log(3).lagging = true;
    s.result(s.client(1).call("kv.put", { key: "k", value: "" }));
    s.log(1).host.snapshotWanted();
    while (s.log(1).snapshots.at(-1)?.done !== true) t.pass(5_000);
    s.log(3).jump(s.log(1));
    expect(warnings()).toEqual([]);
    expect(lagMs()).toBeLessThan(MINUTE);
  });

  test("a new urgent item does not clear the warning that no worker runs", () => {
    const { t, push, warnings } = begin(tenants, 0);
    t.pass(3 * MINUTE);
    push("high");
    expect(warnings()).toMatchObject([{ code: "no-worker" }]);
  });
});

test("a tenant's limit is reported for late urgent items, but not for advancing low items", () => {
  const { push, work, warnings } = begin({ maxClaimed: 1 });
  work(6);
  expect(warnings()).toEqual([]);
  push("high", { count: 20 });
  work(10);
  expect(warnings()).toMatchObject([{ code: "tenant-limited" }]);
});

test("a low backlog is not late between the bursts of its tenant's rate", () => {
  const { t, push, claim, warnings } = begin({ rateLimit: 1 }, 15_000);
  t.do("queue.ack", { name, ...claim() });
  t.pass(20_000);
  expect(warnings()).toEqual([]);
  push("high");
  t.pass(20_000);
  expect(warnings()).toMatchObject([{ code: "tenant-limited" }]);
});

test("a tenant's low items may each take the declared hold", () => {
  const { t, claim, warnings } = begin({ maxClaimed: 1 });
  t.do("diagnosis.expect", { kind: "queue", name, waitMs: 15_000, holdMs: MINUTE });
  claim();
  t.pass(40_000);
  expect(warnings()).toEqual([]);
  t.pass(40_000);
  expect(warnings().map(({ code }) => code)).toContain("tenant-limited");
});

test("the low items of other tenants do not hide a tenant whose claim hangs", () => {
  const { push, claim, work, warnings } = begin({ maxClaimed: 1 });
  claim();
  push("low", { count: 20, customer: "globex" });
  work(6);
  expect(warnings()).toMatchObject([
    { code: "tenant-limited", tenantCount: 1, newestTenant: "acme" },
  ]);
});

test("a backlog keeps its levels when tenants are turned on", () => {
  const { t, work, warnings } = begin(null);
  work(6);
  t.do("queue.configuretenants", { name, label: "customer" });
  expect(warnings()).toEqual([]);
  expect(t.do("queue.inspect", { name }).priorities?.low.waitingMs).toBeGreaterThan(2 * MINUTE);
});
