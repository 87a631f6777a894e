/** What operators are told about the claims of tenants, and about items without a tenant. */
import { describe, expect, it } from "vitest";
import {
  MAX_HINTED_TENANTS,
  TenantHints,
} from "../../../../src/replica/features/queues/tenant-hints.js";
import { HOUR, MINUTE } from "../../diagnosis/situation.js";
import { name, Service } from "./tenant-service.js";

/** Returns a queue in which the tenant "a" has a backlog. */
function limited(limits: object): Service {
  const w = new Service();
  w.configure(limits);
  w.expectWait(MINUTE);
  w.push("a", 50);
  return w;
}

const hourly = (rateLimit = 1) => ({ rateLimit, rateWindowMs: HOUR });
const ack = (w: Service) => w.do("queue.ack", { name, token: w.claim(1)[0]!.token });
const nack = (w: Service, how = {}) =>
  w.do("queue.nack", { name, token: w.claim(1)[0]!.token, delayMs: 0, ...how });
const outcomes = (w: Service) => w.do("queue.tenants", { name, tenant: "a" }).tenants[0]?.outcomes;

function crash(w: Service): void {
  const lease = w.alive("doomed");
  w.do("queue.claim", { name, lease });
  w.do("lease.revoke", { lease });
  w.pass(10_000);
}

function expire(w: Service): void {
  w.do("queue.configure", { name, maxRunMs: 5_000 });
  w.claim(1);
}

