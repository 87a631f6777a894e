/** What workers and operators see of a queue's tenants. */
import { describe, expect, it } from "vitest";
import { HOUR, MINUTE } from "../../diagnosis/situation.js";
import { name, Service } from "./tenant-service.js";

describe("a worker that waits on another node", () => {
  it.each<[string, object, (w: Service, token: number) => void]>([
    ["a claim ends", { maxClaimed: 1 }, (w, token) => w.do("queue.ack", { name, token })],
    ["the default is raised", { maxClaimed: 1 }, w => w.configure({ maxClaimed: 2 })],
    ["an exception is made", { maxClaimed: 1 }, w => w.limit("a", { maxClaimed: 2 })],
    ["tenants are turned off", { rateLimit: 1 }, w => w.configure({ label: undefined, off: true })],
    ["the rate allows a claim", { rateLimit: 1 }, w => w.pass(MINUTE + 5_000)],
  ])("writes nothing to the log until %s", (_, limits, release) => {
    const w = new Service();
    w.configure(limits);
    w.push("a", 2);
    const { token } = w.claim()[0]!;
    const waiting = w.s.client(2).call("queue.claim", { name, lease: w.lease, waitMs: HOUR });
    w.pass(100);
    const entries = w.s.logs.committed.length;
    w.pass(4_000);
    expect([waiting.outcome, w.s.logs.committed.length - entries]).toEqual([null, 0]);
    release(w, token);
    w.pass(100);
    expect(waiting.outcome).toMatchObject({ result: { items: [{}] } });
  });
});

it("tells a draining worker how long a tenant's rate holds items back", () => {
  const w = new Service();
  w.configure({ rateLimit: 1 });
  w.push("a", 2);
  w.claim();
  const limitedForMs = () => w.do("queue.claim", { name, lease: w.lease }).limitedForMs;
  expect(limitedForMs()).toBeCloseTo(MINUTE, -3);
  w.do("queue.configure", { name, paused: true });
  expect(limitedForMs()).toBeUndefined();
  w.do("queue.configure", { name, paused: false });
  w.limit("a", { paused: true });
  expect(limitedForMs()).toBeUndefined();
});

it("lists the longest wait first, with the limit that holds each tenant back", () => {
  const w = new Service();
  w.push("early");
  w.configure({ maxClaimed: 1, returnDelaysTenant: true });
  w.limit("rate", { rateLimit: 1, rateWindowMs: HOUR });
  w.limit("idle", { maxItems: 7 });
  for (const tenant of ["slots", "rate", "delay", "pause"]) {
    w.push(tenant, 2);
    w.pass(MINUTE);
  }
  w.limit("pause", { paused: true, by: "ana", why: "unpaid", maxItems: 2 });
  const { token } = w.claim().find(({ labels }) => labels?.tenant === "delay")!;
  w.do("queue.nack", { name, token, outcome: "return", delayMs: MINUTE });
  w.push("free", 3);
  const near = (ms: number) => expect.closeTo(ms, -4);
  expect(w.do("queue.tenants", { name })).toMatchObject({
    tenantSettings: { label: "tenant", maxClaimed: 1, returnDelaysTenant: true },
    tenants: [
      { tenant: "slots", ready: 1, claimed: 1, heldBy: "maxClaimed", waitingMs: near(4 * MINUTE) },
      { tenant: "rate", heldBy: "rateLimit", heldForMs: near(HOUR) },
      { tenant: "delay", heldBy: "returned", heldForMs: near(MINUTE), delayed: 1 },
      { tenant: "pause", heldBy: "paused", isFull: true, pause: { by: "ana", why: "unpaid" } },
      { tenant: "free", ready: 3, claimable: 1, limits: { maxClaimed: 1 } },
      { tenant: "idle", limits: { maxClaimed: 1, maxItems: 7 }, exception: { maxItems: 7 } },
    ],
    shared: { claimed: 1 },
    total: 6,
    more: false,
  });
  const counts = { ready: 8, claimable: 1, tenantCount: 6, waitingMs: near(0) };
  expect(w.do("queue.inspect", { name })).toMatchObject(counts);
  const page = (params: object) => {
    const { tenants, more } = w.do("queue.tenants", { name, limit: 2, ...params });
    return [...tenants.map(({ tenant }) => tenant), more];
  };
  expect([{}, { after: "" }, { after: "pause" }, { tenant: "new" }].map(page)).toEqual([
    ["slots", "rate", true],
    ["delay", "free", true],
    ["rate", "slots", false],
    ["new", false],
  ]);
});