describe("a limited tenant", () => {
  it.each<[string | undefined, string, RegExp, (w: Service) => unknown]>([
    ["succeeded", "last claim succeeded.", /raise/, ack],
    ["failed", 'Last error: "503".', /items fail/, w => nack(w, { error: "503\n  at f" })],
    ["failed", "last claim failed.", /items fail/, w => nack(w, { outcome: "dead" })],
    ["returned", "was returned", /workers return/, w => nack(w, { outcome: "return" })],
    ["expired", "expired at maxRunMs", /exceed maxRunMs/, expire],
    ["crashed", "a worker crashed", /logs for crashes/, crash],
    [undefined, "still running, and none has finished for 2 min", /hang/, w => w.claim()],
  ])("with the outcome %s is described by '%s'", (last, text, advice, end) => {
    const w = limited(hourly());
    end(w);
    w.pass(2 * MINUTE);
    const finding = w.finding("tenant-limited")!;
    expect(finding.cause).toContain(text);
    expect(finding.advice).toMatch(advice);
    expect(/raise/i.test(finding.advice)).toBe(last === "succeeded");
    expect(finding.stalledTenantCount).toBe(last === "succeeded" ? 0 : 1);
    expect(outcomes(w)?.last).toBe(last);
  });

  it.each([
    ["+-+", true],
    ["--+", false],
    ["++-", false],
  ])("with the claims %s is advised a higher limit: %s", (claims, isAdvised) => {
    const w = limited(hourly(3));
    for (const one of claims) (one === "+" ? ack : nack)(w);
    w.pass(2 * MINUTE);
    expect(w.finding("tenant-limited")?.advice.includes("raise")).toBe(isAdvised);
  });

  it("is not stalled within the declared hold time", () => {
    const w = limited({ maxClaimed: 1 });
    w.do("diagnosis.expect", { kind: "queue", name, waitMs: MINUTE, holdMs: HOUR });
    w.claim();
    w.pass(2 * MINUTE);
    expect(w.finding("tenant-limited")?.stalledTenantCount).toBe(0);
  });

  it("is not stalled by one long claim while other claims succeed", () => {
    const w = limited({ rateLimit: 2 });
    w.claim(1);
    w.work(2.5 * MINUTE);
    expect(w.finding("tenant-limited")?.stalledTenantCount).toBe(0);
  });

  it("is not advised a higher limit by a node that has missed its claims", () => {
    const w = limited(hourly());
    const { s } = w;
    ack(w);
    s.log(3).lagging = true;
    s.result(s.client(1).call("kv.put", { key: "k", value: "" }));
    s.log(1).host.snapshotWanted();
    while (s.log(1).snapshots.at(-1)?.done !== true) w.pass(5_000);
    s.log(3).jump(s.log(1));
    w.pass(2 * MINUTE);
    expect(outcomes(w)).toBeUndefined();
    expect(w.finding("tenant-limited")?.advice).toMatch(/knows no outcome/);
  });

  it("stays delayed between two returns, unless its claims stop finishing", () => {
    const w = limited({ maxClaimed: 1, returnDelaysTenant: true });
    nack(w, { outcome: "return", delayMs: 2 * MINUTE });
    w.pass(2 * MINUTE + 5_000);
    w.claim();
    w.pass(20_000);
    expect(w.codes()).toEqual(["tenant-delayed warning"]);
    w.pass(MINUTE);
    expect(w.codes()).toEqual(["tenant-limited warning"]);
  });

  it.each(["pause", "delay"])("has not waited for its limit during a %s", hold => {
    const w = limited({ ...hourly(7), returnDelaysTenant: true });
    for (let round = 0; round < 5; round++) {
      if (hold === "pause") w.limit("a", { paused: true });
      else nack(w, { outcome: "return", delayMs: MINUTE });
      w.pass(MINUTE + 1_000);
    }
    w.limit("a", { paused: false });
    w.work(10_000);
    expect(w.codes()).toEqual([]);
    w.pass(2 * MINUTE);
    expect(w.finding("tenant-limited")?.cause).toContain("waiting 2 min for its rate");
  });

  it("waits for its limit from the end of a pause that is older than its items", () => {
    const w = new Service();
    w.configure(hourly());
    w.limit("a", { paused: true });
    w.pass(5 * MINUTE);
    w.push("a", 2);
    w.limit("a", { paused: false });
    w.work(20_000);
    expect(w.codes()).toEqual(["tenant-limited notice"]);
  });

  it("stays limited after a short delay", () => {
    const w = limited({ rateLimit: 2, returnDelaysTenant: true });
    w.work(50_000);
    w.pass(20_000);
    nack(w, { outcome: "return", delayMs: 1_000 });
    w.pass(2_000);
    ack(w);
    expect(w.codes()).toEqual(["tenant-limited warning"]);
  });

  it("stays stalled while its retries are late, and both findings state its whole wait", () => {
    const w = limited({ rateLimit: 1 });
    w.work(3 * MINUTE, () => ({ outcome: "dead" }));
    w.work(2.5 * MINUTE, () => ({ delayMs: HOUR }));
    expect(w.finding("tenant-limited")?.cause).toMatch(/not succeeded.* waiting 5 min/);
    expect(w.finding("backlog-old")?.cause).toContain("for up to 5 min");
  });

  it("waits for its rate if the delay of its return was shorter", () => {
    const w = limited({ ...hourly(), returnDelaysTenant: true });
    nack(w, { outcome: "return", delayMs: 1_000 });
    w.pass(2 * MINUTE);
    expect(w.codes()).toEqual(["tenant-limited warning"]);
  });
});

it("names the worst, the stalled and the newest tenant", () => {
  const w = limited(hourly());
  ack(w);
  for (const tenant of ["hung", "other", "new"]) {
    w.pass(5_000);
    w.push(tenant, 2);
    if (tenant === "hung") w.claim();
    else ack(w);
  }
  w.pass(2 * MINUTE);
  const { details, advice } = w.finding("tenant-limited")!;
  expect(details?.match(/"\w+"/g)).toEqual(['"a"', '"hung"', '"new"']);
  expect(advice).toMatch(/^Start with tenant "hung"\. Check whether/);
});

it("names the tenant that stalled last, even if its wait began earlier", () => {
  const w = limited({ maxClaimed: 1 });
  const { token } = w.claim()[0]!;
  w.pass(5_000);
  w.push("b", 2);
  w.claim();
  w.pass(30_000);
  w.do("queue.ack", { name, token });
  w.claim();
  w.pass(2 * MINUTE);
  expect(w.finding("tenant-limited")?.summary).toContain('"a" with claims');
});