it("finds the worst of many tenants on an idle node", () => {
  const w = new Service();
  w.configure();
  for (const from of [0, 1_000, 2_000, 3_000, 4_000, 5_000]) {
    const labelled = (n: number) => ({ value: "", labels: { tenant: `t${from + n}` } });
    w.do("queue.push", { name, items: Array.from({ length: 1_000 }, (_, n) => labelled(n)) });
    w.pass(10);
  }
  w.push("t999");
  const found = w.do("queue.tenants", { name, limit: 1 });
  expect(found).toMatchObject({ tenants: [{ tenant: "t999" }], total: 6_000, more: true });
  w.pass(MINUTE);
  expect(w.finding("no-worker")?.tenantCount).toBe(6_000);
  const { findings } = w.do("diagnosis.explain", { name });
  expect(findings).toMatchObject([{ code: "no-worker", tenantCount: 6_000 }]);
});

it("lists a tenant's items from before tenants were turned on, or says that it cannot", () => {
  const w = new Service();
  w.push("a");
  const early = w.s.client(1).call("queue.items", { name, tenant: "a" });
  expect(w.s.code(early)).toBe("INVALID_PARAMETER");
  w.configure();
  w.push("a");
  w.push("ab");
  w.configure({ label: undefined, off: true });
  w.push("a");
  expect(w.do("queue.items", { name, tenant: "a" }).items).toHaveLength(3);
});

it("lists only a tenant's dead items if asked", () => {
  const w = new Service();
  w.configure();
  w.push("a", 3);
  const { id, token } = w.claim()[1]!;
  w.do("queue.nack", { name, token, outcome: "dead" });
  expect(w.do("queue.items", { name, tenant: "a", state: "dead" }).items).toMatchObject([{ id }]);
});

it("names the tenant and its limit when it rejects a push", () => {
  const w = new Service();
  w.configure({ maxItems: 1 });
  expect(() => w.push("acme", 2)).toThrow(/tenant acme of hooks would exceed its limit of 1/);
  w.push("acme");
  expect(w.finding("tenant-full")).toMatchObject({ severity: "notice", tenantCount: 1 });
  w.pass(5 * MINUTE);
  expect(w.finding("tenant-full")?.severity).toBe("warning");
});