it("names a second full tenant while the first keeps refilling", () => {
  const w = limited({ maxItems: 50 });
  w.pass(5_000);
  w.push("b", 50);
  w.pass(5_000);
  ack(w);
  w.push("a");
  expect(w.finding("tenant-full")?.cause).toMatch(/"a".*"b"/);
});

it("names the first and the last tenant with an overdue item", () => {
  const w = new Service();
  w.configure();
  w.do("diagnosis.expect", { kind: "queue", name, holdMs: MINUTE });
  for (const tenant of "abc") {
    w.push(tenant);
    w.claim();
    w.pass(2 * MINUTE);
  }
  expect(w.finding("worker-stuck")?.cause.match(/"\w"/g)).toEqual(['"a"', '"c"']);
});

it("remembers the claims of a tenant that uses up its rate one item at a time", () => {
  const w = new Service();
  w.configure(hourly(3));
  for (const end of [ack, ack, nack]) {
    w.push("a");
    end(w);
  }
  w.pass(MINUTE);
  expect(outcomes(w)).toMatchObject({ succeeded: 2, failed: 1 });
  expect(w.finding("tenant-limited")?.stalledTenantCount).toBe(0);
});

it("masks a long error before it is cut, and does not repeat it", () => {
  const w = limited({});
  const error = `${"x".repeat(136)} postgres://app:hunter2@db/production`;
  nack(w, { outcome: "dead", error });
  expect(outcomes(w)?.error).toContain("app:***@");
  expect(w.finding("dead-items")?.cause).not.toContain("Last error");
});

it("names the queue's rate instead of a setback from long ago", () => {
  const w = limited({});
  w.do("queue.configure", { name, ...hourly() });
  nack(w, { outcome: "return" });
  w.pass(2 * MINUTE);
  expect(w.finding("backlog-old")?.advice).toContain("queue's rate limit");
});

it("reports an item's crashes beside its older error", () => {
  const w = new Service();
  w.do("queue.configure", { name, maxAttempts: 3 });
  w.push("a");
  nack(w, { error: "HTTP 503" });
  crash(w);
  crash(w);
  const { cause, advice } = w.finding("dead-items")!;
  expect(cause).toMatch(/crashed .* last 2 attempts\. An earlier attempt reported: HTTP 503/);
  expect(advice).toContain("crashes");
  expect(w.do("queue.items", { name }).items).toMatchObject([{ crashes: 2 }]);
});

it("mentions expired claims if no worker claims any more", () => {
  const w = limited({});
  expire(w);
  w.pass(2 * MINUTE);
  expect(w.finding("no-worker")?.cause).toMatch(/"a" has waited longest. Its last claim expired/);
  expect(w.finding("no-worker")?.advice).toMatch(/pause the tenant, restart the workers.* signal/);
  crash(w);
  w.pass(MINUTE);
  expect(w.finding("no-worker")?.advice).toMatch(/^Start a worker/);
});

it("says which of two paused tenants the advice concerns", () => {
  const w = limited({});
  for (const tenant of "ab") {
    w.limit(tenant, { paused: true });
    w.push(tenant);
    w.pass(2 * MINUTE);
  }
  expect(w.finding("tenant-paused")?.advice).toMatch(/^Start with tenant "b"\. Resume/);
});

it.each([
  ["", "b", /^First check .* label "tenant"\. Add workers/, '"b" was affected most recently'],
  ["b", "", /^Add workers/, "applies, were affected most recently"],
])("explains a backlog of the tenant '%s' and then '%s'", (first, second, advice, text) => {
  const w = new Service();
  w.configure();
  w.expectWait(MINUTE);
  for (const tenant of [first, second]) {
    w.push(tenant, 5);
    w.pass(2 * MINUTE);
  }
  w.claim(1);
  expect(w.finding("backlog-old")?.advice).toMatch(advice);
  expect(w.finding("backlog-old")?.cause).toContain(text);
});