describe("the diagnosis", () => {
  const throttled = () => {
    const w = new Service();
    w.configure({ returnDelaysTenant: true });
    w.limit("big", { rateLimit: 2 });
    w.push("big", 500);
    return w;
  };

  it("does not ask for workers while a tenant waits for its rate", () => {
    const w = throttled();
    w.work(10 * MINUTE);
    expect(w.codes()).toEqual(["tenant-limited notice"]);
    w.expectWait(MINUTE);
    for (let check = 0; check < 8; check++) {
      w.work(10_000);
      expect(w.codes()).toEqual(["tenant-limited warning"]);
    }
    expect(w.finding("tenant-limited")?.cause).toMatch(
      /^Tenant "big" is held back .* waiting 11 min .*rate limit of 2 per 60 s/,
    );
  });

  it("does not ask for workers while a tenant's items occupy its maxClaimed", () => {
    const w = new Service();
    w.configure({ maxClaimed: 1 });
    w.expectWait(MINUTE);
    w.push("big", 50);
    for (let round = 0; round < 10; round++) {
      const { token } = w.claim()[0]!;
      w.pass(20_000);
      w.do("queue.ack", { name, token });
    }
    expect(w.codes()).toEqual(["tenant-limited warning"]);
  });

  it.each([{ maxClaimed: 1 }, { rateLimit: 1, rateWindowMs: 1_000 }])(
    "asks for workers if tenants reach %o only briefly, and then wait for their turn",
    limits => {
      const w = new Service();
      w.configure(limits);
      w.expectWait(MINUTE);
      for (const tenant of "abcd") w.push(tenant, 50);
      for (let round = 0; round < 20; round++) {
        const { token } = w.claim(1)[0]!;
        w.pass(10_000);
        w.do("queue.ack", { name, token });
      }
      expect(w.findings()).toMatchObject([{ code: "backlog-old", tenantCount: 4 }]);
      expect(w.finding("backlog-old")?.advice).toMatch(/^Add workers/);
    },
  );

  it("blames a rate that the workers need most of its window to use up", () => {
    const w = new Service();
    w.configure({ rateLimit: 5 });
    w.expectWait(MINUTE / 2);
    w.push("big", 500);
    w.work(50_000, () => null, 1);
    expect(w.codes()).toEqual(["tenant-limited warning"]);
    w.expectWait(MINUTE);
    w.work(10 * MINUTE, () => null, 1);
    w.claim(1);
    expect(w.codes()).toEqual(["tenant-limited warning"]);
  });

  it("asks for workers if long items wait even longer for their turn", () => {
    const w = new Service();
    w.configure({ maxClaimed: 1 });
    w.expectWait(15 * MINUTE);
    for (const tenant of "abcd") w.push(tenant, 50);
    for (let round = 0; round < 12; round++) {
      const { token } = w.claim(1)[0]!;
      w.pass(3 * MINUTE);
      w.do("queue.ack", { name, token });
    }
    expect(w.codes()).toEqual(["backlog-old warning"]);
  });

  it("does not blame a limit that was lifted, or the limits of a paused queue", () => {
    const w = throttled();
    w.work(MINUTE / 2);
    w.do("queue.configure", { name, paused: true });
    expect(w.codes()).toEqual(["queue-paused notice"]);
    w.do("queue.configure", { name, paused: false });
    expect(w.codes()).toEqual(["tenant-limited notice"]);
    w.limit("big", { clear: true });
    expect(w.codes()).toEqual([]);
  });

  it("reports late items without a tenant, and the failures of a limited tenant", () => {
    const w = throttled();
    w.expectWait(MINUTE);
    w.work(10_000, () => ({ error: "bug", delayMs: HOUR }));
    w.work(2 * MINUTE);
    expect(w.findings()).toMatchObject([{ code: "backlog-old", tenantCount: 1 }]);
    w.do("queue.purge", { name });
    w.do("queue.push", { name, items: Array(30).fill({ value: "" }) });
    w.work(2 * MINUTE, () => null, 1);
    w.claim(1);
    expect(w.finding("backlog-old")).toMatchObject({ affectedCount: 17 });
  });

  it.each([
    [{ rateLimit: 1, rateWindowMs: 10 * MINUTE }, "warning"],
    [{}, "notice"],
  ])(
    "learns only from tenants without limits that long waits are usual: %o",
    (limits, severity) => {
      const w = new Service();
      w.configure(limits);
      for (let round = 0; round < 8; round++) {
        w.push("big");
        w.pass(11 * MINUTE);
        w.work(10_000);
      }
      w.push("a");
      w.pass(3 * MINUTE);
      expect(w.codes()).toEqual([`no-worker ${severity}`]);
    },
  );

  it("does not advise a higher limit first if hung handlers occupy maxClaimed", () => {
    const w = new Service();
    w.configure({ maxClaimed: 3 });
    for (let round = 0; round < 15; round++) {
      w.push("quick", 3);
      w.work(10_000);
    }
    w.push("hung", 20);
    w.claim();
    for (let round = 0; round < 18; round++) {
      w.push("quick");
      w.work(10_000);
    }
    expect(w.codes()).toEqual(["worker-stuck notice", "tenant-limited notice"]);
    expect(w.finding("tenant-limited")?.advice).toMatch(/^Check whether the tenant's items hang/);
  });

  it("says that a pause does not apply to an earlier backlog", () => {
    const w = new Service();
    w.push("a", 5);
    w.configure();
    w.limit("a", { paused: true });
    expect(w.finding("tenant-paused")?.cause).toMatch(/does not apply to 5 waiting items/);
  });

  it("reports missing workers for the tenants that could be served", () => {
    const w = throttled();
    w.limit("big", { rateLimit: 2, rateWindowMs: HOUR });
    w.work(10_000);
    w.push("a", 2);
    w.push("b");
    w.pass(5 * MINUTE);
    expect(w.finding("no-worker")).toMatchObject({ waitingCount: 3, tenantCount: 2 });
  });

  it("gives the workers time after a pause of a tenant has ended", () => {
    const w = throttled();
    w.limit("big", { paused: true, by: "ana", why: "unpaid" });
    expect(w.codes()).toEqual(["tenant-paused notice"]);
    w.pass(HOUR);
    expect(w.codes()).toEqual(["tenant-paused warning"]);
    expect(w.finding("tenant-paused")?.cause).toMatch(/"big" was paused by ana 60 min ago.*unpaid/);
    w.limit("big", { paused: false });
    expect(w.codes()).toEqual([]);
  });

  it("tells one tenant's outage from the failures of others", () => {
    const w = throttled();
    w.do("queue.configure", { name, maxAttempts: 1_000 });
    w.expectWait(MINUTE);
    w.push("down");
    const outcomes: Record<string, object> = { down: { outcome: "return", delayMs: 55_000 } };
    w.work(4.5 * MINUTE, tenant => outcomes[tenant] ?? null);
    expect(w.findings()).toMatchObject([{ code: "tenant-delayed" }, { code: "tenant-limited" }]);
    expect(w.finding("tenant-delayed")?.cause).toMatch(
      /^Workers return the items of tenant "down"/,
    );
    w.work(30_000, tenant => outcomes[tenant] ?? null);
    for (const tenant of "abc") {
      outcomes[tenant] = { error: "bug", delayMs: 55_000 };
      w.push(tenant);
    }
    w.work(4.5 * MINUTE, tenant => outcomes[tenant] ?? null);
    expect(w.findings()).toMatchObject([
      { code: "backlog-old", tenantCount: 3, affectedCount: 3 },
      { code: "tenant-delayed", tenantCount: 1 },
      { code: "tenant-limited", tenantCount: 1 },
    ]);
  });

  it("counts the tenants of dead items, blocked groups, overdue claims and a paused queue", () => {
    const w = new Service();
    w.configure();
    w.do("queue.configure", { name, blockOnDead: true });
    w.do("diagnosis.expect", { kind: "queue", name, holdMs: MINUTE });
    for (const tenant of "aab") w.push(tenant);
    w.do("queue.push", { name, value: "", group: "g", labels: { tenant: "c" } });
    w.work(10_000, () => ({ outcome: "dead" }));
    for (const tenant of "defg") w.push(tenant, 2);
    w.claim(3);
    w.do("queue.configure", { name, paused: true });
    w.pass(10 * MINUTE);
    expect(Object.fromEntries(w.findings().map(one => [one.code, one.tenantCount]))).toEqual({
      "dead-items": 2,
      "dead-item-blocks": 1,
      "worker-stuck": 3,
      "queue-paused": 4,
    });
    expect(w.finding("dead-items")?.cause).toMatch(/This affects 2 tenants\.$/);
  });
});