it("counts all waiting items in the total, and names the queue's own limit", () => {
  const w = limited({});
  w.do("queue.configure", { name, maxClaimed: 1 });
  w.claim();
  w.pass(2 * MINUTE);
  w.push("b", 7);
  w.limit("c", { paused: true });
  w.push("c", 4);
  expect(w.finding("backlog-old")).toMatchObject({
    cause: expect.stringContaining("In total, 60 items are waiting, 4 of them for a tenant's"),
    advice: expect.stringContaining("limit of 1 claimed item"),
    waitingCount: 56,
  });
});

it("names the tenant that fills a queue, and gives no more room to items that fail", () => {
  const w = limited({ maxItems: 50 });
  nack(w);
  w.push("b");
  w.do("queue.configure", { name, maxItems: 51 });
  expect(w.finding("queue-full")?.cause).toContain('50 items, belongs to tenant "a"');
  expect(w.finding("tenant-full")?.advice).toMatch(/^Find out why the tenant's items fail/);
});

describe("items without the label", () => {
  const push = (w: Service) =>
    w.do("queue.push", { name, value: "", labels: { tenant_id: "secret" } });

  it("cause a notice even after they have finished, until the label is corrected", () => {
    const w = new Service();
    w.configure({ maxClaimed: 1 });
    push(w);
    push(w);
    w.work(10_000);
    expect(w.codes()).toEqual(["tenant-missing notice"]);
    const { answer, needsPerson } = w.do("diagnosis.explain", { name });
    expect(answer).toMatch(/label "tenant".* 2 such items.* tenant_id\./);
    expect([answer.includes("secret"), needsPerson]).toEqual([false, false]);
    expect(answer).toContain("no items");
    w.configure({ label: "tenant_id" });
    expect(w.codes()).toEqual([]);
  });

  it.each([{ paused: true }, { maxItems: 9 }])("matter only once a tenant has %o", limits => {
    const w = new Service();
    w.configure();
    push(w);
    expect(w.codes()).toEqual([]);
    w.limit("a", limits);
    expect(w.codes()).toContain("tenant-missing notice");
  });

  it("are not reported if they are older than the tenants", () => {
    const w = new Service();
    push(w);
    w.configure({ maxClaimed: 1 });
    w.push("a");
    expect(w.codes()).toEqual([]);
  });

  it("are forgotten after a day", () => {
    const hints = new TenantHints();
    hints.pushedUnlabelled({ queue: 1, label: "l", labels: null }, 0);
    const counts = [23, 24].map(hours => hints.unlabelledOf(1, "l", hours * HOUR)?.count);
    expect(counts).toEqual([1, undefined]);
  });
});

it("keeps ten outcomes and a short error, until the tenant has no items", () => {
  const w = limited({});
  w.limit("a", { maxItems: 99 });
  const letter = "\xc3\xa9";
  nack(w, { error: `x${letter.repeat(200)}` });
  for (let claims = 0; claims < 9; claims++) ack(w);
  expect(outcomes(w)).toMatchObject({ succeeded: 9, failed: 1, error: `x${letter.repeat(79)}...` });
  ack(w);
  expect([outcomes(w)?.succeeded, outcomes(w)?.error]).toEqual([10, undefined]);
  w.work(10_000);
  expect(outcomes(w)).toBeUndefined();
});

it("keeps the outcomes of a bounded number of tenants, including every active tenant", () => {
  const hints = new TenantHints();
  const end = { outcome: "succeeded", error: "", delayMs: 0, isActive: true } as const;
  const all = Array.from({ length: 3 * MAX_HINTED_TENANTS }, (_, at) => at);
  for (const at of all) hints.claimEnded({ ...end, tenant: at % 5_000 === 0 ? 0 : at }, 0);
  expect(all.filter(one => hints.outcomesOf(one)).length).toBeLessThan(MAX_HINTED_TENANTS);
  expect(hints.outcomesOf(0)?.total).toBe(10);
});
